package io.walnut.node.raft;

import io.walnut.node.raft.log.CatchingUp;
import io.walnut.node.raft.transport.NoPeersRpc;
import io.walnut.node.raft.transport.WalnutRpc;
import io.walnut.node.raft.vote.GroupKind;
import java.io.File;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;

/** Sets Ratis's configuration keys, with a reason for each. Keys that are not mentioned keep their defaults on purpose. */
public final class RaftKeys {
    private static final int MIB = 1024 * 1024;

    /** Upper limit for what Ratis adds to a command in an entry: ids, term, index and lengths. */
    static final int ENTRY_OVERHEAD_BYTES = 4 * 1024;

    /** Additional room in a WAL batch for the headers of the at most 4,096 entries of one AppendEntries request. */
    static final int BATCH_SLACK_BYTES = 256 * 1024;

    /** More than is needed to keep the disk busy, but less than the log caches in memory. */
    static final long WAL_BYTES_IN_FLIGHT = 16L * MIB;

    /** How many snapshots to keep. A snapshot that is being sent to a follower must survive when the next one is taken. */
    static final int SNAPSHOTS_KEPT = 2;

    private RaftKeys() {}

    static RaftProperties of(RaftOptions options) {
        RaftProperties keys = new RaftProperties();
        storage(keys, options);
        network(keys, options);
        timeouts(keys, options);
        log(keys, options);
        snapshots(keys);
        requests(keys, options);
        return keys;
    }

    private static void storage(RaftProperties keys, RaftOptions options) {
        // Both default to a temporary directory.
        RaftServerConfigKeys.setStorageDir(
                keys, List.of(options.directory().toAbsolutePath().toFile()));
        RaftServerConfigKeys.setRemovedGroupsDir(
                keys, new File(options.directory().toAbsolutePath().toFile(), "removed"));
    }

    private static void network(RaftProperties keys, RaftOptions options) {
        boolean embedded = GroupKind.of(options.groupId()) == GroupKind.EMBEDDED;
        keys.set("raft.rpc.type", (embedded ? NoPeersRpc.class : WalnutRpc.class).getName());
        if (!options.bindHost().isEmpty()) {
            GrpcConfigKeys.Server.setHost(keys, options.bindHost());
        }
        GrpcConfigKeys.Server.setPort(
                keys, options.listenPort() == 0 ? options.self().port() : options.listenPort());
        // A message contains one AppendEntries request of up to the byte limit set below, and Ratis requires another 1
        // MiB.
        GrpcConfigKeys.setMessageSizeMax(keys, SizeInBytes.valueOf(entryLimit(options) + 2L * MIB));
        // The default window of 1 MiB stalls a stream of larger entries.
        GrpcConfigKeys.setFlowControlWindow(keys, SizeInBytes.valueOf(8L * MIB));
        // The default of 8 allows too few small requests in flight for a busy leader.
        GrpcConfigKeys.Server.setLeaderOutstandingAppendsMax(keys, 32);
        // The server and client pools exist once per division, and are unbounded by default. A limit below the number
        // of tasks that can block in them would cause a deadlock.
        RaftServerConfigKeys.ThreadPool.setProxySize(keys, 32);
        RaftServerConfigKeys.ThreadPool.setServerSize(keys, 32);
        RaftServerConfigKeys.ThreadPool.setClientSize(keys, 32);
    }

    private static void timeouts(RaftProperties keys, RaftOptions options) {
        Duration min = options.electionTimeout();
        // A range up to twice the minimum keeps two members from becoming candidates at the same time.
        RaftServerConfigKeys.Rpc.setTimeoutMin(keys, duration(min));
        RaftServerConfigKeys.Rpc.setTimeoutMax(keys, duration(min.multipliedBy(2)));
        // When a cluster starts, there is no leader whose silence must be waited out.
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(keys, duration(min.dividedBy(3)));
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(keys, duration(min));
        // Longer than the worst stall of a sync, shorter than a client's timeout.
        RaftServerConfigKeys.Rpc.setRequestTimeout(keys, duration(Duration.ofSeconds(5)));
        // Ratis also slows down appends to a follower that has been silent for this long. Must exceed the maximum
        // election timeout.
        RaftServerConfigKeys.Rpc.setSlownessTimeout(keys, duration(max(Duration.ofSeconds(10), min.multipliedBy(8))));
        // Ratis closes a server whose process has paused for longer; 60 s by default. A suspended machine or a paused
        // container must continue: a leader steps down after a pause, and a follower learns who leads now.
        RaftServerConfigKeys.setCloseThreshold(keys, TimeDuration.valueOf(36_500, TimeUnit.DAYS));
        // How long a leader that has lost its majority waits before it may campaign. A leader whose process has paused
        // for longer steps down.
        RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(
                keys, duration(max(Duration.ofSeconds(3), min.multipliedBy(4))));
    }

    private static void log(RaftProperties keys, RaftOptions options) {
        // The limit for both a single entry and an AppendEntries request.
        RaftServerConfigKeys.Log.Appender.setBufferByteLimit(keys, SizeInBytes.valueOf(entryLimit(options)));
        RaftServerConfigKeys.Log.Appender.setBufferElementLimit(keys, 4096);
        // Pauses after consecutive errors, which also delay heartbeats. By default they grow to 5 s: a member that
        // returns after a long absence would hear nothing from the leader and start an election.
        RaftServerConfigKeys.Log.Appender.setRetryPolicy(keys, "1ms,10, 200ms,2147483647");
        // Only Ratis's own log uses this buffer, which must hold the largest entry. A benchmark can enable that log.
        RaftServerConfigKeys.Log.setWriteBufferSize(keys, SizeInBytes.valueOf(entryLimit(options) + MIB));
        // This pause lets a busy leader gather entries. FollowerAppender skips it while nothing is in flight.
        RaftServerConfigKeys.Log.Appender.setWaitTimeMin(keys, TimeDuration.valueOf(1, TimeUnit.MILLISECONDS));
        // Ratis 3.3.0 then appends in the thread of the RPC. This saves two thread switches, and avoids a chain of
        // futures in which one failure makes all later appends fail. LeaderRequest depends on it.
        RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(keys, false);
        // A restarted member reads its commit index from these entries.
        RaftServerConfigKeys.Log.setLogMetadataEnabled(keys, true);
        // A dead follower must not keep the log from being purged. It is sent a snapshot when it returns.
        RaftServerConfigKeys.Log.setPurgeUptoSnapshotIndex(keys, true);
        // A member that was away for a short time is sent entries instead. Keeping them is free, because the WAL keeps
        // live records anyway.
        RaftServerConfigKeys.Log.setPurgePreservationLogNum(keys, CatchingUp.PRESERVED_ENTRIES);
        RaftServerConfigKeys.Log.setPurgeGap(keys, 1024);
    }

    private static void snapshots(RaftProperties keys) {
        // SnapshotTimer triggers snapshots by bytes and time. Ratis would trigger them by the number of entries.
        RaftServerConfigKeys.Snapshot.setAutoTriggerEnabled(keys, false);
        RaftServerConfigKeys.Snapshot.setTriggerWhenStopEnabled(keys, false);
        RaftServerConfigKeys.Snapshot.setTriggerWhenRemoveEnabled(keys, false);
        RaftServerConfigKeys.Snapshot.setCreationGap(keys, 1);
        RaftServerConfigKeys.Snapshot.setRetentionFileNum(keys, SNAPSHOTS_KEPT);
        RaftServerConfigKeys.Log.Appender.setInstallSnapshotEnabled(keys, true);
        // The receiver holds a chunk on its heap, and writes it with the server's lock held, so heartbeats wait for it.
        RaftServerConfigKeys.Log.Appender.setSnapshotChunkSizeMax(keys, SizeInBytes.valueOf(2L * MIB));
        // In entries. Under load, a new member never gets within the default of 1,000.
        RaftServerConfigKeys.setStagingCatchupGap(keys, 20_000);
    }

    private static void requests(RaftProperties keys, RaftOptions options) {
        // With the default, a deposed leader may answer reads.
        RaftServerConfigKeys.Read.setOption(keys, RaftServerConfigKeys.Read.Option.LINEARIZABLE);
        // If the process pauses between checking the lease and reading, the read returns stale data.
        RaftServerConfigKeys.Read.setLeaderLeaseEnabled(keys, false);
        RaftServerConfigKeys.Read.setTimeout(keys, duration(Duration.ofSeconds(5)));
        RaftServerConfigKeys.Write.setElementLimit(keys, 16_384);
        RaftServerConfigKeys.Write.setByteLimit(keys, SizeInBytes.valueOf(options.maxPendingBytes()));
        // The state machine detects duplicates by producer and sequence. Ratis never retries what we submit.
        RaftServerConfigKeys.RetryCache.setExpiryTime(keys, duration(Duration.ofSeconds(2)));
    }

    private static long entryLimit(RaftOptions options) {
        return (long) options.maxEntryBytes() + ENTRY_OVERHEAD_BYTES;
    }

    private static TimeDuration duration(Duration duration) {
        return TimeDuration.valueOf(duration.toMillis(), TimeUnit.MILLISECONDS);
    }

    private static Duration max(Duration a, Duration b) {
        return a.compareTo(b) >= 0 ? a : b;
    }
}
