package io.walnut.spring;

import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.QueueConsumer;
import io.walnut.client.QueueStatus;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a method with {@link WalnutQueue}, and starts its consumer again when that has stopped. Thread-safe. */
final class QueueHandler implements Handler {
    private static final Logger LOG = LoggerFactory.getLogger(QueueHandler.class);
    private static final Duration PAUSE = Duration.ofSeconds(1);

    private final HandlerMethod method;
    private final TracePropagation tracing;
    private final String topic;
    private final String group;
    private final JobQueue queue;
    private final QueueConsumer.Builder builder;
    private volatile @Nullable QueueConsumer consumer;
    private volatile String failure = "the consumer has not reached the cluster yet";

    /** A queue that an operator has deleted is not created again, because it would deliver all finished jobs once more. */
    private volatile boolean hasExisted;

    QueueHandler(
            Walnut walnut,
            WalnutQueue settings,
            Attributes attributes,
            HandlerMethod method,
            TracePropagation tracing) {
        this.method = method;
        this.tracing = tracing;
        this.topic = attributes.text(settings.log());
        this.group = attributes.text(settings.queue());
        this.queue = walnut.queue(topic, group);
        this.builder = queue.consumer(this::process)
                .concurrency(attributes.number("concurrency", settings.concurrency()))
                .timeLimit(attributes.time(settings.timeLimit()))
                .gracePeriod(attributes.time(settings.gracePeriod()));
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
        while (true) {
            try (QueueConsumer started = start()) {
                hasExisted = true;
                consumer = started;
                boolean unused = started.awaitStop(Duration.ofDays(36_500));
            } catch (RuntimeException e) {
                if (!Thread.currentThread().isInterrupted() && !failure.equals(e.toString())) {
                    LOG.warn("{}: cannot take jobs; trying again: {}", method.name, e.toString());
                }
                failure = e.toString();
            } finally {
                consumer = null;
            }
            Thread.sleep(PAUSE.toMillis());
        }
    }

    private QueueConsumer start() {
        try {
            return builder.start();
        } catch (WalnutException.QueueNotFound e) {
            if (hasExisted) {
                throw e;
            }
            QueueStatus unused = queue.create();
            return builder.start();
        }
    }

    private List<LogAppend> process(Job job) throws Exception {
        return tracing.handle(topic, group, job.record(), () -> method.invoke(argument(job), job));
    }

    private @Nullable Object argument(Job job) throws QueueConsumer.RejectedJobException {
        try {
            return method.argument(job.log(), job.record());
        } catch (RuntimeException e) {
            throw new QueueConsumer.RejectedJobException("cannot decode the value: " + e.getMessage());
        }
    }

    @Override
    public Optional<String> problem() {
        QueueConsumer running = consumer;
        if (running == null) {
            return Optional.of(failure);
        }
        return Optional.of(running.stuckHandlers())
                .filter(stuck -> stuck > 0)
                .map(stuck -> stuck + " calls ignore their interrupt");
    }
}
