package io.walnut.node.raft;

import io.walnut.node.config.SkipRequest;
import io.walnut.node.raft.members.Seeds;
import io.walnut.node.raft.transport.Peer;
import io.walnut.node.raft.transport.Placement;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.security.AccessControl;
import io.walnut.node.task.Environment;
import io.walnut.wal.WalObserver;
import io.walnut.wal.WalOptions;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Consumer;

/**
 * The options of a Raft group member. Group id and limits must be the same for all members of a group.
 *
 * @param nodeId the id of this member
 * @param groupId the identity of the group; the member refuses to start on the directory of another group
 * @param peers the first members of the group; a node that is not among them asks them for the present ones, and needs {@code listenPort}
 * @param directory contains one directory per group; created if it is missing
 * @param bindHost the address on which the peer port listens; empty means all addresses
 * @param electionTimeout the minimum time without a leader after which a follower starts an election; the maximum is twice this
 *     time, and the leader sends heartbeats at half of it
 * @param maxEntryBytes the size of the largest command that {@link RaftWrites#submit} accepts
 * @param maxPendingBytes the limit for the total size of commands that are submitted but not yet applied; further commands are
 *     refused as overloaded
 * @param segmentBytes the size of a WAL segment, rounded down to a multiple of 4096; at most 1 GiB, and raised if necessary so
 *     that the largest entry fits
 * @param openSegments the number of sealed segments that the WAL keeps open
 * @param snapshots when to take snapshots
 * @param walObserver receives the events of the WAL
 * @param peerCalls interceptors for the requests of other members, outermost first
 * @param listenPort the port that this member listens on; 0 means the port in its entry of {@code peers}
 * @param access decides who counts as a member
 * @param skipEntry the entry that an operator wants the group to skip, because applying it throws
 * @param environment gives the member its time of day and its free space. Elections and heartbeats always run in real time
 */
public record RaftOptions(
        String nodeId,
        UUID groupId,
        List<Peer> peers,
        Path directory,
        String bindHost,
        Duration electionTimeout,
        int maxEntryBytes,
        long maxPendingBytes,
        long segmentBytes,
        int openSegments,
        Duration eraseWithin,
        Snapshots snapshots,
        WalObserver walObserver,
        List<PeerCall.Interceptor> peerCalls,
        int listenPort,
        AccessControl access,
        Seeds seeds,
        Placement placement,
        Optional<SkipRequest> skipEntry,
        Environment environment) {

    private static final int KIB = 1024;
    private static final int MIB = 1024 * KIB;

    /** The WAL's block size. */
    private static final int SEGMENT_STEP = 4 * KIB;

    private static final long GIB = 1024L * MIB;

    /** The shortest timeout with which a two-core machine under load has no needless elections. */
    public static final Duration DEFAULT_ELECTION_TIMEOUT = Duration.ofMillis(500);

    /**
     * When to take a snapshot: as soon as one of the limits is reached, but only if something was applied since the last one.
     *
     * @param everyBytes the total size of the commands applied since the last snapshot
     * @param every the time since the last snapshot
     * @param heapBatches the number of batches from which their index is moved from the heap, and so from the images of snapshots,
     *     into a file
     * @param sendRate the bytes per second at which this member sends snapshots, to all followers together; 0 for no limit
     */
    public record Snapshots(long everyBytes, Duration every, long heapBatches, long sendRate) {
        public Snapshots(long everyBytes, Duration every) {
            this(everyBytes, every, IndexMaintenance.HEAP_BATCHES, 0);
        }

        public Snapshots {
            if (everyBytes < 1 || !every.isPositive() || heapBatches < 1) {
                throw new IllegalArgumentException("snapshots: everyBytes, every and heapBatches must be positive");
            }
        }
    }

    public RaftOptions {
        peers = List.copyOf(peers);
        peerCalls = List.copyOf(peerCalls);
        if (peers.stream().map(Peer::id).distinct().count() != peers.size()) {
            throw new IllegalArgumentException("two peers have the same id: "
                    + peers.stream().map(Peer::id).toList());
        }
        if (electionTimeout.toMillis() < 50) {
            throw new IllegalArgumentException("election timeout " + electionTimeout + " is below 50 ms");
        }
        if (maxEntryBytes < 4 * KIB || maxEntryBytes > 64 * MIB) {
            throw new IllegalArgumentException("max entry bytes " + maxEntryBytes + " is not in 4 KiB..64 MiB");
        }
        if (maxPendingBytes < maxEntryBytes) {
            throw new IllegalArgumentException(
                    "max pending bytes " + maxPendingBytes + " is below max entry bytes " + maxEntryBytes);
        }
        if (listenPort < 0 || listenPort > 65_535) {
            throw new IllegalArgumentException("listen port " + listenPort + " is not in 0..65535");
        }
        if (segmentBytes > GIB) {
            throw new IllegalArgumentException("segment bytes " + segmentBytes + " is above 1 GiB");
        }
    }

    /** Returns the options of this member's WAL. */
    public WalOptions wal() {
        // A batch has at most the entries of one AppendEntries request. The log's cache must hold everything in flight.
        int maxBatch = maxEntryBytes + RaftKeys.BATCH_SLACK_BYTES;
        int smallest = maxBatch + RaftKeys.BATCH_SLACK_BYTES + SEGMENT_STEP;
        return WalOptions.defaults()
                .withSizes(
                        Math.max(segmentBytes, smallest) / SEGMENT_STEP * SEGMENT_STEP,
                        maxBatch,
                        Math.max(RaftKeys.WAL_BYTES_IN_FLIGHT, 2L * (maxBatch + RaftKeys.BATCH_SLACK_BYTES)))
                .withOpenSegments(openSegments)
                .withObserver(walObserver)
                .withPastPageCache(false) // readers need what was just appended; see ADR 12 for busy members
                .withSpareSegments(0); // a trim must free disk space
    }

    /** Returns the recommended options, for a member that listens on all addresses. */
    public static RaftOptions of(String nodeId, UUID groupId, List<Peer> peers, Path directory) {
        return new RaftOptions(
                nodeId,
                groupId,
                peers,
                directory,
                "",
                DEFAULT_ELECTION_TIMEOUT,
                8 * MIB,
                256L * MIB,
                64L * MIB,
                WalOptions.DEFAULT_OPEN_SEGMENTS,
                Duration.ZERO,
                new Snapshots(256L * MIB, Duration.ofMinutes(10)),
                WalObserver.NONE,
                List.of(),
                0,
                AccessControl.plaintext(nodeId),
                Seeds.NONE,
                Placement.UNKNOWN,
                Optional.empty(),
                Environment.system());
    }

    /** Returns the directory of this member's group. */
    public Path groupDirectory() {
        return directory.resolve(groupId.toString());
    }

    /** Returns this member's entry in {@link #peers}. */
    public Peer self() {
        return peers.stream()
                .filter(peer -> peer.id().equals(nodeId))
                .findFirst()
                .orElseThrow();
    }

    public RaftOptions withBindHost(String host) {
        return with(draft -> draft.bindHost = host);
    }

    public RaftOptions withElectionTimeout(Duration timeout) {
        return with(draft -> draft.electionTimeout = timeout);
    }

    public RaftOptions withMaxEntryBytes(int bytes) {
        return with(draft -> {
            draft.maxEntryBytes = bytes;
            draft.maxPendingBytes = Math.max(maxPendingBytes, bytes);
        });
    }

    public RaftOptions withMaxPendingBytes(long bytes) {
        return with(draft -> draft.maxPendingBytes = bytes);
    }

    public RaftOptions withSegmentBytes(long bytes) {
        return with(draft -> draft.segmentBytes = bytes);
    }

    public RaftOptions withOpenSegments(int segments) {
        return with(draft -> draft.openSegments = segments);
    }

    /** Sets the time within which removed records leave the files, or zero for no deadline. */
    public RaftOptions withEraseWithin(Duration deadline) {
        return with(draft -> draft.eraseWithin = deadline);
    }

    public RaftOptions withSnapshots(Snapshots newSnapshots) {
        return with(draft -> draft.snapshots = newSnapshots);
    }

    public RaftOptions withWalObserver(WalObserver observer) {
        return with(draft -> draft.walObserver = observer);
    }

    public RaftOptions withPeerCalls(List<PeerCall.Interceptor> interceptors) {
        return with(draft -> draft.peerCalls = interceptors);
    }

    public RaftOptions withListenPort(int port) {
        return with(draft -> draft.listenPort = port);
    }

    public RaftOptions withAccess(AccessControl newAccess) {
        return with(draft -> draft.access = newAccess);
    }

    public RaftOptions withSeeds(Seeds newSeeds) {
        return with(draft -> draft.seeds = newSeeds);
    }

    public RaftOptions withPlacement(Placement newPlacement) {
        return with(draft -> draft.placement = newPlacement);
    }

    public RaftOptions withSkipEntry(Optional<SkipRequest> request) {
        return with(draft -> draft.skipEntry = request);
    }

    public RaftOptions withEnvironment(Environment newEnvironment) {
        return with(draft -> draft.environment = newEnvironment);
    }

    private RaftOptions with(Consumer<Draft> change) {
        Draft draft = new Draft(this);
        change.accept(draft);
        return new RaftOptions(
                nodeId,
                groupId,
                peers,
                directory,
                draft.bindHost,
                draft.electionTimeout,
                draft.maxEntryBytes,
                draft.maxPendingBytes,
                draft.segmentBytes,
                draft.openSegments,
                draft.eraseWithin,
                draft.snapshots,
                draft.walObserver,
                draft.peerCalls,
                draft.listenPort,
                draft.access,
                draft.seeds,
                draft.placement,
                draft.skipEntry,
                draft.environment);
    }

    /** A mutable copy of the options that can be changed. */
    private static final class Draft {
        private String bindHost;
        private Duration electionTimeout;
        private int maxEntryBytes;
        private long maxPendingBytes;
        private long segmentBytes;
        private int openSegments;
        private Duration eraseWithin;
        private Snapshots snapshots;
        private WalObserver walObserver;
        private List<PeerCall.Interceptor> peerCalls;
        private int listenPort;
        private AccessControl access;
        private Seeds seeds;
        private Placement placement;
        private Optional<SkipRequest> skipEntry;
        private Environment environment;

        Draft(RaftOptions from) {
            bindHost = from.bindHost;
            electionTimeout = from.electionTimeout;
            maxEntryBytes = from.maxEntryBytes;
            maxPendingBytes = from.maxPendingBytes;
            segmentBytes = from.segmentBytes;
            openSegments = from.openSegments;
            eraseWithin = from.eraseWithin;
            snapshots = from.snapshots;
            walObserver = from.walObserver;
            peerCalls = from.peerCalls;
            listenPort = from.listenPort;
            access = from.access;
            seeds = from.seeds;
            placement = from.placement;
            skipEntry = from.skipEntry;
            environment = from.environment;
        }
    }
}
