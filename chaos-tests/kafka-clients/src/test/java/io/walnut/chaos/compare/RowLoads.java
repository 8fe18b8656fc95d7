package io.walnut.chaos.compare;

import io.walnut.chaos.compare.ClientDriver.BlockingWrite;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.Stream;
import org.HdrHistogram.Histogram;

/** The loads of the rows, which are the same for every system. A load keeps its clients from one round to the next. */
final class RowLoads {
    private static final int CLIENTS = 16;
    private static final int BACKLOG_RECORDS_PER_SECOND = 400_000;
    private static final int MAX_BACKLOG_RECORDS = 1_000_000;

    interface RoundLoad {
        /** Runs for about this long, and leaves nothing in flight. */
        RoundResult run(double seconds) throws Exception;
    }

    private interface CountedLoad {
        double run(long records) throws Exception;
    }

    private RowLoads() {}

    static RoundLoad open(ComparisonRow row, int rate, ClientDriver driver, SampleValues values, double roundSeconds)
            throws Exception {
        return switch (row) {
            case SATURATED_1K, SATURATED_100, LZ4, PARTITIONS, SMALL_BATCHES, MEMORY ->
                counted(driver::produce, 20_000, perSecond -> perSecond);
            case END_TO_END -> counted(driver::endToEnd, 200, millis -> 1000 / millis);
            case LATENCY, START_UP, FAILOVER -> latency(driver.singleAppends(), 50);
            case CLIENTS, CLIENTS_AFTER_BULK ->
                callRate(Stream.generate(driver::singleAppends).limit(CLIENTS).toList(), 1);
            case TRANSACTIONS -> callRate(List.of(driver.transactions()), ClientDriver.TRANSACTION_RECORDS);
            case QUEUE -> queue(driver);
            case FIXED_RATE, FOLLOWER_STALL, LEADER_STALL -> paced(driver, values, rate, Duration.ZERO);
            case HALF_LOAD ->
                beside(latency(driver.singleAppends(), 99), paced(driver, values, rate, Duration.ofMillis(5)));
            case READ -> {
                long records = Math.min(MAX_BACKLOG_RECORDS, (long) (roundSeconds * BACKLOG_RECORDS_PER_SECOND));
                driver.produce(records);
                yield _ -> RoundResult.of(driver.consume(records) * row.recordBytes() / 1e6, records);
            }
        };
    }

    /** Kafka's tools take a number of records instead of a time, so each round is sized by the rate of the previous one. */
    private static RoundLoad counted(CountedLoad load, double firstRate, DoubleUnaryOperator rateOfValue) {
        return new RoundLoad() {
            private double rate = firstRate;

            @Override
            public RoundResult run(double seconds) throws Exception {
                long records = Math.max(2, (long) (rate * seconds));
                double value = load.run(records);
                rate = Math.max(firstRate / 4, rateOfValue.applyAsDouble(value));
                return RoundResult.of(value, records);
            }
        };
    }

    /** Each round appends a backlog, and measures how fast the consumers finish it. */
    private static RoundLoad queue(ClientDriver driver) throws Exception {
        List<ClientDriver.JobTaker> takers = new ArrayList<>();
        while (takers.size() < ClientDriver.QUEUE_CONSUMERS) {
            takers.add(driver.jobTaker());
        }
        var backlog = new AtomicLong();
        return counted(
                records -> {
                    driver.produce(records);
                    backlog.addAndGet(records);
                    long start = System.nanoTime();
                    try (var threads = Executors.newCachedThreadPool()) {
                        for (var done : takers.stream()
                                .map(taker -> threads.submit(() -> drain(taker, backlog, start)))
                                .toList()) {
                            done.get();
                        }
                    }
                    return records * 1e9 / (System.nanoTime() - start);
                },
                20_000,
                perSecond -> perSecond);
    }

    private static boolean drain(ClientDriver.JobTaker taker, AtomicLong backlog, long startNanos) throws Exception {
        while (backlog.addAndGet(-taker.take()) > 0) {
            if (System.nanoTime() - startNanos > TimeUnit.MINUTES.toNanos(2)) {
                throw new IOException(backlog + " jobs are left after two minutes");
            }
        }
        taker.flush();
        return true;
    }

    private static RoundLoad latency(BlockingWrite write, int percentile) {
        return seconds -> {
            Histogram latencies = repeat(write, seconds);
            return RoundResult.of(latencies.getValueAtPercentile(percentile) / 1e6, latencies.getTotalCount());
        };
    }

    private static RoundLoad callRate(List<BlockingWrite> clients, int recordsPerCall) {
        return seconds -> {
            try (var threads = Executors.newCachedThreadPool()) {
                long start = System.nanoTime();
                long calls = 0;
                for (var client : clients.stream()
                        .map(write -> threads.submit(() -> repeat(write, seconds)))
                        .toList()) {
                    calls += client.get().getTotalCount();
                }
                return RoundResult.of(calls * 1e9 / (System.nanoTime() - start), calls * recordsPerCall);
            }
        };
    }

    private static Histogram repeat(BlockingWrite write, double seconds) throws Exception {
        var latencies = new Histogram(3);
        long end = System.nanoTime() + (long) (seconds * 1e9);
        do {
            long start = System.nanoTime();
            write.run();
            latencies.recordValue(System.nanoTime() - start);
        } while (System.nanoTime() - end < 0);
        return latencies;
    }

    private static RoundLoad paced(ClientDriver driver, SampleValues values, int rate, Duration linger) {
        var current = new AtomicReference<RateSchedule>();
        var counted = new Semaphore(0);
        var writer = driver.pipeline(linger, records -> {
            Objects.requireNonNull(current.get()).acknowledged(records, System.nanoTime());
            counted.release(records);
        });
        return seconds -> {
            var schedule = new RateSchedule(System.nanoTime(), rate);
            current.set(schedule);
            int records = (int) Math.ceil(rate * seconds);
            for (int i = 0; i < records; i++) {
                long due = schedule.dueNanos(i);
                while (due - System.nanoTime() > 0) {
                    LockSupport.parkNanos(due - System.nanoTime());
                }
                writer.send(values.get(i));
            }
            writer.flush();
            if (!counted.tryAcquire(records, 1, TimeUnit.MINUTES)) {
                throw new IOException(counted.availablePermits() + " records were acknowledged; expected " + records);
            }
            return schedule.result();
        };
    }

    private static RoundLoad beside(RoundLoad measured, RoundLoad background) {
        return seconds -> {
            try (var thread = Executors.newSingleThreadExecutor()) {
                var running = thread.submit(() -> background.run(seconds));
                RoundResult result = measured.run(seconds);
                RoundResult load = running.get();
                return new RoundResult(result.value(), result.records() + load.records(), 0, load.overloaded());
            }
        };
    }
}
