package io.walnut.chaos.compare;

import com.google.common.io.Closer;
import io.walnut.client.Appender;
import io.walnut.client.AppenderOptions;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import java.util.stream.LongStream;

/** Drives Walnut with its own client. It writes to the logs that are the partitions of the topic. */
final class NativeDriver implements ClientDriver {
    /** Kafka's producer, too, moves on to another partition after 16 KiB. */
    private static final int RECORDS_PER_PARTITION = 16;
    /** With 64 partitions, a call has the 1 MiB that a request of Kafka's producer has. */
    private static final int RECORDS_PER_CALL = 64 * RECORDS_PER_PARTITION;

    private static final int CALLS_IN_FLIGHT = 5;

    private final String endpoints;
    private final String topic;
    private final String log;
    private final int partitions;
    private final int batchRecords;
    private final SampleValues values;
    private final Closer clients = Closer.create();
    private final Walnut shared;

    NativeDriver(String endpoints, String topic, ComparisonRow row, SampleValues values) {
        this.endpoints = endpoints;
        this.topic = topic;
        this.log = topic + "/0";
        this.partitions = row.partitions();
        this.batchRecords = row == ComparisonRow.SMALL_BATCHES ? 1 : RECORDS_PER_PARTITION;
        this.values = values;
        this.shared = connect();
    }

    @Override
    public double produce(long records) {
        long start = System.nanoTime();
        if (partitions > 1) {
            appendToAllPartitions(records);
        } else {
            try (Appender appender = shared.appender(log)) {
                for (long i = 0; i < records; i++) {
                    appender.add(values.get(i));
                }
                appender.flush();
            }
        }
        return records * 1e9 / (System.nanoTime() - start);
    }

    private void appendToAllPartitions(long records) {
        int callRecords = Math.min(RECORDS_PER_CALL, partitions * batchRecords);
        var inFlight = new ArrayDeque<CompletableFuture<?>>();
        for (long first = 0; first < records; first += callRecords) {
            List<LogAppend> batches = new ArrayList<>();
            for (long i = first; i < Math.min(records, first + callRecords); i += batchRecords) {
                batches.add(
                        batch(topic + "/" + (i / batchRecords % partitions), i, Math.min(records, i + batchRecords)));
            }
            if (inFlight.size() == CALLS_IN_FLIGHT) {
                inFlight.remove().join();
            }
            inFlight.add(shared.appendAllAsync(batches));
        }
        inFlight.forEach(CompletableFuture::join);
    }

    private LogAppend batch(String name, long from, long to) {
        return LogAppend.to(
                name,
                LongStream.range(from, to)
                        .mapToObj(i -> Record.of(values.get(i)))
                        .toArray(Record[]::new));
    }

    @Override
    public double consume(long records) throws IOException {
        long start = System.nanoTime();
        long bytes = 0;
        try (LogReader reader = shared.read(log, 0)) {
            for (var record : reader) {
                bytes += record.value().length;
            }
        }
        long expected = records * values.get(0).length;
        if (bytes != expected) {
            throw new IOException("read " + bytes + " bytes; expected " + expected);
        }
        return records * 1e9 / (System.nanoTime() - start);
    }

    @Override
    public double endToEnd(long records) throws Exception {
        try (LogReader reader = shared.tail(log, shared.describe(log).endOffset());
                Appender appender = shared.appender(log)) {
            long start = 0;
            for (long i = 0; i < records; i++) {
                appender.append(Record.of(values.get(i))).get();
                var received = reader.poll(Duration.ofMinutes(1));
                if (received == null || !Arrays.equals(received.value(), values.get(i))) {
                    throw new IOException("the reader has not received record " + i + " of this round");
                }
                if (i == 0) {
                    start = System.nanoTime();
                }
            }
            return (System.nanoTime() - start) / 1e6 / (records - 1);
        }
    }

    @Override
    public BlockingWrite singleAppends() {
        Appender appender = connect().appender(log);
        clients.register(appender::close);
        return () -> appender.append(Record.of(values.get(0))).get();
    }

    @Override
    public BlockingWrite transactions() {
        return () -> shared.appendAll(List.of(batch(log, 0, TRANSACTION_RECORDS)));
    }

    @Override
    public PipelinedWriter pipeline(Duration linger, IntConsumer acknowledged) {
        Appender appender = connect()
                .appender(
                        log,
                        AppenderOptions.defaults().withLinger(linger),
                        batch -> acknowledged.accept((int) batch.count()));
        clients.register(appender::close);
        return new PipelinedWriter() {
            @Override
            public void send(byte[] value) {
                appender.add(value);
            }

            @Override
            public void flush() {
                appender.flush();
            }
        };
    }

    @Override
    public JobTaker jobTaker() {
        JobQueue queue = connect().queue(topic, topic);
        queue.create();
        return () -> {
            List<String> receipts = queue.take(500, Duration.ofMillis(10)).stream()
                    .map(Job::receipt)
                    .toList();
            if (!receipts.isEmpty()) {
                queue.ack(receipts, List.of());
            }
            return receipts.size();
        };
    }

    private Walnut connect() {
        Walnut walnut = Walnut.connect(endpoints);
        clients.register(walnut::close);
        return walnut;
    }

    @Override
    public void close() throws IOException {
        clients.close();
    }
}
