package io.walnut.wal.internal.engine;

import io.walnut.wal.WalException;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.DurableWriteException;
import io.walnut.wal.io.DurableWrites;
import java.io.IOException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The durable writes of the sync thread, which begins a write while earlier ones are in flight. Used by that thread alone
 * unless a method says otherwise, with the mutex, which is released for I/O.
 */
final class WritePipeline {
    private static final Logger LOG = LoggerFactory.getLogger(WritePipeline.class);

    private final EngineState state;
    private final GroupWriter writer;
    private final DurableWrites writes;
    private final WriteGroups waiting;
    private final @Nullable WriteGroup[] groups; // by token
    private final Thread owner = Thread.currentThread();
    private int inFlight;

    WritePipeline(EngineState state, WriteGroups groups, GroupWriter writer, DurableWrites writes) {
        this.state = state;
        this.waiting = groups;
        this.writer = writer;
        this.writes = writes;
        this.groups = new WriteGroup[state.options.writesInFlight()];
    }

    /** Ends a write or begins one. Returns false if there is neither to do. */
    boolean step() throws WalException {
        boolean mayBegin = inFlight < groups.length && writer.mayWrite(false);
        if (inFlight > 0 && (!mayBegin || writes.ready())) {
            end();
        } else if (mayBegin) {
            begin();
        } else {
            return false;
        }
        return true;
    }

    /** Ends a write if there is one and the calling thread, which may be any, is the owner. Returns whether it did. */
    boolean endOwn() throws WalException {
        if (!Thread.currentThread().equals(owner) || inFlight == 0) {
            return false;
        }
        end();
        return true;
    }

    /** Waits for the writes in flight of a log that has failed, if the calling thread, which may be any, is the owner. */
    void abandonOwn() {
        while (Thread.currentThread().equals(owner) && inFlight > 0) {
            inFlight--;
            try {
                int _ = writes.await();
            } catch (IOException | RuntimeException e) {
                LOG.debug("a write of a log that has failed", e);
            }
        }
    }

    private void begin() throws WalException {
        writer.awaitMoreBatches();
        WriteGroup group = waiting.next();
        if (group == null || !writer.mayWrite(false)) {
            return;
        }
        writer.begin(group, true);
        Segment segment = Objects.requireNonNull(group.segment);
        int token = 0;
        while (groups[token] != null) {
            token++;
        }
        groups[token] = group;
        int free = token;
        boolean begun = false;
        try {
            writer.runUnlocked(segment, () -> {
                group.finish();
                writes.submit(segment.file(), group.toDisk(), group.diskPosition(), free);
            });
            begun = true;
        } finally {
            if (begun) {
                inFlight++;
            } else {
                writer.afterWrite();
            }
        }
    }

    private void end() throws WalException {
        int token = -1;
        Throwable failure = null;
        state.mutex.unlock();
        try {
            token = writes.await();
        } catch (DurableWriteException e) {
            token = e.token();
            failure = e;
        } catch (IOException | RuntimeException | Error e) {
            failure = e;
        } finally {
            state.mutex.lock();
        }
        try {
            inFlight--;
            if (failure != null) {
                Segment segment = token < 0 ? state.tail.active() : Objects.requireNonNull(groups[token]).segment;
                throw writer.poison(Objects.requireNonNull(segment), failure);
            }
            WriteGroup group = Objects.requireNonNull(groups[token]);
            groups[token] = null;
            writer.end(group, System.nanoTime() - group.writeNanos);
        } finally {
            writer.afterWrite();
        }
    }
}
