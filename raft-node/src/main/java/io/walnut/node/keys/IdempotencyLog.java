package io.walnut.node.keys;

import io.walnut.node.batch.RecordPage;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.machine.LogStateMachine;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.MalformedRecordException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.zip.CRC32C;

/** Writes and reads the records of {@code Keys.idempotencyLog}. */
public final class IdempotencyLog {
    /** A lookup that finds a key reads its whole batch. */
    private static final int BATCH_RECORDS = 256;

    private static final int COMMAND_RECORDS = 16_384;
    /** More than a record takes in a command. */
    private static final int RECORD_BYTES = 64;

    private IdempotencyLog() {}

    /**
     * Returns the batches that store the keys which are only in the heap, or none if these are few. The batches are conditional, so
     * a command that is repeated or delayed has no effect.
     */
    public static List<Command.AppendItem> dueBatches(LogStateMachine state, int entryBytes) {
        LogInfo log = state.keys().idempotencyLog().orElse(null);
        if (log == null) {
            return List.of();
        }
        List<FirstAppend> due =
                state.keys().firstAppendsToStore(log.endOffset(), Math.min(COMMAND_RECORDS, entryBytes / RECORD_BYTES));
        List<Command.AppendItem> batches = new ArrayList<>();
        for (int from = 0; from < due.size(); from += BATCH_RECORDS) {
            BatchWriter batch = new BatchWriter();
            for (FirstAppend first : due.subList(from, Math.min(due.size(), from + BATCH_RECORDS))) {
                batch.add(FirstAppend.recordKey(first.id()), first.recordValue(), List.of(), BatchWriter.BATCH_TIME);
            }
            CRC32C crc = new CRC32C();
            crc.update(batch.bytes());
            batches.add(new Command.AppendItem(
                    log.id(),
                    0,
                    0,
                    0,
                    batch.count(),
                    (int) crc.getValue(),
                    batch.bytes(),
                    log.endOffset() + from,
                    Command.NO_EPOCH));
        }
        return Collections.unmodifiableList(batches);
    }

    /** Decodes the record that {@link KeyIndex#newest} has found for an id. */
    public static FirstAppend decode(KeyHash id, RecordPage.Run run) {
        BatchView record = new BatchView().over(run.bytes());
        try {
            boolean _ = record.next();
        } catch (MalformedRecordException e) {
            throw new IllegalStateException("the record has been decoded before", e);
        }
        return FirstAppend.read(id, record.value());
    }

    /** Decodes all records of a batch. */
    public static List<FirstAppend> decodeAll(RecordPage.Run run) {
        List<FirstAppend> all = new ArrayList<>();
        try {
            for (BatchView record = new BatchView().over(run.bytes()); record.next(); ) {
                all.add(FirstAppend.read(
                        KeyHash.read(Objects.requireNonNull(record.key()).slice()), record.value()));
            }
        } catch (MalformedRecordException e) {
            throw new IllegalStateException("the leader has written the batch, and its checksum holds", e);
        }
        return all;
    }
}
