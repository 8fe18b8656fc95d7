package io.walnut.chaos.process;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.chaos.cluster.Commands;
import io.walnut.testing.Prerequisites;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Sees each call of a node's process on its data and its output file, and lets the disk hang from a chosen one on. A preloaded library,
 * diskgate.c, reports the calls, whichever code makes them. Thread-safe.
 */
final class DiskGate implements AutoCloseable {
    /**
     * A kind of disk operation. Numbers in names are replaced by {@code #}.
     *
     * @param after the thread's previous call and file, which tell apart the steps of a job that look alike
     */
    record Operation(String thread, String call, String file, String after) {
        boolean writesEntries() {
            return file.equals("/wal/#.seg")
                    && List.of("append-sender", "wal-sync").contains(thread);
        }

        @Override
        public String toString() {
            return call + " " + file + " in " + thread + " after " + after;
        }
    }

    private final Map<String, String> environment;
    private final ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);

    // Guarded by this.
    private final Map<String, String> lastOfThread = new HashMap<>();
    private final List<SocketChannel> held = new ArrayList<>();
    private Predicate<Operation> begins = _ -> false;
    private boolean wholeDisk;
    private boolean sparesEntries;
    private @Nullable Operation first;

    /** Compiles the library into a directory. Skips the test where that is impossible. */
    static Path compile(Path directory) throws IOException {
        Prerequisites.require(
                System.getProperty("os.name").equals("Linux") && Commands.onPath("cc"),
                "the tests of hanging disk operations need Linux and cc");
        Path library = directory.resolve("diskgate.so");
        try (InputStream source = Objects.requireNonNull(DiskGate.class.getResourceAsStream("diskgate.c"))) {
            Commands.run(
                    List.of("cc", "-x", "c", "-", "-shared", "-fPIC", "-O2", "-o", library.toString()),
                    new String(source.readAllBytes(), UTF_8));
        }
        return library;
    }

    DiskGate(Path library, Path socket, Path nodeDirectory) throws IOException {
        environment = Map.of(
                "LD_PRELOAD", library.toString(),
                "DISK_GATE_SOCKET", socket.toString(),
                "DISK_GATE_DIRECTORY", nodeDirectory.toString());
        server.bind(UnixDomainSocketAddress.of(socket), 1024);
        Thread.ofPlatform().daemon().name("disk-gate").start(this::serve);
    }

    /** The variables with which the node must be started. */
    Map<String, String> environment() {
        return environment;
    }

    private void serve() {
        while (server.isOpen()) {
            try {
                SocketChannel caller = server.accept();
                String line = new BufferedReader(Channels.newReader(caller, UTF_8)).readLine();
                if (line == null || !holds(caller, line)) {
                    caller.close();
                }
            } catch (IOException e) {
                // The node has ended, or this gate is closed.
            }
        }
    }

    private synchronized boolean holds(SocketChannel caller, String line) {
        String[] fields = line.replaceFirst("/data(/raft/[-0-9a-f]{36})?", "")
                .replaceAll("[-0-9a-f]{8,}|\\d+", "#")
                .split("\t", -1);
        String thread = line.substring(0, line.indexOf('\t'));
        String call = fields[1].replace("#", "");
        if (fields[2].equals("/node.log")) { // any thread may log, so the output hangs only with the rest
            return first != null && wholeDisk && held.add(caller);
        }
        String previous = lastOfThread.put(thread, call + " " + fields[2]);
        var operation = new Operation(fields[0], call, fields[2], Objects.requireNonNullElse(previous, "nothing"));
        if (first == null && begins.test(operation)) {
            first = operation;
            return held.add(caller);
        }
        return first != null && wholeDisk && !(sparesEntries && operation.writesEntries()) && held.add(caller);
    }

    /**
     * Releases what hangs. The next operation that passes the test hangs, and so do all later ones except for writes of entries. A leader
     * hands over when those are late, which would hide whether it notices the first operation. {@link HangingDiskTest} stops them too.
     */
    synchronized void hangFrom(Predicate<Operation> test) throws IOException {
        release();
        begins = test;
        wholeDisk = true;
        sparesEntries = true;
    }

    /** Like {@link #hangFrom}, but writes of entries hang too. */
    synchronized void hangAllFrom(Predicate<Operation> test) throws IOException {
        hangFrom(test);
        sparesEntries = false;
    }

    /** Like {@link #hangFrom}, but the later operations succeed. */
    synchronized void hangOnly(Predicate<Operation> test) throws IOException {
        hangFrom(test);
        wholeDisk = false;
    }

    /** The operation with which the hang has begun. */
    synchronized Optional<Operation> hanging() {
        return Optional.ofNullable(first);
    }

    synchronized void release() throws IOException {
        begins = _ -> false;
        first = null;
        for (SocketChannel caller : held) {
            caller.close();
        }
        held.clear();
    }

    @Override
    public void close() throws IOException {
        server.close();
        release();
    }
}
