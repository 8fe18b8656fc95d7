package io.walnut.cli.local;

import io.walnut.client.Appended;
import io.walnut.client.Appender;
import io.walnut.client.AppenderOptions;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Appends lines to a log of a local cluster, one record for each line, while nodes are killed with SIGKILL and started again.
 * Meanwhile it tails the log from a follower. At the end it compares the records on each node with the lines.
 */
public final class KillTrial {
    private static final Duration DEADLINE = Duration.ofSeconds(60);

    private final LocalCluster cluster;
    private final Settings settings;
    private final LongConsumer progress;

    /** Which nodes are killed. */
    public enum Victims {
        /** The current leader. */
        LEADER,
        /** All nodes at once. */
        ALL
    }

    /**
     * The settings of a trial.
     *
     * @param log name of the log, which the trial creates
     * @param kills number of kills, spread evenly over the lines. There must be more lines than kills
     */
    public record Settings(String log, int kills, Victims victims) {}

    /**
     * The result of a trial.
     *
     * @param lines number of lines appended
     * @param bytes size of all lines
     * @param appending how long appending took
     * @param failovers for each kill, the time until the next acknowledgement
     * @param differences for each node, and for the tail, the first difference from the lines; empty if all is well
     */
    public record Outcome(
            long lines, long bytes, Duration appending, List<Duration> failovers, List<String> differences) {}

    /**
     * Creates a trial.
     *
     * @param progress called with the number of acknowledged lines, after each acknowledgement
     */
    public KillTrial(LocalCluster cluster, Settings settings, LongConsumer progress) {
        this.cluster = cluster;
        this.settings = settings;
        this.progress = progress;
    }

    /** Runs the trial on a cluster that is ready. */
    public Outcome run(List<byte[]> lines) throws IOException, InterruptedException {
        try (Walnut walnut = Walnut.builder()
                        .endpoints(cluster.endpoints())
                        .deadline(DEADLINE)
                        .build();
                ExecutorService threads = Executors.newThreadPerTaskExecutor(
                        Thread.ofPlatform().daemon().name("trial-", 0).factory())) {
            walnut.createLog(settings.log);
            String follower = follower(walnut);
            Future<Optional<String>> tail =
                    threads.submit(() -> compare(walnut, "tail of " + follower, node(follower), lines));
            Acknowledgements acknowledgements = new Acknowledgements(progress);
            long start = System.nanoTime();
            List<Duration> failovers = append(walnut, lines, acknowledgements, threads);
            Duration appending = Duration.ofNanos(System.nanoTime() - start);
            cluster.awaitReady(DEADLINE);
            return new Outcome(
                    lines.size(),
                    lines.stream().mapToLong(line -> line.length).sum(),
                    appending,
                    failovers,
                    differences(walnut, lines, tail));
        }
    }

    private List<Duration> append(
            Walnut walnut, List<byte[]> lines, Acknowledgements acknowledgements, ExecutorService threads)
            throws IOException, InterruptedException {
        var failovers = new ArrayList<Duration>();
        Future<Duration> kill = CompletableFuture.completedFuture(Duration.ZERO);
        CountDownLatch killed = new CountDownLatch(0);
        try (Appender appender = walnut.appender(settings.log, AppenderOptions.defaults(), acknowledgements)) {
            int next = 0;
            for (int i = 0; i <= settings.kills; i++) {
                int until = (int) ((i + 1L) * lines.size() / (settings.kills + 1));
                for (; next < until; next++) {
                    if (next == until - 1) {
                        killed.await(); // so that at least one line is acknowledged after the kill
                    }
                    byte[] line = lines.get(next);
                    acknowledgements.sent.incrementAndGet();
                    appender.add(line);
                }
                if (i > 0) {
                    failovers.add(result(kill)); // this kill happened while the lines above were sent
                }
                if (i < settings.kills) {
                    CountDownLatch done = new CountDownLatch(1);
                    killed = done;
                    kill = threads.submit(() -> kill(walnut, acknowledgements, done));
                }
            }
            appender.flush();
        } catch (WalnutException e) {
            throw new IOException("appending failed: " + e.getMessage(), e);
        }
        return failovers;
    }

    /** Kills nodes, waits for the next acknowledgement, and starts the nodes again. Returns how long nothing was acknowledged. */
    private Duration kill(Walnut walnut, Acknowledgements acknowledgements, CountDownLatch done) throws Exception {
        CompletableFuture<Long> next;
        long killed;
        try {
            String leader = walnut.status().leaderId();
            if (settings.victims == Victims.ALL) {
                cluster.killAll();
            } else {
                cluster.kill(leader);
            }
            killed = System.nanoTime();
            next = acknowledgements.nextAfterKill();
        } finally {
            done.countDown();
        }
        if (settings.victims == Victims.ALL) {
            cluster.start();
        }
        long acknowledged;
        try {
            acknowledged = next.get(DEADLINE.toSeconds(), TimeUnit.SECONDS);
        } catch (TimeoutException e) {
            throw new IOException("nothing was acknowledged within " + DEADLINE.toSeconds() + " s of the kill", e);
        }
        cluster.start();
        cluster.awaitReady(DEADLINE);
        return Duration.ofNanos(acknowledged - killed);
    }

    private static <T> T result(Future<T> future) throws IOException, InterruptedException {
        try {
            return future.get();
        } catch (ExecutionException e) {
            throw new IOException(String.valueOf(e.getCause()), e);
        }
    }

    private List<String> differences(Walnut walnut, List<byte[]> lines, Future<Optional<String>> tail)
            throws IOException, InterruptedException {
        var differences = new ArrayList<String>();
        result(tail).ifPresent(differences::add);
        long end = walnut.describe(settings.log).endOffset();
        if (end != lines.size()) {
            differences.add("the log ends at offset " + end + ", " + lines.size() + " records were appended");
        }
        for (NodeLayout node : cluster.nodes()) {
            compare(walnut, "node " + node.id(), ReadOptions.from(0).at(node.endpoint()), lines)
                    .ifPresent(differences::add);
        }
        return differences;
    }

    /** Tails the log until there is a record for each line. Returns the first difference, if any. */
    private Optional<String> compare(Walnut walnut, String what, ReadOptions options, List<byte[]> lines) {
        int expected = 0;
        try (LogReader reader = walnut.tail(settings.log, options)) {
            for (; expected < lines.size(); expected++) {
                StoredRecord record = reader.poll(DEADLINE);
                if (record == null) {
                    return Optional.of(what + ": no record " + expected + " within " + DEADLINE.toSeconds() + " s");
                }
                if (record.offset() != expected) {
                    return Optional.of(what + ": found offset " + record.offset() + ", expected " + expected);
                }
                if (!Arrays.equals(record.value(), lines.get(expected))) {
                    return Optional.of(what + ": record " + expected + " is not the line that was appended");
                }
            }
            return Optional.empty();
        } catch (WalnutException e) {
            return Optional.of(what + ": after " + expected + " records: " + e.getMessage());
        }
    }

    private String follower(Walnut walnut) {
        String leader = walnut.status().leaderId();
        return cluster.nodes().stream()
                .map(NodeLayout::id)
                .filter(id -> !id.equals(leader))
                .findFirst()
                .orElse(leader);
    }

    private ReadOptions node(String id) {
        return ReadOptions.from(0).at(cluster.node(id).endpoint());
    }

    /** Counts acknowledged lines, and detects when acknowledgements resume after a kill. Called by one thread at a time. */
    private static final class Acknowledgements implements Consumer<Appended> {
        /** Answers that a node sent before it was killed arrive within this time. */
        private static final long SILENCE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

        private final LongConsumer progress;
        private final AtomicLong lines = new AtomicLong();
        private final AtomicLong sent = new AtomicLong();
        private volatile long sentBeforeKill;
        private volatile long silentSince;
        private volatile @Nullable CompletableFuture<Long> next;

        Acknowledgements(LongConsumer progress) {
            this.progress = progress;
        }

        /**
         * Returns a future for the time of the next acknowledgement after a kill, in the time of {@link System#nanoTime}.
         * Answers that a node sent before it was killed do not count, so it must follow a silence, or include a line that was sent later.
         */
        CompletableFuture<Long> nextAfterKill() {
            CompletableFuture<Long> future = new CompletableFuture<>();
            silentSince = System.nanoTime();
            sentBeforeKill = sent.get();
            next = future;
            return future;
        }

        @Override
        public void accept(Appended batch) {
            CompletableFuture<Long> waiting = next;
            long now = System.nanoTime();
            long acknowledged = lines.addAndGet(batch.count());
            if (waiting != null && (now - silentSince >= SILENCE_NANOS || acknowledged > sentBeforeKill)) {
                waiting.complete(now);
            }
            silentSince = now;
            progress.accept(acknowledged);
        }
    }
}
