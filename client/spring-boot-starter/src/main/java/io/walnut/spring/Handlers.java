package io.walnut.spring;

import io.walnut.client.Walnut;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.annotation.AnnotatedElementUtils;

/** Runs each annotated method in a thread of its own. They start last, and stop first. Thread-safe. */
final class Handlers implements SmartLifecycle {
    private static final Logger LOG = LoggerFactory.getLogger(Handlers.class);

    private final boolean enabled;
    private final HandlerBeans beans;
    private final ObjectProvider<Walnut> walnut;
    private final Setups setups;
    private final Attributes attributes;
    private final Values values;
    private final TracePropagation tracing;
    private final Map<Annotated, Handler> handlers = new ConcurrentHashMap<>();

    /** Why a method of a bean that was created after the start cannot run. */
    private final Map<String, String> refused = new ConcurrentHashMap<>();

    private volatile @Nullable Map<Annotated, Thread> threads;

    private record Annotated(String bean, Method method) {}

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
        if (enabled) {
            // The bean is not ready before its creator has gone on.
            beans.onCreated(bean -> new Thread(() -> startLate(bean), "walnut-lazy-bean").start());
            beans.known().forEach((bean, methods) -> methods.forEach(method -> add(bean, method)));
        }
        threads = new HashMap<>();
        startMissing();
    }

    private void startLate(String bean) {
        for (Method method : beans.known().getOrDefault(bean, Set.of())) {
            try {
                // Without the lock, because the bean's creator may be waiting for it.
                Object unused = beans.get(bean, method);
                add(bean, method);
            } catch (RuntimeException e) {
                LOG.error("cannot run a method of the bean '{}'", bean, e);
                refused.put(bean + "." + method.getName(), String.valueOf(e.getMessage()));
            }
        }
        startMissing();
    }

    private synchronized void startMissing() {
        Map<Annotated, Thread> running = threads;
        handlers.forEach((annotated, handler) -> {
            if (running != null && !running.containsKey(annotated)) {
                var thread = new Thread(() -> run(handler), "walnut-" + handler.name());
                thread.setDaemon(false); // keeps the application alive if it has no web server
                running.put(annotated, thread);
                thread.start();
            }
        });
    }

    private void run(Handler handler) {
        try {
            setups.await();
            handler.run();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private synchronized void add(String bean, Method method) {
        if (handlers.containsKey(new Annotated(bean, method))) {
            return;
        }
        Handler added = handler(beans.get(bean, method), method);
        handlers.forEach((annotated, other) -> {
            // Two beans of one class are like two instances of the application.
            boolean isTwin = annotated.method.equals(method) && other.name().equals(added.name());
            if (!isTwin && other.group().equals(added.group()) && other.log().equals(added.log())) {
                throw new IllegalStateException(
                        other.name() + " and " + added.name() + " both read '" + added.log() + "' as '" + added.group()
                                + "', so each record would reach only one of them; give each a group or queue of its own");
            }
        });
        handlers.put(new Annotated(bean, method), added);
    }

    private Handler handler(Object bean, Method declared) {
        WalnutWorker worker = AnnotatedElementUtils.findMergedAnnotation(declared, WalnutWorker.class);
        WalnutQueue queue = AnnotatedElementUtils.findMergedAnnotation(declared, WalnutQueue.class);
        var method = new HandlerMethod(bean, declared, queue != null, values);
        if ((beans.runsAsync() && method.isAsync) || method.hasAsyncAdvice()) {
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
                        () -> handlers.values()
                                .forEach(handler ->
                                        handler.problem().ifPresent(reason -> problems.put(handler.name(), reason))));
        return problems;
    }

    /** Stops all handlers in parallel, so that their grace periods do not add up. */
    @Override
    public synchronized void stop() {
        Collection<Thread> running =
                Objects.requireNonNullElse(threads, Map.<Annotated, Thread>of()).values();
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
