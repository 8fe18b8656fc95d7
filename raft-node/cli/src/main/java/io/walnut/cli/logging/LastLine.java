package io.walnut.cli.logging;

import java.io.OutputStream;
import java.io.PrintStream;

/** Lets a thread that is about to end the process write the last line of its output. */
public final class LastLine {
    private LastLine() {}

    /**
     * Discards what other threads write to standard error from now on. A filter of Logback would not do, because a thread can pass it
     * long before it has formatted and written its message.
     */
    public static void reserve() {
        Thread last = Thread.currentThread();
        PrintStream err = System.err;
        OutputStream reserved = new OutputStream() {
            @Override
            public void write(int value) {
                write(new byte[] {(byte) value}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int offset, int length) {
                if (Thread.currentThread().equals(last)) {
                    err.write(bytes, offset, length);
                    err.flush();
                }
            }
        };
        System.setErr(new PrintStream(reserved, true, err.charset()));
    }
}
