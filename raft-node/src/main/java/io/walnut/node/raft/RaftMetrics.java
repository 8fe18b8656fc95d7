package io.walnut.node.raft;

import io.walnut.node.raft.health.TermAndRole;
import io.walnut.node.raft.state.WalnutStateMachine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.jspecify.annotations.Nullable;

/** The values of a member that only its metrics need. Thread-safe. */
public final class RaftMetrics {
    /** A follower or learner as its leader sees it. */
    public record Follower(String id, boolean answers, long lagEntries) {}

    /** The size includes the segments that the snapshot shares with the WAL. */
    public record StoredSnapshot(Instant written, long bytes) {}

    /** Called once for each term that has a leader. Must return at once. */
    @FunctionalInterface
    public interface LeaderListener {
        void leads(long term, String leader);
    }

    private final RaftGroupNode raft;
    private final NonBlockingDiskValue<Long> diskBytes = new NonBlockingDiskValue<>(this::readDiskBytes);
    private final NonBlockingDiskValue<StoredSnapshot> snapshot = new NonBlockingDiskValue<>(this::readSnapshot);

    public RaftMetrics(RaftGroupNode raft) {
        this.raft = raft;
    }

    /** Empty unless this member leads. */
    public List<Follower> followers() {
        return raft.progress().lags().stream()
                .map(lag -> new Follower(lag.id(), lag.answers(), lag.entries()))
                .toList();
    }

    /** Returns the size of the file system that holds the log. */
    public Optional<Long> diskBytes() {
        return diskBytes.latest();
    }

    public Optional<StoredSnapshot> snapshot() {
        return snapshot.latest();
    }

    /** Returns for how long the last snapshot held up applying, if one has been taken since the start. */
    public Optional<Duration> snapshotPause() {
        return ((WalnutStateMachine) raft.division().getStateMachine()).snapshotPause();
    }

    /** Every leader begins its term with an entry, so a check after each applied entry finds all leaders that a majority follows. */
    public void onNewLeader(LeaderListener listener) {
        DivisionInfo info = raft.division().getInfo();
        AtomicLong reported = new AtomicLong(-1);
        LongConsumer check = _ -> {
            long term = info.getCurrentTerm();
            long before = reported.get();
            String leader = term > before ? TermAndRole.leaderId(info) : null;
            if (leader != null && reported.compareAndSet(before, term)) {
                listener.leads(term, leader);
            }
        };
        raft.reads().addAppliedListener(check);
        check.accept(raft.reads().appliedIndex());
    }

    private long readDiskBytes() throws IOException {
        Path directory =
                raft.division().getRaftStorage().getStorageDir().getRoot().toPath();
        return Files.getFileStore(directory).getTotalSpace();
    }

    private @Nullable StoredSnapshot readSnapshot() throws IOException {
        SnapshotInfo latest = raft.division().getStateMachine().getLatestSnapshot();
        if (latest == null) {
            return null;
        }
        long bytes = 0;
        for (FileInfo file : latest.getFiles()) {
            bytes += Files.size(file.getPath());
        }
        Path image = latest.getFiles().getFirst().getPath();
        return new StoredSnapshot(Files.getLastModifiedTime(image).toInstant(), bytes);
    }
}
