package io.walnut.node.raft;

import io.walnut.node.raft.state.LogsState;
import io.walnut.node.read.ArchiveReader;
import io.walnut.node.read.PageReader;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.BatchReader;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.IndexMaintenance;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.logs.state.CursorState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A view of the named logs as this member has applied them. Works on any member and never goes back in time. A read after
 * {@link RaftReads#readBarrier} is linearizable. Thread-safe.
 */
public final class LogView {
    private final LogsState replicated;
    private final Entries entries;
    private volatile ArchiveReader archive = ArchiveReader.NONE;

    /** The applied entries of the member's log. */
    public interface Entries {
        /**
         * Returns a source for the batches of these entries. See {@link LogView#pages(Consumer)} for {@code release}; if it is null, the
         * source returns copies.
         */
        BatchReader.Source batches(@Nullable Consumer<Runnable> release);
    }

    public LogView(LogsState replicated, Entries entries) {
        this.replicated = replicated;
        this.entries = entries;
    }

    /** Returns the log with that name, if there is one. */
    public Optional<LogInfo> describe(String name) {
        return replicated.state().logs().describe(name);
    }

    /** Returns the same as {@link #describe}, with details that take longer to compute. */
    public Optional<LogDetails> details(String name) {
        return replicated.state().logs().details(name);
    }

    /** Returns the offset of the first record appended at or after a time, or the end of the log. Empty if it is gone. */
    public Optional<Long> offsetAt(long logId, long timestampMs) {
        return pages().offsetAt(logId, timestampMs);
    }

    /** Returns the cursors of a log, sorted by name. */
    public Map<String, CursorState> cursors(String name) {
        return replicated.state().logs().cursors(name);
    }

    /** See {@code LogStateMachine.supports}. */
    public boolean supports(int feature) {
        return replicated.state().supports(feature);
    }

    /** Returns the version of the state, which says which commands all members know. */
    public int version() {
        return replicated.state().version();
    }

    /** See {@link LogsState#needsIndexFiles}. */
    public boolean needsIndexFiles() {
        return replicated.needsIndexFiles();
    }

    /** Returns the maintenance of the index files. Empty until the state has a version with index files. */
    public Optional<IndexMaintenance> indexFiles() {
        return replicated.maintenance();
    }

    /** Lets the readers that are created from now on read archived records. */
    public void readArchiveWith(ArchiveReader reader) {
        archive = reader;
    }

    /** See {@link LogsState#applyPacksOnlyIf}. */
    public void applyPacksOnlyIf(Predicate<Command> condition) {
        replicated.applyPacksOnlyIf(condition);
    }

    /** Returns a verified copy of the command in an entry. */
    public ByteBuffer readCommand(long lsn) throws IOException {
        return entries.batches(null).readCommand(lsn);
    }

    /** Returns a reader of the records of logs. */
    public PageReader pages() {
        return new PageReader(replicated::state, entries.batches(null), archive);
    }

    /** Like {@link #pages()}, but pages may be views of mapped segments, valid until the tasks passed to {@code release} have run. */
    public PageReader pages(Consumer<Runnable> release) {
        return new PageReader(replicated::state, entries.batches(release), archive);
    }

    /** Returns at most {@code limit} logs, sorted by name, whose names start with {@code prefix} and come after {@code after}. */
    public List<LogInfo> list(String prefix, String after, int limit) {
        return replicated.state().logs().list(prefix, after, limit);
    }

    /** Adds a listener, which stays in place when a snapshot is loaded. */
    public void addListener(LogStateMachine.Listener listener) {
        replicated.addListener(listener);
    }

    public void removeListener(LogStateMachine.Listener listener) {
        replicated.removeListener(listener);
    }

    /** Returns the number of logs. */
    public int size() {
        LogStateMachine state = replicated.state();
        return state.logs().namedLogs();
    }
}
