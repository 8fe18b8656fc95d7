package io.walnut.spring;

import java.util.Optional;

/** The worker or queue consumer of an annotated method. Thread-safe. */
interface Handler {
    String name();

    /** Returns the log or topic that it reads. */
    String log();

    /** Returns the name of its group or queue. */
    String group();

    /** Processes records until the thread is interrupted, and then shuts down gracefully. Keeps running after any failure. */
    void run() throws InterruptedException;

    /** Returns the reason why this handler is not processing records, if there is one. */
    Optional<String> problem();
}
