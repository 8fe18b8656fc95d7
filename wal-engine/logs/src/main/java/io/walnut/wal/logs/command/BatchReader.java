package io.walnut.wal.logs.command;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.command.Command.AppendItem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads batches of a log at given locations, with the bytes and the checksum that the client sent. If a command contains
 * several batches that are read one after the other, it is read only once. For one thread.
 */
public final class BatchReader {
    private final Source source;
    private final long logId;
    private long commandLsn = -1;
    private int commandBytes;
    private List<AppendItem> items = List.of();

    /** The WAL that contains the commands. */
    public interface Source {
        /** Returns the command at an LSN. The implementation verifies its checksum. */
        ByteBuffer readCommand(long lsn) throws IOException;

        /** Returns the verified bytes and the checksum of one batch, or null if that takes reading its whole command. */
        default @Nullable AppendItem readBatch(long logId, BatchLocation location) throws IOException {
            return null;
        }
    }

    public BatchReader(Source source, long logId) {
        this.source = source;
        this.logId = logId;
    }

    /**
     * Reads the batch at a location. The result keeps at most about twice the size of the batch in memory.
     *
     * @throws IOException if the record cannot be read, because the WAL was trimmed in the meantime or because of an error
     */
    public AppendItem read(BatchLocation location) throws IOException {
        if (location.lsn() != commandLsn) {
            AppendItem alone = source.readBatch(logId, location);
            if (alone != null) {
                return alone;
            }
            ByteBuffer command = source.readCommand(location.lsn());
            commandBytes = command.remaining();
            items = items(command, location.lsn());
            commandLsn = location.lsn();
        }
        if (location.slot() >= items.size() || items.get(location.slot()).logId() == ReducedEntry.REMOVED.logId()) {
            throw new IOException("LSN " + commandLsn + " holds no batch " + location.slot());
        }
        AppendItem item = items.get(location.slot());
        // The index and the WAL always agree, unless there is a bug. Without this check the reader would return
        // records of another log.
        if (item.logId() != logId || item.count() != location.count()) {
            throw new IOException("LSN " + commandLsn + " holds " + item.count() + " records of log " + item.logId()
                    + " in slot " + location.slot() + ", expected " + location.count() + " of log " + logId);
        }
        return !item.bytes().isDirect() && item.bytes().remaining() < commandBytes / 2 ? copy(item) : item;
    }

    /**
     * Copies an item, so that a small batch does not keep its whole command in memory, which may be a thousand times as
     * large.
     */
    private static AppendItem copy(AppendItem item) {
        ByteBuffer copy = ByteBuffer.allocate(item.bytes().remaining());
        copy.put(item.bytes().duplicate()).flip();
        return item.with(
                copy.asReadOnlyBuffer(),
                item.transactional(),
                item.recordTimes(),
                item.keys().withoutFingerprints());
    }

    /** Returns the batches of the command or {@link ReducedEntry} at an LSN, as views of its bytes. */
    public static List<AppendItem> items(ByteBuffer command, long lsn) throws IOException {
        if (ReducedEntry.isIn(command)) {
            return ReducedEntry.decode(command).items();
        }
        try {
            return switch (Command.decode(command)) {
                case Command.Append append -> append.items();
                case Command.AtomicAppend atomic -> atomic.items();
                case Command.Import batches -> batches.items();
                case Command.ChangePages pages ->
                    pages.changes().stream()
                            .map(change ->
                                    change instanceof PageChange.Write write ? write.batch() : ReducedEntry.REMOVED)
                            .toList();
                default -> List.of();
            };
        } catch (MalformedException e) {
            throw new IOException("cannot decode the command at LSN " + lsn, e);
        }
    }

    /** Like {@link #items}, but returns none if the command is malformed. */
    public static List<AppendItem> itemsIfAny(ByteBuffer command) {
        try {
            return items(command, 0);
        } catch (IOException e) {
            return List.of();
        }
    }
}
