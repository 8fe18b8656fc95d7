package io.walnut.cli.local;

import io.walnut.cli.credentials.CredentialOptions;
import io.walnut.cli.options.UnitOptions;
import io.walnut.pem.Pem;
import io.walnut.text.ShellWord;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.Spec;

/** {@code walnut up}: starts a local cluster that keeps running after the command has ended. */
@Command(
        name = "up",
        mixinStandardHelpOptions = true,
        description =
                "Start a cluster of node processes on this machine and leave it running. If the cluster exists, start"
                        + " the nodes that are not running.")
public final class UpCommand implements Callable<Integer> {
    static final String DEFAULT_DIRECTORY = "walnut-local";
    private static final int DEFAULT_PORT = 7420;
    private static final Pattern HEAP = Pattern.compile("[1-9]\\d{0,11}[kKmMgG]?");

    @Option(
            names = "--nodes",
            paramLabel = "COUNT",
            defaultValue = "3",
            description = "Number of nodes, 1 to 9 (default: ${DEFAULT-VALUE}).")
    int nodes;

    @Option(
            names = "--dir",
            paramLabel = "DIRECTORY",
            defaultValue = DEFAULT_DIRECTORY,
            description = "Directory of the cluster (default: ${DEFAULT-VALUE}).")
    Path directory = Path.of(DEFAULT_DIRECTORY);

    @Option(
            names = "--port",
            paramLabel = "PORT",
            defaultValue = "" + DEFAULT_PORT,
            description = "Client port of the first node. The port of each further node is 10 higher"
                    + " (default: ${DEFAULT-VALUE}).")
    int port;

    @Option(
            names = "--heap",
            paramLabel = "SIZE",
            converter = UnitOptions.HeapSize.class,
            defaultValue = LocalCluster.DEFAULT_HEAP,
            description = "Heap of each node (default: ${DEFAULT-VALUE}).")
    String heap = LocalCluster.DEFAULT_HEAP;

    @Option(names = "--tls", description = "Use TLS, with a development CA in the directory of the cluster.")
    boolean tls;

    @Option(
            names = "--certs",
            paramLabel = "DIR",
            description =
                    "Use TLS with existing certificates: ca.crt, tls.crt and tls.key in DIR/n1, DIR/n2 and so on.")
    @Nullable
    Path certs;

    @Option(
            names = "--access-file",
            paramLabel = "FILE",
            description = "File with the permissions of clients. Implies --tls.")
    @Nullable
    Path accessFile;

    Duration startTimeout = LocalCluster.START_TIMEOUT;

    @Spec
    CommandSpec spec;

    /** Checks the options before anything is created. Whether they fit an existing cluster is checked later. */
    private void checkValues() {
        if (nodes < 1 || nodes > LocalCluster.MAX_NODES) {
            throw wrong("--nodes is " + nodes + "; expected 1 to " + LocalCluster.MAX_NODES);
        }
        int highest = NodeLayout.HIGHEST_FIRST_PORT;
        if (port < 1 || port > highest) {
            throw wrong("--port is " + port + "; expected 1 to " + highest);
        }
        if (!HEAP.matcher(heap).matches()) {
            throw wrong("--heap is " + heap + "; expected a size as the JVM takes it, such as 384m or 1g");
        }
    }

    private LocalCluster create() throws IOException {
        var settings = LocalCluster.Settings.ofNodes(nodes)
                .firstPort(port)
                .heap(heap)
                .kafka()
                .rest();
        settings = settings.with("http.console", "all"); // its ports are on loopback, and whoever has one has all
        if (certs != null) {
            ClusterCertificates given = new ClusterCertificates(certs);
            given.check(nodes);
            settings = settings.with("tls.dir", given);
        } else if (tls || accessFile != null) {
            settings = settings.tls(directory);
        }
        if (accessFile != null) {
            String _ = Pem.text(accessFile);
            settings = settings.with(
                    "access.file", accessFile.toAbsolutePath().normalize().toString());
        }
        return LocalCluster.create(directory, settings);
    }

    private void requireSame(NodeLayout node, String option, String key, @Nullable Path wanted) throws IOException {
        if (wanted != null && !wanted.toAbsolutePath().normalize().toString().equals(ConfigFile.value(node, key))) {
            throw wrong("the cluster in " + directory + " was not created with this " + option + "; set " + key
                    + " in the walnut.yaml of each node, or choose another --dir");
        }
    }

    private static void printRest(LocalCluster cluster, PrintWriter out) throws IOException {
        NodeLayout node = cluster.nodes().getFirst();
        int port = cluster.restPort(node.id());
        if (port != 0) {
            out.println("for records over HTTP: " + (ConfigFile.tls(node).isPresent() ? "https" : "http") + "://"
                    + node.host() + ":" + port + "/v1/logs");
        }
    }

    private static void printKafka(LocalCluster cluster, PrintWriter out) throws IOException {
        String endpoints = cluster.kafkaEndpoints();
        if (!endpoints.isEmpty()) {
            out.println("for Kafka clients: bootstrap.servers=" + endpoints
                    + (ConfigFile.tls(cluster.nodes().getFirst()).isPresent() ? " security.protocol=SSL" : ""));
        }
    }

    private static void printConsole(NodeLayout node, PrintWriter out) throws IOException {
        if (!"none".equals(ConfigFile.value(node, "http.console"))) {
            String scheme = ConfigFile.tls(node).isPresent() ? "https" : "http";
            out.println("to watch it in a browser: " + scheme + "://" + node.host() + ":" + node.httpPort() + "/");
        }
    }

    private static void printCredentials(LocalCluster cluster, PrintWriter out) throws IOException {
        String files = ConfigFile.value(cluster.nodes().getFirst(), "tls.dir");
        if (files == null) {
            if (ConfigFile.tls(cluster.nodes().getFirst()).isEmpty()
                    && !CredentialOptions.fromVariables(System.getenv()).isEmpty()) {
                out.println(
                        "it has no TLS; to use it, unset the variables WALNUT_CLIENT_TLS_... and WALNUT_ACCESS_TOKEN...");
            }
            return;
        }
        Path admin = new ClusterCertificates(Path.of(files, "..")).admin();
        out.println(
                Files.exists(admin)
                        ? "to use it as its admin: export WALNUT_CLIENT_TLS_DIR='"
                                + admin.toString().replace("'", "'\\''") + "'"
                        : "to use it, name the certificate of a client with --tls-dir or WALNUT_CLIENT_TLS_DIR");
    }

    /** Opens an existing cluster. Its nodes and ports cannot be changed. */
    private LocalCluster open(PrintWriter out) throws IOException {
        LocalCluster cluster = LocalCluster.open(directory, heap);
        ParseResult given = spec.commandLine().getParseResult();
        int itsNodes = cluster.nodes().size();
        int itsPort = cluster.nodes().getFirst().clientPort();
        if (given.hasMatchedOption("--nodes") && nodes != itsNodes) {
            throw wrong("--nodes is " + nodes + ", but the cluster in " + cluster.directory() + " has " + itsNodes
                    + "; omit the option, or choose another --dir");
        }
        if (given.hasMatchedOption("--port") && port != itsPort) {
            throw wrong("--port is " + port + ", but the cluster in " + cluster.directory() + " was created with "
                    + itsPort + "; omit the option, or choose another --dir");
        }
        NodeLayout first = cluster.nodes().getFirst();
        if (tls && ConfigFile.tls(first).isEmpty()) {
            throw wrong("the cluster in " + cluster.directory()
                    + " was created without TLS; omit --tls, or choose another --dir");
        }
        requireSame(first, "--certs", "tls.dir", certs == null ? null : certs.resolve(first.id()));
        requireSame(first, "--access-file", "access.file", accessFile);
        out.println("there is a cluster in " + cluster.directory() + " already; "
                + (cluster.countRunning() == itsNodes
                        ? "all its nodes are running"
                        : "starting the nodes that are not running"));
        return cluster;
    }

    private ParameterException wrong(String message) {
        return new ParameterException(spec.commandLine(), message);
    }

    @Override
    public Integer call() throws Exception {
        checkValues();
        try (UpLock _ = UpLock.take(directory, "up")) {
            return start();
        }
    }

    private int start() throws IOException, InterruptedException {
        PrintWriter out = spec.commandLine().getOut();
        PrintWriter err = spec.commandLine().getErr();
        UnfinishedCluster.delete(directory.toAbsolutePath());
        // Never closed, because that would kill the nodes.
        LocalCluster cluster = Files.isDirectory(directory.resolve("n1")) ? open(out) : create();
        cluster.requireFreePorts();
        cluster.detachNodes();
        String program = ShellWord.of(System.getProperty("walnut.program", "walnut"));
        Map<String, String> notReady = startAndWait(
                cluster,
                err,
                new Thread(() ->
                        err.println("walnut: interrupted; the nodes that were started keep running; stop them with: "
                                + program + " down --dir " + ShellWord.of(directory))));
        for (NodeLayout node : cluster.nodes()) {
            if (!notReady.containsKey(node.id())) {
                out.printf(
                        "%s  client %s  http 127.0.0.1:%d  %s%n",
                        node.id(), node.endpoint(), node.httpPort(), node.directory());
            }
        }
        String status = program + " --endpoints " + cluster.endpoints() + " cluster status";
        if (notReady.isEmpty()) {
            printCredentials(cluster, out);
            printKafka(cluster, out);
            printRest(cluster, out);
            printConsole(cluster.nodes().getFirst(), out);
            out.println("to see its state: " + status);
            out.println("to stop it: " + program + " down"
                    + (directory.equals(Path.of(DEFAULT_DIRECTORY)) ? "" : " --dir " + ShellWord.of(directory)));
            return 0;
        }
        out.flush();
        notReady.values().forEach(why -> err.println("walnut: " + why));
        err.println("walnut: " + summary(cluster, notReady.size(), status));
        return 1;
    }

    /** @param onInterrupt runs if the command is interrupted meanwhile */
    private Map<String, String> startAndWait(LocalCluster cluster, PrintWriter err, Thread onInterrupt)
            throws IOException, InterruptedException {
        Runtime.getRuntime().addShutdownHook(onInterrupt);
        try {
            cluster.start();
            return cluster.awaitReadyOrEnded(
                    startTimeout, waiting -> err.println("walnut: still waiting for " + String.join(", ", waiting)));
        } finally {
            removeHook(onInterrupt);
        }
    }

    private static void removeHook(Thread hook) {
        try {
            Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException e) {
            // It is running.
        }
    }

    private static String summary(LocalCluster cluster, int notReady, String status) throws IOException {
        int all = cluster.nodes().size();
        int ready = all - notReady;
        int running = cluster.countRunning();
        String text = ready + " of " + all + " nodes " + (ready == 1 ? "is" : "are") + " ready, ";
        if (running < ReadyWait.majority(all)) {
            return text
                    + "and no majority is running, so the cluster does not work; correct the errors of the others and run"
                    + " 'up' again, or stop it with 'down'";
        }
        if (running > ready) {
            return text + (running - ready)
                    + " still starting and left running; run 'up' again to wait for them, or see: " + status;
        }
        return text + "a majority, so the cluster works; correct the errors of the others and run 'up' again";
    }
}
