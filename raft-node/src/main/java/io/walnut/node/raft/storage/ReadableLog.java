package io.walnut.node.raft.storage;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.metrics.AppendTraces;
import io.walnut.node.raft.entry.Entry;
import io.walnut.node.raft.storage.VisibleEntries.Bounds;
import io.walnut.wal.Wal;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto.LogEntryBodyCase;
import org.apache.ratis.server.impl.Applier;
import org.apache.ratis.server.impl.RaftLogSeam;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.LogEntryHeader;
import org.apache.ratis.server.raftlog.RaftLogBase;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.util.AutoCloseableLock;
import org.apache.ratis.util.TimeDuration;
import org.jspecify.annotations.Nullable;

/** The part of {@link WalRaftLog} that reads and commits. It never waits for the write lock, whose holder may wait for the disk. */
public abstract class ReadableLog extends RaftLogBase implements Applier.Cache {
    final VisibleEntries visible; // changed by the holder of the write lock
    final FlushIndex flushed;
    /** Held while the commit index moves. Taken after the write lock. */
    private final Object committing = new Object();

    ReadableLog(RaftLogSeam.Division division, RaftProperties properties, Wal wal, Damage damage) {
        super(division.memberId(), division.snapshotIndex(), properties);
        this.visible = new VisibleEntries(getName(), wal, damage);
        this.flushed = new FlushIndex(wal, visible, division.commitEvent());
    }

    /** Needs no write lock, because no leader truncates an entry that is about to be committed. */
    @Override
    public boolean updateCommitIndex(long majorityIndex, long currentTerm, boolean isLeader) {
        synchronized (committing) {
            // Stops before a damaged entry, which could be neither applied nor, once committed, replaced by a snapshot.
            long readable = visible.damage.firstFrom(getLastCommittedIndex() + 1) - 1;
            boolean moved = super.updateCommitIndex(Math.min(majorityIndex, readable), currentTerm, isLeader);
            traces().reached(AppendTrace.Step.COMMIT, getLastCommittedIndex());
            return moved;
        }
    }

    /** Only {@link #updateCommitIndex} calls this, and goes on without the lock. */
    @Override
    public @Nullable AutoCloseableLock tryWriteLock(TimeDuration timeout) {
        return null;
    }

    @Override
    public void updateSnapshotIndex(long index) {
        try (AutoCloseableLock _ = writeLock()) {
            synchronized (committing) {
                super.updateSnapshotIndex(index);
            }
        }
    }

    /** The entries whose way is being recorded. */
    public AppendTraces traces() {
        return flushed.traces;
    }

    @Override
    public @Nullable LogEntryProto cached(long index) throws IOException {
        try (Entry entry = visible.cached(index)) {
            return entry == null ? null : entry.parse();
        }
    }

    @Override
    public boolean applyCached(long index, long beforeTerm, Applier.Commands commands) {
        try (Entry entry = visible.cached(index)) {
            return apply(entry, beforeTerm, commands);
        }
    }

    @Override
    public boolean applyStored(long index, long beforeTerm, Applier.Commands commands) throws IOException {
        try (Entry entry = serialized(index)) {
            return apply(entry, beforeTerm, commands);
        }
    }

    private static boolean apply(@Nullable Entry entry, long beforeTerm, Applier.Commands commands) {
        if (entry == null || entry.kind() != LogEntryBodyCase.STATEMACHINELOGENTRY || entry.term() >= beforeTerm) {
            return false;
        }
        commands.apply(
                entry.term(), entry.index(), EntryBytes.command(entry.bytes()).orElseGet(() -> ByteBuffer.allocate(0)));
        return true;
    }

    /** Returns an entry without parsing it, if it is in memory. The caller must release it. */
    public @Nullable Entry serializedIfCached(long index) {
        return visible.cached(index);
    }

    /** Returns an entry without parsing it, or null if there is none. May wait for the disk. The caller must release it. */
    public @Nullable Entry serialized(long index) throws IOException {
        checkLogState();
        return visible.serialized(index, index <= getLastCommittedIndex());
    }

    @Override
    public void applied(long index) {
        visible.applied(index);
    }

    @Override
    public @Nullable LogEntryProto get(long index) throws RaftLogIOException {
        checkLogState();
        try {
            return visible.get(index);
        } catch (IOException e) {
            throw new RaftLogIOException(getName() + ": cannot read entry " + index, e);
        }
    }

    @Override
    public EntryWithData getEntryWithData(long index) throws RaftLogIOException {
        LogEntryProto entry = get(index);
        if (entry == null) {
            throw new RaftLogIOException(getName() + ": no entry " + index + " in " + visible.bounds());
        }
        return newEntryWithData(entry, null);
    }

    @Override
    public @Nullable TermIndex getTermIndex(long index) {
        checkLogState();
        return visible.termIndex(index);
    }

    @Override
    public LogEntryHeader[] getEntries(long startIndex, long endIndex) {
        checkLogState();
        return visible.headers(startIndex, endIndex);
    }

    @Override
    public long getStartIndex() {
        Bounds now = visible.bounds();
        return now.isEmpty() ? INVALID_LOG_INDEX : now.first();
    }

    @Override
    public @Nullable TermIndex getLastEntryTermIndex() {
        checkLogState();
        return visible.lastTermIndex();
    }

    @Override
    public long getFlushIndex() {
        return flushed.get();
    }
}
