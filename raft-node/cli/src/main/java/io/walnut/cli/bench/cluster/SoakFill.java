package io.walnut.cli.bench.cluster;

import io.walnut.client.AppenderOptions;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.IntFunction;
import java.util.function.Supplier;

/**
 * Fills the logs of {@code bench soak} with plain appends of one record, each of which is a batch. A client has only 32 appends in
 * flight for a log, so there are several clients. They last for the whole run, because a log remembers each client as a producer.
 * One thread calls the methods.
 */
final class SoakFill implements AutoCloseable {
    static final int CLIENTS = 16;

    /** A client moves on to its next log after this many appends, so that it need not open a stream for each one. */
    private static final int APPENDS_PER_TURN = AppenderOptions.MAX_BATCHES_IN_FLIGHT;

    private static final int IN_FLIGHT = 4 * APPENDS_PER_TURN;

    private final int logs;
    private final IntFunction<String> logName;
    private final Record record;
    private final List<Writer> writers = new ArrayList<>();
    private final LongAdder acknowledged = new LongAdder();

    SoakFill(Supplier<Walnut.Builder> client, int logs, IntFunction<String> logName, int recordBytes) {
        this.logs = logs;
        this.logName = logName;
        byte[] value = new byte[recordBytes];
        new Random(1).nextBytes(value);
        this.record = Record.of(value);
        for (int i = 0; i < CLIENTS; i++) {
            writers.add(new Writer(client.get().build(), i));
        }
    }

    /** Returns the number of records that have been acknowledged so far. */
    long records() {
        return acknowledged.sum();
    }

    /** Starts to append. The future completes when all records are acknowledged, or fails with the first append that does. */
    CompletableFuture<Void> append(long records) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        List<Thread> threads = new ArrayList<>();
        for (Writer writer : writers) {
            long share = records / CLIENTS + (writer.number < records % CLIENTS ? 1 : 0);
            threads.add(Thread.ofPlatform()
                    .daemon()
                    .name("bench-fill-" + writer.number)
                    .start(() -> writer.append(share, done)));
        }
        Thread.startVirtualThread(() -> {
            try {
                for (Thread thread : threads) {
                    thread.join();
                }
                done.complete(null);
            } catch (InterruptedException e) {
                done.completeExceptionally(e);
            }
        });
        return done;
    }

    /** Writes to every 16th log. If there are fewer logs than clients, several clients share one. */
    private final class Writer {
        private final Walnut walnut;
        private final int number;
        private final Semaphore free = new Semaphore(IN_FLIGHT);
        private int log;

        Writer(Walnut walnut, int number) {
            this.walnut = walnut;
            this.number = number;
            this.log = number % logs;
        }

        void append(long records, CompletableFuture<Void> done) {
            try {
                for (long left = records; left > 0 && !done.isDone(); left -= APPENDS_PER_TURN) {
                    takeTurn((int) Math.min(left, APPENDS_PER_TURN), done);
                }
                free.acquire(IN_FLIGHT); // each append ends by the deadline of the client
                free.release(IN_FLIGHT);
            } catch (InterruptedException | RuntimeException | OutOfMemoryError e) {
                done.completeExceptionally(e);
            }
        }

        private void takeTurn(int records, CompletableFuture<Void> done) throws InterruptedException {
            String name = logName.apply(log);
            log = log + CLIENTS < logs ? log + CLIENTS : number % logs;
            free.acquire(records);
            for (int i = 0; i < records; i++) {
                var _ = walnut.appendAsync(name, record).whenComplete((_, failure) -> {
                    if (failure == null) {
                        acknowledged.increment();
                    } else {
                        done.completeExceptionally(failure);
                    }
                    free.release();
                });
            }
        }
    }

    @Override
    public void close() {
        writers.forEach(writer -> writer.walnut.close());
    }
}
