package io.walnut.node.raft.storage;

import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.WalRecord;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.impl.RaftLogSeam;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.util.AutoCloseableLock;

/** The entries as the WAL has them, including those that Ratis no longer sees. For repairs and cleaning. Thread-safe. */
public final class StoredEntries {
    private final WalRaftLog log;
    private final Wal wal;
    private final RaftLogSeam.DivisionLock division;
    private final DroppedSegments dropped;

    volatile Consumer<LogEntryProto> onConfiguration = _ -> {};

    StoredEntries(WalRaftLog log, Wal wal, RaftLogSeam.DivisionLock division, DroppedSegments dropped) {
        this.dropped = dropped;
        this.log = log;
        this.wal = wal;
        this.division = division;
    }

    public Wal wal() {
        return wal;
    }

    public Damage damage() {
        return log.visible.damage;
    }

    /** Returns the first entry that Ratis sees, and may send to a follower. */
    public long firstVisible() {
        return log.visible.bounds().first();
    }

    /** What was read between two calls belongs to one log if both return the same even number. */
    public long shrinks() {
        return log.flushed.shrinks.get();
    }

    /** Returns some entries from {@code index} on, at growing distances, and the last one. Unreadable ones are left out. */
    public List<TermIndex> samplesFrom(long index) {
        List<TermIndex> samples = new ArrayList<>();
        long last = log.visible.last();
        for (long distance = 0; index + distance < last; distance = Math.max(1, 4 * distance)) {
            sample(index + distance, samples);
        }
        sample(last, samples);
        return samples;
    }

    private void sample(long index, List<TermIndex> samples) {
        try {
            long tag = log.visible.peekTag(index);
            if (tag != EntryTag.ACCEPTED_LOSS) {
                samples.add(EntryTag.termIndex(tag, index));
            }
        } catch (WalException e) {
            // Fewer samples prove less, but nothing wrong.
        }
    }

    /** Returns whether a record holds a configuration, which needs {@link #restored}. */
    public static boolean isConfiguration(WalRecord record) {
        return EntryTag.kind(record.tag()) == LogEntryProto.LogEntryBodyCase.CONFIGURATIONENTRY;
    }

    /** Tells Ratis of a configuration that could not be read when the log was opened. */
    public void restored(WalRecord configuration) throws IOException {
        LogEntryProto entry = EntryBytes.decode(configuration.payload());
        var _ = division.holding(() -> {
            if (entry.getIndex() > log.getLastCommittedIndex()
                    && samplesFrom(entry.getIndex()).contains(TermIndex.valueOf(entry))) {
                onConfiguration.accept(entry);
            }
            return entry;
        });
    }

    /** Drops a follower's entries from the first damaged one that is not committed here. The leader then sends a snapshot. */
    public void dropDamagedTail() {
        var _ = division.holding(() -> {
            try (AutoCloseableLock _ = log.writeLock()) {
                long index = damage().firstFrom(log.getLastCommittedIndex() + 1);
                if (index <= log.visible.last()) {
                    withoutVote(index, () -> log.truncateImpl(index).join());
                }
                return index;
            }
        });
    }

    /** Runs a truncation at a damaged entry. The entries after it may be committed, and their last good copies. */
    void withoutVote(long index, FlushIndex.WalChange truncation) {
        if (index <= log.getLastCommittedIndex()) {
            throw new IllegalStateException("entry " + index + " is committed and waits for its repair");
        }
        try {
            dropped.keep(wal, index);
            log.promisedEntries().withoutVote(truncation);
        } catch (IOException e) {
            throw new UncheckedIOException("cannot drop the damaged entry " + index, e);
        }
    }
}
