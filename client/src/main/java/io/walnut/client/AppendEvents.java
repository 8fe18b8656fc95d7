package io.walnut.client;

import java.util.concurrent.CompletableFuture;
import jdk.jfr.Category;
import jdk.jfr.Enabled;
import jdk.jfr.Event;
import jdk.jfr.FlightRecorder;
import jdk.jfr.Label;
import jdk.jfr.Name;
import jdk.jfr.StackTrace;

/** Records the JFR event {@code walnut.ClientAppend}, from the moment a batch is complete until it is acknowledged. */
final class AppendEvents {
    /** A runtime may have been built without JFR. */
    private static final boolean AVAILABLE =
            ModuleLayer.boot().findModule("jdk.jfr").isPresent();

    private AppendEvents() {}

    static void record(CompletableFuture<Appended> batch) {
        if (AVAILABLE && FlightRecorder.isInitialized()) {
            ClientAppend.record(batch);
        }
    }

    @Name("walnut.ClientAppend")
    @Label("Client Append")
    @Category("Walnut")
    @Enabled(false)
    @StackTrace(false)
    static final class ClientAppend extends Event {
        long token;

        static void record(CompletableFuture<Appended> batch) {
            ClientAppend event = new ClientAppend();
            if (event.isEnabled()) {
                event.begin();
                CompletableFuture<?> unused = batch.thenAccept(appended -> {
                    event.token = appended.token();
                    event.commit();
                });
            }
        }
    }
}
