package io.walnut.spring;

import io.walnut.client.Walnut;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.annotation.AnnotatedElementUtils;

/** Runs each annotated method in a thread of its own. They start last, and stop first. Thread-safe. */
final class Handlers implements SmartLifecycle {
    private static final Logger LOG = LoggerFactory.getLogger(Handlers.class);
    private static final Duration PAUSE = Duration.ofSeconds(1);

    private final boolean enabled;
    private final HandlerBeans beans;
    private final ObjectProvider<Walnut> walnut;
    private final Setups setups;
    private final Attributes attributes;
    private final Values values;
    private final TracePropagation tracing;
    private final List<Entry> entries = new CopyOnWriteArrayList<>();

    /** Why a method does not run, if that could not be decided at the start. */
    private final Map<String, String> refused = new ConcurrentHashMap<>();

    private volatile @Nullable Map<Entry, Thread> threads;

    /** A context can be stopped and started again. */
    private boolean hasSearched;

    /** @param overlaps those with earlier entries, which must be ruled out before this handler runs */
    private record Entry(BeanMethod method, Handler handler, List<Overlap> overlaps) {}

    Handlers(
            boolean enabled,
            HandlerBeans beans,
            ObjectProvider<Walnut> walnut,
            Setups setups,
            Attributes attributes,
            Values values,
            TracePropagation tracing) {
        this.enabled = enabled;
        this.beans = beans;
        this.walnut = walnut;
        this.setups = setups;
        this.attributes = attributes;
        this.values = values;
        this.tracing = tracing;
    }

    @Override
    public synchronized void start() {
        if (enabled && !hasSearched) {
            // The bean is not ready before its creator has gone on.
            beans.findAll(bean -> new Thread(() -> startLate(bean), "walnut-lazy-bean").start())
                    .forEach(this::add);
            hasSearched = true;
            // Stops at the first that the cluster does not answer. The threads of the handlers then ask again.
            boolean unused =
                    entries.stream().flatMap(entry -> entry.overlaps.stream()).allMatch(Overlap::ruleOutAtStart);
        }
        threads = new HashMap<>();
        startMissing();
    }

    private void startLate(String bean) {
        try {
            // Without the lock, because the bean's creator may be waiting for it.
            beans.find(bean).forEach(this::add);
        } catch (RuntimeException e) {
            refuse(bean, e);
        }
        startMissing();
    }

    private void refuse(String name, RuntimeException reason) {
        LOG.error("{}: cannot run", name, reason);
        refused.put(name, String.valueOf(reason.getMessage()));
    }

    private synchronized void startMissing() {
        Map<Entry, Thread> running = threads;
        for (Entry entry : entries) {
            if (running != null && !running.containsKey(entry)) {
                var thread = new Thread(() -> run(entry), "walnut-" + entry.handler.name());
                thread.setDaemon(false); // keeps the application alive if it has no web server
                running.put(entry, thread);
                thread.start();
            }
        }
    }

    private void run(Entry entry) {
        String name = entry.handler.name();
        try {
            setups.await();
            for (Overlap overlap : entry.overlaps) {
                while (!overlap.ruleOut()) {
                    refused.put(
                            name,
                            "cannot tell yet whether '" + overlap.part() + "' is a partition of '" + overlap.whole()
                                    + "'");
                    Thread.sleep(PAUSE.toMillis());
                }
                refused.remove(name);
            }
            entry.handler.run();
        } catch (IllegalStateException e) {
            refuse(name, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private synchronized void add(BeanMethod method) {
        if (entries.stream().anyMatch(other -> other.method.isSameAs(method))) {
            return;
        }
        Handler added = handler(method);
        List<Overlap> overlaps = entries.stream()
                .flatMap(other ->
                        Overlap.between(walnut.getObject(), other.method + " and " + method, other.handler, added)
                                .stream())
                .toList();
        entries.add(new Entry(method, added, overlaps));
    }

    private Handler handler(BeanMethod source) {
        WalnutWorker worker = AnnotatedElementUtils.findMergedAnnotation(source.declared, WalnutWorker.class);
        WalnutQueue queue = AnnotatedElementUtils.findMergedAnnotation(source.declared, WalnutQueue.class);
        var method = new HandlerMethod(source, queue != null, values);
        if ((beans.runsAsync() && source.hasAsyncAnnotation()) || source.hasAsyncAdvice()) {
            throw new IllegalStateException(
                    method.name + " is @Async, so its records would count as done before it has run;"
                            + " remove that annotation. A queue runs several calls at once with the attribute concurrency");
        }
        if (worker != null && queue != null) {
            throw new IllegalStateException(
                    method.name + " has both @WalnutWorker and @WalnutQueue; give each a method of its own");
        }
        Walnut client = walnut.getObject();
        try {
            return queue != null
                    ? new QueueHandler(client, queue, attributes, method, tracing)
                    : new WorkerHandler(client, Objects.requireNonNull(worker), attributes, method, tracing);
        } catch (RuntimeException e) {
            throw new IllegalStateException("the annotation of " + method.name + " is wrong: " + e.getMessage(), e);
        }
    }

    /** Returns the reason why the setup or each failing handler does not work, keyed by "setup" or the handler's name. */
    Map<String, String> problems() {
        Map<String, String> problems = new TreeMap<>(refused);
        setups.problem()
                .ifPresentOrElse(
                        reason -> problems.put("setup", reason),
                        () -> entries.stream()
                                .map(Entry::handler)
                                .forEach(handler ->
                                        handler.problem().ifPresent(reason -> problems.put(handler.name(), reason))));
        return problems;
    }

    /** Stops all handlers in parallel, so that their grace periods do not add up. */
    @Override
    public synchronized void stop() {
        Collection<Thread> running =
                Objects.requireNonNullElse(threads, Map.<Entry, Thread>of()).values();
        threads = null;
        running.forEach(Thread::interrupt);
        try {
            for (Thread thread : running) {
                thread.join();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public boolean isRunning() {
        return threads != null;
    }
}
