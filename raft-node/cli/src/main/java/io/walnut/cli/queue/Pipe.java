package io.walnut.cli.queue;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/**
 * A pipe to or from a child process. No method blocks, so a child that never reads or never closes its end holds no thread. Used by one
 * thread.
 *
 * <pre>
 * struct pollfd    0 int fd    4 short events    6 short revents
 * </pre>
 */
final class Pipe implements AutoCloseable {
    private static final long EVENTS = 4;
    private static final short POLLIN = 0x01;
    private static final short POLLOUT = 0x04;
    private static final int CLOSED = -1;
    private static final long READ_BYTES = 64 << 10;

    /** A pipe that is ready for writing takes this many bytes without blocking. */
    private static final int PIPE_BUF = Libc.MAC_OS ? 512 : 4096;

    private final Arena arena = Arena.ofConfined();
    private final MemorySegment buffer = arena.allocate(READ_BYTES);
    private final MemorySegment pollFd = arena.allocate(JAVA_LONG);
    private int readEnd = CLOSED;
    private int writeEnd = CLOSED;

    void open() throws CannotStartException {
        MemorySegment ends = arena.allocate(JAVA_INT, 2);
        if (Libc.call("pipe", ends) != 0) {
            throw new CannotStartException("too many files are open; raise 'ulimit -n', or lower --concurrency");
        }
        readEnd = ends.getAtIndex(JAVA_INT, 0);
        writeEnd = ends.getAtIndex(JAVA_INT, 1);
    }

    int readEnd() {
        return readEnd;
    }

    int writeEnd() {
        return writeEnd;
    }

    /** Writes some of the bytes from an index on, and returns how many. */
    int write(byte[] bytes, int from) {
        if (!isReady(writeEnd, POLLOUT)) {
            return 0;
        }
        int length = Math.min(PIPE_BUF, bytes.length - from);
        MemorySegment.copy(bytes, from, buffer, JAVA_BYTE, 0, length);
        return Math.max(0, Libc.call("write", writeEnd, buffer, (long) length));
    }

    /** Returns some of the bytes that are in the pipe, or none if it is empty. */
    byte[] read() {
        int length = isReady(readEnd, POLLIN) ? Libc.call("read", readEnd, buffer, READ_BYTES) : 0;
        return buffer.asSlice(0, Math.max(0, length)).toArray(JAVA_BYTE);
    }

    private boolean isReady(int descriptor, short event) {
        pollFd.set(JAVA_INT, 0, descriptor);
        pollFd.set(JAVA_SHORT, EVENTS, event);
        return descriptor != CLOSED && Libc.call("poll", pollFd, 1L, 0) > 0;
    }

    void closeWriteEnd() {
        if (writeEnd != CLOSED) {
            Libc.run("close", writeEnd);
            writeEnd = CLOSED;
        }
    }

    @Override
    public void close() {
        closeWriteEnd();
        if (readEnd != CLOSED) {
            Libc.run("close", readEnd);
            readEnd = CLOSED;
        }
        if (arena.scope().isAlive()) {
            arena.close();
        }
    }
}
