package io.walnut.cli.append;

import io.walnut.cli.output.BadInputException;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;

/**
 * Splits a stream of bytes, of any encoding, into lines. A line ends at {@code \n}, which is not part of it and may be missing
 * after the last line.
 */
final class Lines {
    static final int MAX_LINE_BYTES = 64 << 20;

    /** Receives lines. The bytes are valid only during the call. */
    interface Sink {
        void line(byte[] bytes, int from, int length) throws IOException;

        /** Called before the next bytes are read, which may block. */
        default void drained() throws IOException {}
    }

    private final InputStream in;
    private byte[] buffer = new byte[256 << 10];

    Lines(InputStream in) {
        this.in = in;
    }

    /** Returns the size of the input in bytes, line ends included. */
    long forEach(Sink sink) throws IOException {
        long bytes = 0;
        int end = 0;
        long number = 1;
        while (true) {
            if (end == buffer.length) {
                if (end >= MAX_LINE_BYTES) {
                    throw new BadInputException("line " + number + " has more than " + MAX_LINE_BYTES
                            + " bytes, which is too large for any limits.record-size; is this a text file?");
                }
                buffer = Arrays.copyOf(buffer, Math.min(MAX_LINE_BYTES, 2 * end));
            }
            sink.drained();
            int scanned = end;
            int read = in.read(buffer, end, buffer.length - end);
            if (read < 0) {
                if (end > 0) {
                    sink.line(buffer, 0, end);
                }
                return bytes;
            }
            end += read;
            bytes += read;
            int start = 0;
            for (int i = scanned; i < end; i++) {
                if (buffer[i] == '\n') {
                    sink.line(buffer, start, i - start);
                    start = i + 1;
                    number++;
                }
            }
            System.arraycopy(buffer, start, buffer, 0, end - start);
            end -= start;
        }
    }
}
