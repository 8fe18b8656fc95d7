package io.walnut.cli.local;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpTimeoutException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The operating system process of one node. Other processes can find it again. Not thread-safe. */
final class NodeProcess {
    /** The beginning of the line in which the program says why it ends. */
    private static final String REASON = "walnut: ";

    private static final String MARK = "-Dwalnut.node=";
    private static final Pattern STACK_TRACE = Pattern.compile("\\s+(at |\\.\\.\\. )|Caused by: ");
    private static final Pattern COLLECTOR = Pattern.compile("-XX:\\+Use(Serial|Parallel|G1|Z|Shenandoah|Epsilon)GC");

    private static final Pattern PID = Pattern.compile("[1-9]\\d{0,9}");

    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration KILL_TIMEOUT = Duration.ofSeconds(10);
    private static final long EXIT_POLL_MS = 20;

    /**
     * Runs the command line that follows, out of reach of the signals that a terminal sends. With {@code setsid} it gets a
     * session of its own, which also protects it from signals to the process group, such as those of {@code timeout}. macOS has
     * no {@code setsid}.
     */
    private static final List<String> DETACHED = List.of(
            "sh", "-c", "command -v setsid >/dev/null && exec setsid \"$@\"; trap '' HUP INT; exec \"$@\"", "sh");

    /** Variables that are removed from the environment, because they would override the configuration file of the node. */
    private static final Set<String> OVERRIDES = Set.of(
            "WALNUT_NODE_ID",
            "WALNUT_NODE_DATA_DIR",
            "WALNUT_DATA_DIR",
            "WALNUT_NODE_BIND_HOST",
            "WALNUT_BIND_HOST",
            "WALNUT_CLUSTER_ID",
            "WALNUT_PEERS",
            "WALNUT_CLIENT_PORT",
            "WALNUT_PEER_PORT",
            "WALNUT_HTTP_PORT",
            "WALNUT_TLS_DIR",
            "WALNUT_TLS_CA",
            "WALNUT_TLS_CERT",
            "WALNUT_TLS_KEY",
            "WALNUT_ACCESS_FILE");

    /** The file that a running server holds a lock on. */
    private static final String LOCK_FILE = "node.lock";

    private final NodeLayout layout;
    private final HttpClient http;
    private boolean detached;

    /** The process that this object has started last; null if there is none. */
    private volatile @Nullable Process started;

    /** The position in the output file at which the output of the last started process begins. */
    private long outputStart;

    NodeProcess(NodeLayout layout, HttpClient http) {
        this.layout = layout;
        this.http = http;
    }

    String id() {
        return layout.id();
    }

    NodeLayout layout() {
        return layout;
    }

    /** Makes a process that is started from now on outlive this one and its terminal, and ignore Ctrl-C there. */
    void detach() {
        detached = true;
    }

    /** Starts the node with the Java and the class path of this process. Its output is appended to its output file. */
    void start(List<String> jvmOptions, Map<String, String> environment) throws IOException {
        if (running().isPresent()) {
            throw new IllegalStateException("node " + layout.id() + " is running already");
        }
        var command = new ArrayList<>(detached ? DETACHED : List.of());
        command.addAll(layout.launcher());
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        // This option comes first, because the system shows only the beginning of a long command line.
        command.add(mark());
        // The same options as in bin/walnut. docs/reference/configuration.md explains them.
        command.add("-XX:MetaspaceSize=128m");
        command.addAll(jvmOptions);
        if (jvmOptions.stream().noneMatch(option -> COLLECTOR.matcher(option).matches())) {
            command.add("-XX:+UseParallelGC");
            if (jvmOptions.stream().noneMatch(option -> option.contains("Tenur"))) {
                command.addAll(List.of("-XX:InitialTenuringThreshold=1", "-XX:MaxTenuringThreshold=1"));
            }
        }
        command.addAll(List.of(
                "--enable-native-access=ALL-UNNAMED",
                "--sun-misc-unsafe-memory-access=allow",
                "-XX:+ExitOnOutOfMemoryError",
                "-Djava.util.concurrent.ForkJoinPool.common.parallelism=4",
                "-cp",
                System.getProperty("java.class.path"),
                "io.walnut.node.Main",
                "server",
                "--config",
                layout.configFile().toString()));
        outputStart = Files.exists(layout.outputFile()) ? Files.size(layout.outputFile()) : 0;
        ProcessBuilder builder = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(
                        ProcessBuilder.Redirect.appendTo(layout.outputFile().toFile()));
        builder.environment().keySet().removeAll(OVERRIDES);
        // The credentials of the user's commands are not for a node.
        builder.environment().keySet().removeIf(name -> name.matches("WALNUT_(CLIENT_TLS_|ACCESS_TOKEN|LOGIN_FILE).*"));
        builder.environment().putAll(environment);
        Process process = builder.start();
        process.getOutputStream().close();
        started = process;
        Files.writeString(layout.pidFile(), Long.toString(process.pid()));
    }

    /** Returns the running process of this node, even if another process has started it. */
    Optional<ProcessHandle> running() throws IOException {
        Process own = started;
        if (own != null && own.isAlive()) {
            // Not identified by its command line, which is empty for a moment when the launcher becomes the node.
            return Optional.of(own.toHandle());
        }
        // The system may have given the process id to another process, so the command line decides.
        String mark = mark();
        return candidates()
                .filter(NodeProcess::isAlive)
                .filter(handle -> {
                    String command = handle.info().commandLine().orElse("");
                    return command.contains(mark) || (command.contains(MARK) && printsHere(handle));
                })
                .findFirst();
    }

    /** Recognises a node whose directory was moved while it ran: its output has moved along. That of a copy is another file. */
    private boolean printsHere(ProcessHandle handle) {
        try {
            return Files.isSameFile(Path.of("/proc", Long.toString(handle.pid()), "fd", "1"), layout.outputFile());
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Returns whether a process runs. In a container without an init process, one that has ended stays in the list of the system, and
     * Java takes it for alive.
     */
    private static boolean isAlive(ProcessHandle handle) {
        if (!handle.isAlive()) {
            return false;
        }
        try {
            String stat = Files.readString(Path.of("/proc", Long.toString(handle.pid()), "stat"), ISO_8859_1);
            return !stat.startsWith("Z", stat.lastIndexOf(')') + 2);
        } catch (IOException e) { // it has just ended, or the system has no such file
            return handle.isAlive();
        }
    }

    /**
     * Returns the process in the pid file, or all processes if that file has no number, as after a power cut or on a full disk.
     */
    private Stream<ProcessHandle> candidates() throws IOException {
        String pid = Files.exists(layout.pidFile())
                ? new String(Files.readAllBytes(layout.pidFile()), ISO_8859_1).strip()
                : "";
        return PID.matcher(pid).matches()
                ? ProcessHandle.of(Long.parseLong(pid)).stream()
                : ProcessHandle.allProcesses();
    }

    /** Returns the JVM option by which the process of this node is recognised. */
    private String mark() throws IOException {
        Path directory = layout.directory();
        Path real = Files.exists(directory)
                ? directory.toRealPath()
                : directory.toAbsolutePath().normalize(); // deleted
        return MARK + real.resolve(ConfigFile.NAME);
    }

    /** Returns whether a server uses the data of this node, even one that was started in another way. */
    boolean dataInUse() throws IOException {
        Path file = layout.dataDirectory().resolve(LOCK_FILE);
        if (!Files.exists(file)) {
            return false;
        }
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ);
                FileLock lock = channel.tryLock(0, Long.MAX_VALUE, true)) {
            return lock == null;
        }
    }

    /** Sends SIGKILL, and waits until the process has ended. */
    void kill() throws IOException {
        Optional<ProcessHandle> handle = running();
        if (handle.isPresent()) {
            requireSent(handle.get(), handle.get().destroyForcibly());
            if (!awaitExit(handle.get(), KILL_TIMEOUT)
                    && !Thread.currentThread().isInterrupted()) {
                throw new IOException("node " + layout.id() + " has not ended within " + KILL_TIMEOUT.toSeconds()
                        + " s of SIGKILL; process " + handle.get().pid() + " probably waits for a disk");
            }
        }
    }

    /** Sends SIGTERM. Does not wait. */
    void terminate() throws IOException {
        Optional<ProcessHandle> handle = running();
        if (handle.isPresent()) {
            requireSent(handle.get(), handle.get().destroy());
        }
    }

    private void requireSent(ProcessHandle handle, boolean sent) throws IOException {
        if (!sent && isAlive(handle)) {
            String owner = handle.info().user().orElse("another user");
            throw new IOException("node " + layout.id() + " is still running: process " + handle.pid() + " belongs to "
                    + owner + ", and " + System.getProperty("user.name") + " may not end it; use the account of "
                    + owner);
        }
    }

    /** Sends a signal with the program {@code kill}, because Java can only send SIGTERM and SIGKILL. */
    void signal(String name) throws IOException {
        Optional<ProcessHandle> handle = running();
        if (handle.isEmpty()) {
            return;
        }
        Process kill = new ProcessBuilder(
                        "kill", "-" + name, Long.toString(handle.get().pid()))
                .inheritIO()
                .start();
        try {
            int code = kill.waitFor();
            if (code != 0 && running().isPresent()) {
                throw new IOException("signal " + name + " to node " + layout.id() + ": kill exited with " + code);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while sending signal " + name + " to node " + layout.id());
        }
    }

    /** Sends SIGTERM, and SIGKILL if the node has not ended in time. Returns whether it ended without SIGKILL. */
    boolean stop(Duration timeout) throws IOException {
        Optional<ProcessHandle> handle = running();
        if (handle.isEmpty()) {
            return true;
        }
        terminate();
        if (awaitExit(handle.get(), timeout)) {
            return true;
        }
        kill();
        return false;
    }

    private boolean awaitExit(ProcessHandle handle, Duration timeout) {
        Process own = started;
        if (own != null && own.pid() == handle.pid()) {
            return awaitExit(own, timeout);
        }
        long deadline = System.nanoTime() + timeout.toNanos();
        while (isAlive(handle)) {
            if (System.nanoTime() - deadline > 0) {
                return false;
            }
            try {
                TimeUnit.MILLISECONDS.sleep(EXIT_POLL_MS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return false;
            }
        }
        return true;
    }

    private static boolean awaitExit(Process own, Duration timeout) {
        try {
            return own.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    /** Returns the line in which the process said why it ended, or else its last line that is not part of a stack trace. */
    String lastWord() throws IOException {
        List<String> lines = List.of();
        if (Files.exists(layout.outputFile())) {
            byte[] output = Files.readAllBytes(layout.outputFile());
            int from = (int) Math.min(outputStart, output.length);
            lines = new String(output, from, output.length - from, StandardCharsets.UTF_8)
                    .lines()
                    .filter(line ->
                            !line.isBlank() && !STACK_TRACE.matcher(line).lookingAt())
                    .toList();
        }
        return lines.stream()
                .filter(line -> line.startsWith(REASON))
                .reduce((_, last) -> last)
                .map(line -> line.substring(REASON.length()))
                .orElse(lines.isEmpty() ? "it printed nothing" : lines.getLast());
    }

    /** What a node says when it is asked whether it is ready. */
    enum Answer {
        READY,
        NOT_READY,
        /** It accepts the question and does not answer. */
        NONE
    }

    Answer ask() throws InterruptedException {
        var request = HttpRequest.newBuilder(
                        URI.create("http://" + layout.host() + ":" + layout.httpPort() + "/readyz"))
                .timeout(PROBE_TIMEOUT)
                .build();
        try {
            return http.send(request, HttpResponse.BodyHandlers.discarding()).statusCode() == 200
                    ? Answer.READY
                    : Answer.NOT_READY;
        } catch (HttpConnectTimeoutException e) {
            return Answer.NOT_READY;
        } catch (HttpTimeoutException e) {
            return Answer.NONE;
        } catch (IOException e) {
            return Answer.NOT_READY; // not listening yet
        }
    }

    /** Returns whether the HTTP port, which a node opens last, accepts connections. Needs no certificate. */
    boolean hasOpenedAllPorts() {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(layout.host(), layout.httpPort()), (int) PROBE_TIMEOUT.toMillis());
            return true;
        } catch (IOException e) {
            return false;
        }
    }
}
