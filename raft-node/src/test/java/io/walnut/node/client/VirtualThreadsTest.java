package io.walnut.node.client;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.management.HotSpotDiagnosticMXBean;
import io.walnut.client.Appender;
import io.walnut.client.AppenderOptions;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Before Java 24, a virtual thread that waits inside a monitor pins its carrier. So no thread that waits may own one. */
@Tag("full")
class VirtualThreadsTest extends WithNode {
    private static final int EACH = 400;

    @Test
    void thousandsOfVirtualThreadsWaitWithoutOwningAMonitor(@TempDir Path directory) throws Exception {
        walnut.createLog("log");
        Detour detour = new Detour();
        detour.holdRequests();
        List<Thread> threads = new ArrayList<>();
        AtomicInteger done = new AtomicInteger();
        try (Walnut client = Walnut.builder()
                        .endpoints(endpoint)
                        .deadline(Duration.ofMinutes(3))
                        .interceptor(detour)
                        .build();
                Appender appender =
                        client.appender("log", AppenderOptions.defaults().withBatchBytes(16))) {
            List<Runnable> calls = List.of(
                    () -> client.append("log", record("single")),
                    () -> client.appendAll(List.of(LogAppend.to("log", record("atomic")))),
                    () -> client.describe("log"),
                    () -> {
                        appender.add(record("streamed"));
                        appender.flush();
                    },
                    () -> {
                        try (LogReader tail = client.tail("log", 0)) {
                            assertThat(tail.next()).isNotNull();
                        }
                    });
            for (int i = 0; i < EACH; i++) {
                for (Runnable call : calls) {
                    threads.add(Thread.ofVirtual().name("caller").start(() -> {
                        call.run();
                        done.incrementAndGet();
                    }));
                }
            }
            await("all threads parked outside monitors", () -> countParkedOutsideMonitors(directory) == threads.size());
            detour.release();
            for (Thread thread : threads) {
                thread.join();
            }
        }
        assertThat(done).hasValue(threads.size());
        assertThat(walnut.describe("log").endOffset()).isEqualTo(3 * EACH);
    }

    @Test
    void aThreadThatWaitsInsideAMonitorIsRecognised(@TempDir Path directory) throws Exception {
        var end = new CompletableFuture<Boolean>();
        Thread thread = Thread.ofVirtual().name("caller").start(() -> {
            synchronized (this) {
                end.join();
            }
        });
        await("the wait", () -> thread.getState() == Thread.State.WAITING);
        assertThat(countParkedOutsideMonitors(directory)).isZero();
        end.complete(true);
        thread.join();
    }

    private static int countParkedOutsideMonitors(Path directory) throws IOException {
        Path dump = directory.resolve("threads.json");
        Files.deleteIfExists(dump);
        ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
                .dumpThreads(dump.toString(), HotSpotDiagnosticMXBean.ThreadDumpFormat.JSON);
        int parked = 0;
        for (JsonNode thread : new ObjectMapper().readTree(dump.toFile()).findParents("tid")) {
            if (thread.path("name").asText().equals("caller")
                    && thread.path("state").asText().endsWith("WAITING")
                    && !thread.has("monitorsOwned")
                    && !thread.has("waitingOn")) {
                parked++;
            }
        }
        return parked;
    }
}
