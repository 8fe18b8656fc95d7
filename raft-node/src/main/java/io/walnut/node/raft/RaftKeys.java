package io.walnut.node.raft;

import io.walnut.node.raft.storage.FollowerRetention;
import io.walnut.node.raft.transport.NoPeersRpc;
import io.walnut.node.raft.transport.WalnutRpc;
import io.walnut.node.raft.vote.RaftGroupKind;
import java.io.File;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;

/** Sets Ratis's configuration keys, with a reason for each. Keys that are not mentioned keep their defaults on purpose. */
public final class RaftKeys {
    private static final int MIB = 1024 * 1024;

    /** Upper limit for what Ratis adds to a command in an entry: ids, term, index and lengths. */
    static final int ENTRY_OVERHEAD_BYTES = 4 * 1024;

    /** Additional space in a WAL batch for the headers of the at most 4,096 entries of one AppendEntries request. */
    static final int BATCH_SLACK_BYTES = 256 * 1024;

    /** More than is needed to keep the disk busy, but less than the log caches in memory. */
    static final long WAL_BYTES_IN_FLIGHT = 16L * MIB;

    /** How many snapshots to keep. A snapshot that is being sent to a follower must survive when the next one is taken. */
    static final int SNAPSHOTS_KEPT = 2;

    /** The longest time that a single node waits before it elects itself. */
    private static final Duration ALONE = Duration.ofMillis(30);

    private RaftKeys() {}

    static RaftProperties of(RaftOptions options) {
        RaftProperties keys = new RaftProperties();
        storage(keys, options);
        network(keys, options);
        timeouts(keys, options);
        log(keys, options);
        snapshots(keys);
        reads(keys);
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
        boolean embedded = RaftGroupKind.of(options.groupId()) == RaftGroupKind.EMBEDDED;
        keys.set("raft.rpc.type", (embedded ? NoPeersRpc.class : WalnutRpc.class).getName());
        // In this pool a follower answers heartbeats and applies entries.
        // A cached pool with a size would have only one thread.
        RaftServerConfigKeys.ThreadPool.setServerCached(keys, false);
        RaftServerConfigKeys.ThreadPool.setServerSize(keys, 2);
    }

    private static void timeouts(RaftProperties keys, RaftOptions options) {
        // In milliseconds: multiplying a Duration initializes BigDecimal, which makes a start noticeably longer.
        long min = options.electionTimeout().toMillis();
        // A range up to twice the minimum keeps two members from becoming candidates at the same time.
        RaftServerConfigKeys.Rpc.setTimeoutMin(keys, millis(min));
        RaftServerConfigKeys.Rpc.setTimeoutMax(keys, millis(2 * min));
        // When a cluster starts, there is no leader to wait for.
        // A single node has no competing candidates either.
        long first = options.peers().size() == 1 && !options.seeds().joins() ? ALONE.toMillis() : min;
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(keys, millis(first / 3));
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(keys, millis(first));
        // Longer than the worst stall of a sync, shorter than a client's timeout.
        RaftServerConfigKeys.Rpc.setRequestTimeout(keys, duration(Duration.ofSeconds(5)));
        // Must exceed the maximum election timeout.
        RaftServerConfigKeys.Rpc.setSlownessTimeout(keys, millis(Math.max(10_000, 8 * min)));
        // Ratis closes a server whose process has paused for longer; 60 s by default. A suspended machine or a paused
        // container must continue: a leader steps down after a pause, and a follower learns who leads now.
        RaftServerConfigKeys.setCloseThreshold(keys, TimeDuration.valueOf(36_500, TimeUnit.DAYS));
        // How long a leader that has lost its majority waits before it may campaign. A leader whose process has paused
        // for longer steps down.
        RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(keys, millis(Math.max(3_000, 4 * min)));
    }

    private static void log(RaftProperties keys, RaftOptions options) {
        // The limit for an entry.
        RaftServerConfigKeys.Log.Appender.setBufferByteLimit(keys, SizeInBytes.valueOf(entryLimit(options)));
        // Ratis 3.3.0 then appends in the thread of the RPC. This saves two thread switches, and avoids a chain of
        // futures in which one failure makes all later appends fail. LeaderRequest depends on it.
        RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(keys, false);
        // CommitMarks writes the metadata entries instead of Ratis, and writes fewer of them.
        RaftServerConfigKeys.Log.setLogMetadataEnabled(keys, false);
        // A dead follower must not keep the log from being purged. It is sent a snapshot when it returns.
        RaftServerConfigKeys.Log.setPurgeUptoSnapshotIndex(keys, true);
        // A member that was away for a short time is sent entries instead. Keeping them is free, because the WAL keeps
        // live records anyway.
        RaftServerConfigKeys.Log.setPurgePreservationLogNum(keys, FollowerRetention.PRESERVED_ENTRIES);
        RaftServerConfigKeys.Log.setPurgeGap(keys, 1024);
    }

    private static void snapshots(RaftProperties keys) {
        // SnapshotTimer triggers snapshots by bytes and time. Ratis would trigger them by the number of entries.
        RaftServerConfigKeys.Snapshot.setAutoTriggerEnabled(keys, false);
        RaftServerConfigKeys.Snapshot.setTriggerWhenStopEnabled(keys, false);
        RaftServerConfigKeys.Snapshot.setTriggerWhenRemoveEnabled(keys, false);

        RaftServerConfigKeys.Snapshot.setRetentionFileNum(keys, SNAPSHOTS_KEPT);
        RaftServerConfigKeys.Log.Appender.setInstallSnapshotEnabled(keys, true);
        // The receiver holds a chunk on its heap, and writes it with the server's lock held, so heartbeats wait for it.
        RaftServerConfigKeys.Log.Appender.setSnapshotChunkSizeMax(keys, SizeInBytes.valueOf(2L * MIB));
    }

    private static void reads(RaftProperties keys) {
        // How long a linearizable read waits for its entry to be applied.
        RaftServerConfigKeys.Read.setTimeout(keys, duration(Duration.ofSeconds(5)));
    }

    private static long entryLimit(RaftOptions options) {
        return (long) options.maxEntryBytes() + ENTRY_OVERHEAD_BYTES;
    }

    private static TimeDuration duration(Duration duration) {
        return millis(duration.toMillis());
    }

    private static TimeDuration millis(long millis) {
        return TimeDuration.valueOf(millis, TimeUnit.MILLISECONDS);
    }
}
