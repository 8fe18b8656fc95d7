package io.walnut.client;

import io.grpc.ClientInterceptor;
import io.grpc.ManagedChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A client of one Walnut cluster.
 *
 * <pre>{@code
 * try (Walnut walnut = Walnut.connect("host1:7420,host2:7420,host3:7420")) {
 *     walnut.createLogIfAbsent("orders");
 *     Appended appended = walnut.append("orders", Record.of("hello".getBytes(UTF_8)));
 *     try (LogReader reader = walnut.read("orders", 0)) {
 *         for (StoredRecord record : reader) {
 *             System.out.println(record.offset() + " " + new String(record.value(), UTF_8));
 *         }
 *     }
 * }
 * }</pre>
 *
 * <p>A client is thread-safe, and one is enough for a program. It connects in the background, learns the addresses of the other
 * nodes from those it was given, and finds the leader by itself. Blocking methods may be called from virtual threads.
 *
 * <p><b>Failures.</b> A call retries what is safe to retry, with growing pauses, until its deadline ({@link Builder#deadline}).
 * If it fails for good, it throws a {@link WalnutException}. {@link WalnutException#mayHaveBeenApplied} says whether the call may
 * still have taken effect, and {@link WalnutException#retryable} whether the same call may succeed later.
 *
 * <p><b>Interruption.</b> A method that waits throws {@link WalnutException.Interrupted} if its thread is interrupted before or
 * during the wait, and leaves the interrupt flag set. This exception is not retryable, so that a loop which continues after
 * retryable failures ends.
 *
 * <p><b>Asynchronous variants.</b> A method whose name ends in {@code Async} does the same as the one without the suffix. Its
 * future fails with the exception that the other method throws, but never with {@code Interrupted}. Apart from {@code appendAsync},
 * which needs no thread, 64 such calls run at a time, in any order. Others wait for their turn for up to one more deadline.
 *
 * <p><b>Closing.</b> After {@link #close}, every other method throws {@link IllegalStateException}.
 */
public final class Walnut extends AppendedLogs implements AutoCloseable {
    private static final Duration DEFAULT_DEADLINE = Duration.ofSeconds(30);
    private static final Duration LONGEST_DEADLINE = Duration.ofDays(36_500);
    private static final long TICK_MS = 20;

    private final Runnable onClose;

    private Walnut(ClusterAccess cluster, Runnable onClose) {
        super(cluster);
        this.onClose = onClose;
        ScheduledFuture<?> unused =
                timer.scheduleWithFixedDelay(pipelines::tick, TICK_MS, TICK_MS, TimeUnit.MILLISECONDS);
        timer.execute(new MemberDiscovery(cluster.transport(), cluster.router())::start);
    }

    /**
     * Creates a client with default settings. Returns at once; the client connects in the background.
     *
     * @param endpoints addresses of one or more nodes of the cluster, as in {@link Builder#endpoints}
     * @throws IllegalArgumentException if an address is malformed
     */
    public static Walnut connect(String endpoints) {
        return builder().endpoints(endpoints).build();
    }

    /** Returns a builder of a client with settings of its own. */
    public static Builder builder() {
        return new Builder();
    }

    /** Builds a {@link Walnut} client. Not thread-safe. */
    public static final class Builder {
        private List<String> endpoints = List.of("127.0.0.1:" + Endpoints.DEFAULT_PORT);
        private Duration deadline = DEFAULT_DEADLINE;
        private @Nullable Tls tls;
        private @Nullable Supplier<AccessToken> token;
        private @Nullable AppendTracer tracer;
        private boolean spreadReads = true;
        private ClientClock clock = ClientClock.SYSTEM;
        private Supplier<Transport> transport =
                () -> Transport.overTcp(new Dialer(tls, token == null ? null : token.get()));
        private final List<ClientInterceptor> interceptors = new ArrayList<>();

        private Builder() {}

        /**
         * Sets the nodes to connect to first; the client learns the addresses of the others from them. The default is
         * {@code 127.0.0.1:7420}.
         *
         * @param hostsAndPorts addresses like {@code host1:7420,host2:7420}. The port may be omitted if it is 7420. An IPv6
         *     address with a port is written in brackets: {@code [::1]:7420}
         * @throws IllegalArgumentException if an address is malformed
         */
        public Builder endpoints(String hostsAndPorts) {
            endpoints = Endpoints.parse(hostsAndPorts);
            return this;
        }

        /**
         * Sets how long a call may take in all, including the search for the leader, retries, and waiting. The default is 30 s.
         *
         * @param overall the time limit; a limit of more than a century is shortened to a century
         * @throws IllegalArgumentException if the time limit is not positive
         */
        public Builder deadline(Duration overall) {
            if (overall.isNegative() || overall.isZero()) {
                throw new IllegalArgumentException("the deadline is " + overall + "; expected more than 0");
            }
            deadline = overall.compareTo(LONGEST_DEADLINE) > 0 ? LONGEST_DEADLINE : overall;
            return this;
        }

        /** Turns on TLS. Without it, connections are plaintext. A node in this process needs and uses no credentials. */
        public Builder tls(Tls settings) {
            tls = Objects.requireNonNull(settings, "settings");
            return this;
        }

        /**
         * Sends an access token with each call, which then counts instead of a certificate. Needs {@link #tls}.
         *
         * @param source called for every attempt, from several threads of the client, so it should cache the token. If it throws, the
         *     call is retried until its deadline
         */
        public Builder accessToken(Supplier<String> source) {
            Objects.requireNonNull(source, "source");
            token = () -> new AccessToken(source, () -> {});
            return this;
        }

        /** Like {@link #accessToken}, with the token in a file. A changed file is used within a second. */
        public Builder accessTokenFile(Path file) {
            Objects.requireNonNull(file, "file");
            token = () -> AccessToken.in(file);
            return this;
        }

        /** Adds a gRPC interceptor, as for tracing. It sees every attempt, after those added before it. */
        public Builder interceptor(ClientInterceptor interceptor) {
            interceptors.add(Objects.requireNonNull(interceptor, "interceptor"));
            return this;
        }

        /** Traces appends, which an interceptor cannot do because they share long-lived calls. See {@link OpenTelemetryTracer}. */
        public Builder tracer(AppendTracer appends) {
            tracer = Objects.requireNonNull(appends, "appends");
            return this;
        }

        /**
         * Sets the name under which quotas count this client. By default, each connection counts by itself.
         *
         * @throws IllegalArgumentException unless it is 1 to 64 letters, digits, {@code '.'}, {@code '_'} and {@code '-'}
         */
        public Builder clientId(String id) {
            return interceptor(Transport.identifyingAs(id));
        }

        /**
         * Sets whether reads and tails are spread over the members that are up and have caught up, which is the default. Otherwise they
         * go to the same node as all other calls. That can be better if some members are far away.
         */
        public Builder spreadReads(boolean spread) {
            spreadReads = spread;
            return this;
        }

        Builder clock(ClientClock source) {
            clock = source;
            return this;
        }

        Builder channels(Function<String, ManagedChannel> open) {
            transport = () -> new Transport(open);
            return this;
        }

        /**
         * Creates the client. Returns at once; the client connects in the background.
         *
         * @throws java.io.UncheckedIOException if a file with a certificate, key or token cannot be used
         * @throws IllegalStateException if there is an access token but no TLS
         */
        public Walnut build() {
            return build(transport.get(), () -> {});
        }

        private Walnut build(Transport over, Runnable onClose) {
            return new Walnut(
                    new ClusterAccess(
                            over.through(interceptors).withClock(clock),
                            new Router(endpoints),
                            deadline,
                            spreadReads,
                            tracer),
                    onClose);
        }

        /** Creates a client of a node in this process, as {@code EmbeddedWalnut} does. Each {@link Walnut#close} runs {@code onClose}. */
        public Walnut buildOver(Supplier<ManagedChannel> channel, Runnable onClose) {
            return build(new Transport(endpoint -> channel.get()), onClose);
        }
    }

    /** Returns the log of that name, without checking that it exists. */
    public Log log(String name) {
        return new NamedLog(this, LogNames.check(name));
    }

    /**
     * Returns a builder of a {@link Worker} that shares logs with the other workers of a group.
     *
     * @param group name of the group, and of its cursor in each log
     * @param logs the same for all workers of the group
     */
    public Worker.Builder worker(String group, Collection<String> logs) {
        cluster.transport().checkOpen();
        return new Worker.Builder(this, group, logs);
    }

    /** Returns the calls for operators. */
    public Admin admin() {
        cluster.transport().checkOpen();
        return new Admin(cluster);
    }

    /** Returns the number of nodes that this client knows, given or learnt. */
    int knownNodes() {
        return cluster.router().size();
    }

    /**
     * Closes all connections, without waiting for calls in flight. Close every {@link Appender} first; otherwise its last records
     * may be lost.
     *
     * <p>Appends in flight fail: with {@link WalnutException.OutcomeUnknown} if they were sent, with {@link
     * WalnutException.Unavailable} if not. All later calls throw {@link IllegalStateException}, as does a {@link LogReader} that
     * has not reached its end.
     */
    @Override
    public void close() {
        cluster.transport().refuse();
        try {
            // These cancel calls, which runs the program's interceptors. They may throw.
            pipelines.close();
            closeReaders();
            timer.shutdownNow();
            // Again, for an append that began before refuse() and whose retry the timer has just dropped.
            pipelines.close();
        } finally {
            timer.shutdownNow();
            async.close();
            cluster.transport().close();
            onClose.run();
        }
    }
}
