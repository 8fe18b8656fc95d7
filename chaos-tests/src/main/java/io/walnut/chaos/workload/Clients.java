package io.walnut.chaos.workload;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.client.Walnut;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Runs the clients of a workload, each on its own thread. */
public final class Clients implements AutoCloseable {
    private static final long CLOSE_SECONDS = 10;

    private final ExecutorService threads = Executors.newThreadPerTaskExecutor(
            Thread.ofPlatform().daemon().name("workload-", 0).factory());
    private final CountDownLatch stop = new CountDownLatch(1);
    private final List<Future<?>> running = new ArrayList<>();

    /**
     * What the clients do.
     *
     * @param processes number of clients
     * @param pace of all clients together
     */
    public record Settings(
            Workload workload, int processes, List<String> logs, List<Cluster.Node> nodes, Pace pace, long seed) {
        public Settings {
            logs = List.copyOf(logs);
            nodes = List.copyOf(nodes);
        }
    }

    /**
     * Starts the clients.
     *
     * @param clients creates the connection of each client
     */
    public Clients(Settings settings, Supplier<Walnut> clients, Recorder recorder) {
        for (int process = 0; process < settings.processes(); process++) {
            int number = process;
            running.add(threads.submit(() -> {
                try (Walnut walnut = clients.get()) {
                    run(settings, number, walnut, recorder);
                }
                return null;
            }));
        }
    }

    private void run(Settings settings, int number, Walnut walnut, Recorder recorder) throws InterruptedException {
        Random random = new Random(settings.seed() * 31 + number);
        try (Workload.Client client = settings.workload()
                .client(new Workload.Context(number, walnut, settings.logs(), settings.nodes(), recorder, random))) {
            Pace.Beat beat = settings.pace().beat(number, settings.processes(), recorder.now());
            while (!stop.await(beat.next(recorder.now()), TimeUnit.NANOSECONDS)) {
                client.step();
            }
        }
    }

    /**
     * Lets each client finish its step. Throws the first unexpected failure of a client, as an
     * {@link java.util.concurrent.ExecutionException}.
     */
    public void stop() throws Exception {
        stop.countDown();
        for (Future<?> process : running) {
            process.get();
        }
    }

    /** Returns whether a client has ended before {@link #stop}, which then throws its failure. */
    public boolean failed() {
        return running.stream().anyMatch(Future::isDone);
    }

    /** Interrupts the clients, and gives them time to record the calls that were in progress. */
    @Override
    public void close() {
        stop.countDown();
        threads.shutdownNow();
        try {
            threads.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
