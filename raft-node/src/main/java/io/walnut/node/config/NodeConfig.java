package io.walnut.node.config;

import io.walnut.units.ByteSize;
import io.walnut.units.TimeSpan;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The configuration of a node. Its values are valid and consistent with each other. Sizes are in bytes.
 *
 * @param nodeId id of this node
 * @param dataDir directory for everything that this node stores
 * @param bindHost address that all ports listen on
 * @param machine name of the machine; empty if it is unknown
 * @param zone name of the zone; empty if it is unknown
 * @param stopDelay how long a stopping node still serves as a follower
 * @param clusterId name of the cluster, the same on all nodes
 * @param peers the first members, or those at which a new node finds its cluster
 * @param cursorsInMetrics number of cursors whose lag has series of its own
 * @param segmentBytes size of a segment file of the WAL
 * @param openSegments sealed segments that the WAL keeps open
 * @param eraseWithin time within which removed records leave the files and the archive; zero for no deadline
 * @param keepDeleted time for which a deletion can be undone
 * @param electionTimeout shortest time without a leader after which a node stands for election
 * @param skipEntry the entry of the Raft log that the cluster is to skip, because applying it throws
 * @param refusedCommands the kinds of commands that this node does not write as the leader
 * @param finalizeAfter how long all members support a newer version of the state before the leader switches to it
 * @param catchUpBytes bytes per second for all readers that are far behind the end of their log; 0 for no limit
 * @param tierStore where archived records are stored; empty if tiered storage is off
 */
public record NodeConfig(
        String nodeId,
        Path dataDir,
        String bindHost,
        String machine,
        String zone,
        Duration stopDelay,
        String clusterId,
        List<PeerConfig> peers,
        Join join,
        boolean overrideAddresses,
        Ports ports,
        ConsoleConfig console,
        RestConfig rest,
        int cursorsInMetrics,
        KafkaConfig kafka,
        long segmentBytes,
        int openSegments,
        Duration eraseWithin,
        Duration keepDeleted,
        Limits limits,
        Heap heap,
        Append append,
        Snapshot snapshot,
        Duration electionTimeout,
        Optional<SkipRequest> skipEntry,
        Set<String> refusedCommands,
        Duration finalizeAfter,
        ClientQuota quota,
        long catchUpBytes,
        SecurityConfig security,
        TracingConfig tracing,
        TierConfig tier,
        Optional<ObjectStoreConfig> tierStore) {

    /** When a node with an empty directory only waits for an existing cluster, and does not help to found one. */
    public enum Join {
        NEVER,
        /** If it is not among the peers. */
        UNLISTED,
        ALWAYS
    }

    /**
     * The ports that this node listens on.
     *
     * @param peer the value of {@code peer.port}, or if that is not set, the port in this node's own peer address
     */
    public record Ports(int client, int peer, int http) {}

    /**
     * The limits of appends.
     *
     * @param recordBytes largest record
     * @param batchBytes largest batch
     * @param entryBytes most batch bytes in one Raft entry
     * @param inFlightBytes most bytes accepted and not yet answered
     */
    public record Limits(int recordBytes, int batchBytes, int entryBytes, long inFlightBytes) {}

    /**
     * What bounds the state of the logs in the heap.
     *
     * @param percent the share of the heap that the state may take
     * @param producerIdleTime the time without appends after which a producer is forgotten
     */
    public record Heap(int percent, Duration producerIdleTime) {}

    /**
     * How appends are processed.
     *
     * @param inFlightEntries most Raft entries of appends in flight
     * @param timeout longest time for an append if the client sets no shorter deadline
     */
    public record Append(int inFlightEntries, Duration timeout) {}

    /**
     * When snapshots are taken: after so many applied bytes or so much time, whichever comes first.
     *
     * @param everyBytes number of applied bytes
     * @param every time, if anything was applied
     * @param heapBatches number of batches from which their index is moved from the heap into a file
     * @param sendRate bytes per second at which snapshots are sent to followers; 0 for no limit
     */
    public record Snapshot(long everyBytes, Duration every, long heapBatches, long sendRate) {
        public Snapshot(long everyBytes, Duration every) {
            this(everyBytes, every, Settings.DEFAULT_HEAP_BATCHES, Settings.DEFAULT_SNAPSHOT_SEND_RATE);
        }
    }

    /** What one client may ask of this node per second; 0 for no limit. */
    public record ClientQuota(long bytes, long requests) {
        public static final ClientQuota NONE = new ClientQuota(0, 0);
    }

    public NodeConfig {
        peers = List.copyOf(peers);
    }

    /**
     * Reads the configuration from all sources. Flags take precedence over the environment, and the environment over the file.
     *
     * @param file the YAML file, or null for none
     * @param environment environment variables by name
     * @param flags values from the command line by key
     * @throws ConfigException if the configuration is invalid
     */
    public static NodeConfig load(@Nullable Path file, Map<String, String> environment, Map<String, String> flags)
            throws ConfigException {
        return of(ConfigSources.merge(file, environment, flags));
    }

    /** Parses a value of {@code cluster.peers}, like {@code id=host:peerPort:clientPort,...}. */
    public static List<PeerConfig> parsePeers(String line) throws ConfigException {
        return PeerList.parse(ConfigSources.merge(null, Map.of(), Map.of(Settings.PEERS_KEY, line)));
    }

    static NodeConfig of(Map<String, Found> values) throws ConfigException {
        String nodeId = get(values, Settings.NODE_ID);
        List<PeerConfig> peers = PeerList.parse(values);
        NodeConfig config = new NodeConfig(
                nodeId,
                get(values, Settings.DATA_DIR),
                get(values, Settings.BIND_HOST),
                get(values, Settings.MACHINE),
                get(values, Settings.ZONE),
                get(values, Settings.STOP_DELAY),
                get(values, Settings.CLUSTER_ID),
                peers,
                get(values, Settings.JOIN),
                get(values, Settings.OVERRIDE_ADDRESSES),
                new Ports(
                        get(values, Settings.CLIENT_PORT),
                        peerPort(values, nodeId, peers),
                        get(values, Settings.HTTP_PORT)),
                ConsoleConfig.of(values),
                RestConfig.of(values),
                get(values, Settings.METRICS_CURSORS),
                KafkaConfig.of(values),
                get(values, Settings.SEGMENT_SIZE),
                get(values, Settings.OPEN_SEGMENTS),
                get(values, Settings.ERASE_WITHIN),
                get(values, Settings.KEEP_DELETED),
                new Limits(
                        Math.toIntExact(get(values, Settings.RECORD_SIZE)),
                        Math.toIntExact(get(values, Settings.BATCH_SIZE)),
                        Math.toIntExact(get(values, Settings.ENTRY_SIZE)),
                        get(values, Settings.IN_FLIGHT_SIZE)),
                new Heap(get(values, Settings.HEAP_PERCENT), get(values, Settings.PRODUCER_IDLE_TIME)),
                new Append(get(values, Settings.IN_FLIGHT_ENTRIES), get(values, Settings.APPEND_TIMEOUT)),
                new Snapshot(
                        get(values, Settings.SNAPSHOT_BYTES),
                        get(values, Settings.SNAPSHOT_EVERY),
                        get(values, Settings.HEAP_BATCHES),
                        get(values, Settings.SNAPSHOT_SEND_RATE)),
                get(values, Settings.ELECTION_TIMEOUT),
                get(values, Settings.SKIP_ENTRY),
                get(values, Settings.REFUSE_COMMANDS).stream()
                        .flatMap(Pattern.compile("\\s*,\\s*")::splitAsStream)
                        .collect(Collectors.toUnmodifiableSet()),
                get(values, Settings.FINALIZE_AFTER),
                new ClientQuota(get(values, Settings.CLIENT_BYTES), get(values, Settings.CLIENT_REQUESTS)),
                get(values, Settings.CATCH_UP_BYTES),
                SecurityConfig.of(values),
                TracingConfig.of(values),
                TierConfig.of(values),
                ObjectStoreConfig.ofTier(values));
        config.checkConsistency();
        return config;
    }

    /**
     * Returns the largest batch that this node can store, up to which a topic may raise its {@code max.message.bytes}. No reader accepts more
     * than 16 MiB.
     */
    public int largestBatchBytes() {
        return Math.clamp(Math.min(segmentBytes / 2, limits.inFlightBytes()), limits.batchBytes(), 16 << 20);
    }

    private static int peerPort(Map<String, Found> values, String nodeId, List<PeerConfig> peers)
            throws ConfigException {
        if (!values.containsKey(Settings.PEER_PORT.key())) {
            for (PeerConfig peer : peers) {
                if (peer.id().equals(nodeId)) {
                    return peer.peer().port();
                }
            }
        }
        return get(values, Settings.PEER_PORT);
    }

    static <T> T get(Map<String, Found> values, Setting<T> setting) throws ConfigException {
        Found found = values.get(setting.key());
        if (found == null) {
            if (setting.fallback() == null) {
                throw new ConfigException(
                        setting.key() + " is missing (" + setting.meaning() + "); set it in the file, as "
                                + setting.variable() + ", or with --set " + setting.key() + "=…");
            }
            found = new Found(setting.fallback(), new Origin.Default());
        }
        try {
            return setting.parse().apply(found.text());
        } catch (IllegalArgumentException e) {
            throw ConfigSources.badValue(setting.key(), found, e);
        }
    }

    private void checkConsistency() throws ConfigException {
        List<String> ids = peers.stream().map(PeerConfig::id).toList();
        if (join == Join.NEVER && !ids.contains(nodeId)) {
            throw new ConfigException("node.id: found '" + nodeId + "', expected one of the ids in cluster.peers " + ids
                    + "; add this node there, or correct its id. To join a running cluster, set cluster.join");
        }
        if (ports.client() == ports.peer() || ports.client() == ports.http() || ports.peer() == ports.http()) {
            throw new ConfigException("client.port, peer.port and http.port must differ; found " + ports.client() + ", "
                    + ports.peer() + " and " + ports.http());
        }
        rest.requireDistinctPort(ports, kafka);
        if (kafka.enabled()) {
            kafka.requireDistinctPorts(ports);
            Optional<String> clash = BrokerIds.clash(nodeId, ids);
            if (clash.isPresent()) {
                throw new ConfigException("kafka.port is set, but " + clash.get());
            }
        }
        checkOrder("limits.record-size", limits.recordBytes(), "limits.batch-size", limits.batchBytes());
        checkOrder("limits.batch-size", limits.batchBytes(), "limits.entry-size", limits.entryBytes());
        checkOrder("limits.entry-size", limits.entryBytes(), "limits.in-flight-size", limits.inFlightBytes());
        checkOrder("limits.entry-size", 2L * limits.entryBytes(), "wal.segment-size", segmentBytes);
        if (tierStore.isPresent() && eraseWithin.isPositive()) {
            checkErasure(4, "tier.delete-delay", tier.deleteDelay());
            checkErasure(32, "tier.interval", tier.interval());
        }
    }

    private void checkErasure(int factor, String key, Duration value) throws ConfigException {
        if (eraseWithin.dividedBy(factor).compareTo(value) < 0) {
            throw new ConfigException("storage.erase-within: found " + TimeSpan.print(eraseWithin)
                    + ", expected at least " + factor + " times " + key + ", which is " + TimeSpan.print(value)
                    + "; raise the first, or lower the second");
        }
    }

    private static void checkOrder(String lowKey, long low, String highKey, long high) throws ConfigException {
        if (low > high) {
            throw new ConfigException(highKey + ": found " + ByteSize.print(high) + ", expected at least "
                    + ByteSize.print(low) + " because of " + lowKey + "; raise " + highKey + " or lower " + lowKey);
        }
    }

    /** Whether this node must not help to found a cluster. */
    public boolean joins() {
        return join == Join.ALWAYS || peers.stream().noneMatch(peer -> peer.id().equals(nodeId));
    }

    /** Returns the entry of this node among the peers. One that {@link #joins} may have none. */
    public PeerConfig self() {
        return peers.stream()
                .filter(peer -> peer.id().equals(nodeId))
                .findFirst()
                .orElseThrow();
    }

    /** Returns the id of the Raft group: the cluster id if that is a UUID, or else a UUID derived from it. */
    public UUID groupId() {
        try {
            return UUID.fromString(clusterId);
        } catch (IllegalArgumentException e) {
            return UUID.nameUUIDFromBytes(("walnut cluster " + clusterId).getBytes(StandardCharsets.UTF_8));
        }
    }
}
