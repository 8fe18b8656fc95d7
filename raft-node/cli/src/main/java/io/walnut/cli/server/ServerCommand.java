package io.walnut.cli.server;

import ch.qos.logback.classic.Level;
import io.walnut.cli.logging.LastLine;
import io.walnut.node.Node;
import io.walnut.node.StartException;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.ConfigPrinter;
import io.walnut.node.config.EffectiveConfig;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.security.AccessFile;
import io.walnut.node.support.NodeReport;
import io.walnut.text.Secrets;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.bridge.SLF4JBridgeHandler;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code walnut server}: runs a node until it is stopped. */
@Command(
        name = "server",
        mixinStandardHelpOptions = true,
        description = "Run a node of a cluster until it is stopped (SIGTERM, Ctrl-C).",
        footer = {
            "",
            "--set takes precedence over the environment (WALNUT_WAL_SEGMENT_SIZE for wal.segment-size), which takes",
            "precedence over the file. --print-config shows all values and where they come from.",
            "",
            "Exit codes: 0 the node was stopped; 2 the configuration is wrong; 3 the node cannot start (port, data",
            "directory, log); 4 the node failed while it was running; 143 SIGTERM ended a long start."
        })
public final class ServerCommand implements Callable<Integer> {
    static final int EXIT_CONFIG = 2;
    static final int EXIT_START = 3;
    static final int EXIT_FAILED = 4;

    /** The process ends this long after {@code node.stop-delay}, even if the node has not stopped. Kubernetes and systemd wait for at least 10 s. */
    private static final Duration STOP_LIMIT = Duration.ofMillis(9_500);

    /**
     * How long a request to stop waits for the start to end, before {@link #STOP_LIMIT} begins to count. A longer recovery is abandoned,
     * which is as safe as a crash.
     */
    private static final Duration START_WAIT = Duration.ofSeconds(5);

    private static final Logger LOG = LoggerFactory.getLogger(ServerCommand.class);

    @Option(names = "--config", paramLabel = "FILE", description = "Configuration file (YAML).")
    @Nullable
    Path file;

    @Option(
            names = "--set",
            paramLabel = "KEY=VALUE",
            description = "Set one key of the configuration. Can be repeated.")
    Map<String, String> flags = new LinkedHashMap<>();

    @Option(names = "--print-config", description = "Print the effective configuration and exit.")
    boolean print;

    @Spec
    CommandSpec spec;

    /** Returns the exit code, unless the node starts. */
    @Override
    public Integer call() throws InterruptedException {
        PrintWriter out = spec.commandLine().getOut();
        PrintWriter err = spec.commandLine().getErr();
        Map<String, String> environment = System.getenv();
        try {
            if (print) {
                out.print(ConfigPrinter.print(file, environment, flags));
                out.flush();
                return 0;
            }
            redirectJdkLogging();
            EffectiveConfig effective = EffectiveConfig.load(file, environment, flags);
            NodeReport.startedWith(effective);
            NodeConfig config = effective.config();
            if (config.security().accessFile().isPresent()) {
                var _ = AccessFile.check(config, Instant.now());
            }
            run(config);
            return 0;
        } catch (ConfigException e) {
            err.println("walnut: " + Secrets.hide(String.valueOf(e.getMessage()))); // it may quote a value
            return EXIT_CONFIG;
        } catch (StartException e) {
            LOG.debug("cannot start", e);
            err.println("walnut: " + e.getMessage());
            return EXIT_START;
        }
    }

    /** gRPC logs through {@code java.util.logging}, which would print to standard error on its own. */
    private static void redirectJdkLogging() {
        SLF4JBridgeHandler.removeHandlersForRootLogger();
        SLF4JBridgeHandler.install();
    }

    private static void run(NodeConfig config) throws StartException, InterruptedException {
        // A node serves clients, and may lead, before its start has ended, so the hook comes first.
        var started = new CompletableFuture<Node>();
        Runtime.getRuntime()
                .addShutdownHook(Thread.ofPlatform()
                        .name("stop")
                        .unstarted(() -> stopOnceStarted(started, STOP_LIMIT.plus(config.stopDelay()))));
        try {
            started.complete(Node.start(config, ServerCommand::fail));
        } finally {
            started.cancel(false);
        }
        CacheCreation.reportIfIgnored();
        CacheCreation.startIfMissing(config.dataDir(), config.security().tls().isPresent());
        // Waits for ever. The shutdown hook ends the process.
        new CountDownLatch(1).await();
    }

    private static void stopOnceStarted(Future<Node> started, Duration limit) {
        try {
            stop(started.get(START_WAIT.toMillis(), TimeUnit.MILLISECONDS), limit);
        } catch (CancellationException e) {
            LOG.debug("the start has failed, and its exit code stands");
        } catch (TimeoutException | ExecutionException | InterruptedException e) {
            LOG.warn("the node is still starting; ending the process");
        }
    }

    private static void stop(Node node, Duration limit) {
        Thread.ofPlatform().daemon().name("stop-limit").start(() -> {
            try {
                Thread.sleep(limit);
            } catch (InterruptedException e) {
                return;
            }
            LOG.error("the node did not stop within {}; ending the process", limit);
            Runtime.getRuntime().halt(EXIT_FAILED);
        });
        silenceRatis();
        try {
            node.stop();
        } catch (InterruptedException e) {
            LOG.warn("interrupted while stopping");
        }
        // Exits with 0, and not with the JVM's 143 for a SIGTERM, because the stop was requested and succeeded.
        Runtime.getRuntime().halt(0);
    }

    /**
     * Turns off Ratis's log, unless its level was set to more than errors. While Ratis closes, it refuses messages of the other
     * members and logs each refusal as an error with a stack trace.
     */
    private static void silenceRatis() {
        if (LoggerFactory.getLogger("org.apache.ratis") instanceof ch.qos.logback.classic.Logger ratis
                && !ratis.isWarnEnabled()) {
            ratis.setLevel(Level.OFF);
        }
    }

    /**
     * Ends the process at once, without closing anything. A log that cannot be written must not be touched again, and everything
     * acknowledged is durable.
     */
    private static void fail(Throwable cause) {
        LastLine.reserve(); // the member has logged the stack trace, and the last line is for the operator
        LOG.error("the node has failed; ending the process: {}", Objects.requireNonNullElse(cause.getMessage(), cause));
        Runtime.getRuntime().halt(EXIT_FAILED);
    }
}
