package io.walnut.cli.queue;

import com.google.common.primitives.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import org.jspecify.annotations.Nullable;

/** Takes what one run of a command prints. Used by one thread. */
final class CommandOutput {
    /** A longer line is passed on in parts. */
    private static final int MAX_LINE_BYTES = 1 << 20;

    private final ByteArrayOutputStream held = new ByteArrayOutputStream();
    private final @Nullable PrintStream shared;

    private CommandOutput(@Nullable PrintStream shared) {
        this.shared = shared;
    }

    /** Keeps the output, as the result of a job. */
    static CommandOutput asResult() {
        return new CommandOutput(null);
    }

    /** Passes on whole lines, so that those of several commands do not mix. */
    static CommandOutput asLinesTo(PrintStream shared) {
        return new CommandOutput(shared);
    }

    void add(byte[] bytes) {
        if (shared == null) {
            held.write(bytes, 0, isTooLarge() ? 0 : bytes.length);
            return;
        }
        int whole = held.size() > MAX_LINE_BYTES ? bytes.length : Bytes.lastIndexOf(bytes, (byte) '\n') + 1;
        if (whole > 0) {
            held.write(bytes, 0, whole);
            end();
        }
        held.write(bytes, whole, bytes.length - whole);
    }

    /** Passes on what is held back, such as a last line without a line end. */
    void end() {
        if (shared != null) {
            shared.write(held.toByteArray(), 0, held.size());
            shared.flush();
            held.reset();
        }
    }

    /** A job whose output cannot be delivered must not be acknowledged. */
    void check() throws IOException {
        if (isTooLarge()) {
            throw new IOException("the command has printed more than 16 MiB");
        }
        if (shared != null && shared.checkError()) {
            throw new IOException("cannot write to the standard output");
        }
    }

    private boolean isTooLarge() {
        return held.size() > QueueSubcommand.MAX_RESULT_BYTES;
    }

    byte[] kept() {
        return held.toByteArray();
    }
}
