package io.walnut.spring;

import io.walnut.client.DeadLetter;
import io.walnut.client.LogAppend;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.Worker;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a method with {@link WalnutWorker}. Thread-safe. */
final class WorkerHandler implements Handler, Worker.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(WorkerHandler.class);

    private final HandlerMethod method;
    private final TracePropagation tracing;
    private final String topic;
    private final String group;
    private final Duration lease;
    private final Worker.Builder builder;

    /** The logs whose last attempt has failed. A worker tries again within a third of its lease, so an older entry is outdated. */
    private final Map<String, Failing> failing = new ConcurrentHashMap<>();

    private record Failing(long firstNanos, long lastNanos, String reason) {}

    WorkerHandler(
            Walnut walnut,
            WalnutWorker settings,
            Attributes attributes,
            HandlerMethod method,
            TracePropagation tracing) {
        this.method = method;
        this.tracing = tracing;
        this.topic = attributes.text(settings.log());
        this.group = attributes.text(settings.group());
        this.lease = attributes.time(settings.lease());
        this.builder = walnut.worker(group, topic).lease(lease).listener(this).onFailure(this::failed);
        if (!attributes.text(settings.deadLetterLog()).isEmpty()) {
            builder.deadLetters(
                    attributes.text(settings.deadLetterLog()), attributes.number("attempts", settings.attempts()));
        }
    }

    @Override
    public String name() {
        return method.name;
    }

    @Override
    public String log() {
        return topic;
    }

    @Override
    public String group() {
        return group;
    }

    @Override
    public void run() throws InterruptedException {
        Worker worker = method.takesList ? builder.start(this::process) : builder.startForEach(this::process);
        try {
            new CountDownLatch(1).await();
        } finally {
            worker.close();
        }
    }

    private List<LogAppend> process(String log, List<StoredRecord> records) throws Exception {
        return tracing.handle(
                topic,
                group,
                records.get(0),
                () -> method.invoke(
                        records.stream()
                                .<@Nullable Object>map(record -> method.argument(log, record))
                                .toList(),
                        null));
    }

    private List<LogAppend> process(String log, StoredRecord record) throws Exception {
        return tracing.handle(topic, group, record, () -> method.invoke(method.argument(log, record), null));
    }

    private void failed(String log, Exception failure) {
        LOG.warn("{}: log={}: failed; trying again", method.name, log, failure);
        long nowNanos = System.nanoTime();
        failing.compute(
                log,
                (name, before) -> new Failing(
                        before != null && isRecent(before) ? before.firstNanos : nowNanos,
                        nowNanos,
                        name + ": " + failure));
    }

    private boolean isRecent(Failing failure) {
        return System.nanoTime() - failure.lastNanos < lease.toNanos();
    }

    @Override
    public boolean keepsState() {
        return false;
    }

    @Override
    public void committed(String log, List<StoredRecord> records, List<LogAppend> results) {
        failing.remove(log);
    }

    @Override
    public void deadLettered(DeadLetter letter) {
        failing.remove(letter.log());
    }

    @Override
    public Optional<String> problem() {
        return failing.values().stream()
                .filter(failure -> isRecent(failure) && failure.lastNanos - failure.firstNanos > lease.toNanos() / 2)
                .map(Failing::reason)
                .findFirst();
    }
}
