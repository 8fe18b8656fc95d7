package io.walnut.node.rest;

import com.fasterxml.jackson.core.JsonGenerator;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestExchange;
import io.walnut.node.rest.wire.TransferMemory;
import io.walnut.node.service.ReadSink;
import io.walnut.node.service.ServiceException;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.record.BatchView;
import java.io.IOException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Writes the pages of a read or a tail into a response, as fast as the client takes them. For one thread.
 *
 * <p>The size of a page is known only after it has been read. If the port has no memory for it, this sink drops the page and cancels
 * the operation, waits for the memory, and starts the operation again. Readers that wait for memory therefore hold none.
 */
final class RecordStream implements ReadSink {
    /** Counted for each record, because even an empty one takes about this much in the response. */
    private static final int RECORD_OVERHEAD_BYTES = 100;

    /** The text around the records. */
    interface Framing {
        /** Called before the first page. Returns false if the response is complete without any record. */
        boolean begin(LogInfo log, LogPosition start) throws IOException;

        /** Returns the text before a record, given the position after it. */
        String beforeRecord(LogPosition next) throws IOException;

        String afterRecord();

        /** Returns the text for a page without records. */
        String idle(LogPosition next);
    }

    /** A read or tail of the service layer. */
    interface Operation {
        void run(LogPosition from, long maxRecords) throws ServiceException;
    }

    private final RestExchange exchange;
    private final Framing framing;
    private LogPosition position;
    private long recordsLeft;

    /** Null until the first page. */
    private @Nullable LogInfo log;

    /** The memory that the dropped page needs, or 0. */
    private int missingBytes;

    private @Nullable IOException disconnect;
    private @Nullable ServiceException failure;

    RecordStream(RestExchange exchange, Framing framing, LogPosition start, long maxRecords) {
        this.exchange = exchange;
        this.framing = framing;
        this.position = start;
        this.recordsLeft = maxRecords;
    }

    /** Runs an operation that has this object as its sink. Unless the connection fails, the output ends after a whole record. */
    void run(Operation operation) throws IOException, ServiceException, ProblemException {
        do {
            exchange.responseMemory().reserve(missingBytes);
            missingBytes = 0;
            try {
                operation.run(position, recordsLeft);
            } catch (ServiceException e) {
                failure = e;
            }
            if (disconnect != null || !exchange.isOpen()) {
                throw new IOException("the client has gone", disconnect);
            }
            if (failure != null) {
                throw failure;
            }
        } while (missingBytes > 0);
    }

    LogPosition position() {
        return position;
    }

    /** Returns the log as it was at the last page. There must have been one. */
    LogInfo log() {
        return Objects.requireNonNull(log);
    }

    @Override
    public boolean isReady() {
        try {
            exchange.awaitWritten();
        } catch (IOException e) {
            disconnect = e;
        }
        return !isCancelled();
    }

    @Override
    public boolean isCancelled() {
        return missingBytes > 0 || recordsLeft == 0 || disconnect != null || failure != null || !exchange.isOpen();
    }

    @Override
    public void send(LogInfo current, RecordPage page, boolean atEnd) {
        if (isCancelled()) {
            return;
        }
        position = new LogPosition(current.id(), position.nextOffset());
        // The page, a copy of its largest value, and the text that waits in the buffer of the generator.
        int bytes = Math.toIntExact(2 * page.bytes() + RECORD_OVERHEAD_BYTES * Math.min(page.recordsFrom(0), 256));
        try (TransferMemory memory = exchange.responseMemory()) {
            if (!memory.tryUse(bytes)) {
                missingBytes = bytes;
            } else if (log == null && !framing.begin(current, position)) {
                recordsLeft = 0;
            } else {
                boolean first = log == null;
                log = current;
                write(page, first);
            }
        } catch (IOException e) {
            disconnect = e;
        } catch (ServiceException e) {
            failure = e;
        }
    }

    private void write(RecordPage page, boolean first) throws IOException, ServiceException {
        try (JsonGenerator json = RecordJson.generator(exchange.stream())) {
            BatchView record = new BatchView();
            for (RecordPage.Run run : page.runs()) {
                record.over(run.bytes());
                for (long offset = run.baseOffset(); RecordJson.next(record, offset); offset++) {
                    if (recordsLeft == 0) {
                        return;
                    }
                    if (offset >= position.nextOffset()) {
                        position = new LogPosition(position.logId(), offset + 1);
                        recordsLeft--;
                        json.writeRaw(framing.beforeRecord(position));
                        RecordJson.write(json, record, offset, run.timestampMs());
                        json.writeRaw(framing.afterRecord());
                    }
                }
            }
            position = new LogPosition(position.logId(), Math.max(position.nextOffset(), page.nextOffset()));
            if (page.runs().isEmpty() && !first) {
                json.writeRaw(framing.idle(position));
            }
        }
    }
}
