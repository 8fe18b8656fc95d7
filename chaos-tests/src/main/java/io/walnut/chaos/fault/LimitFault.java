package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.Commands;
import io.walnut.chaos.cluster.Outputs;
import io.walnut.chaos.cluster.Processes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Limits a running node to the resources that it already has, or hardly more: file descriptors or memory. It counts for nodes
 * that were seen to reach the limit. Healing restores the limit and restarts the node, because a Java process that was refused
 * memory may not survive.
 *
 * <p>Not thread-safe: a run has one nemesis.
 */
final class LimitFault extends NamedFault {
    private static final int MORE_DESCRIPTORS = 3;
    private static final int CONNECTIONS = 16;
    private static final int CHECKS = 40;
    private static final long CHECK_EVERY_MS = 100;

    /** What a Java process prints when it is refused memory. */
    private static final Pattern REFUSED = Pattern.compile(
            "OutOfMemoryError|Cannot allocate memory|insufficient memory|memory allocation|native thread");

    private final List<Socket> held = new ArrayList<>();
    private @Nullable Node hit;

    private LimitFault(FaultClass faultClass) {
        super(faultClass == FaultClass.MEMORY ? "no-memory" : "no-descriptors", faultClass);
    }

    static List<Fault> all() {
        return List.of(new LimitFault(FaultClass.DESCRIPTORS), new LimitFault(FaultClass.MEMORY));
    }

    @Override
    public boolean possible(Cluster cluster) {
        return cluster.ability(Processes.class).isPresent() && Commands.onPath("prlimit") && Commands.onPath("setpriv");
    }

    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException, InterruptedException {
        Node node = NodeSelection.ONE.of(cluster, random).getFirst();
        OptionalLong pid = cluster.ability(Processes.class).orElseThrow().pid(node);
        if (pid.isEmpty()) {
            return List.of();
        }
        hit = node;
        try {
            return reached(cluster, node, pid.getAsLong()) ? List.of(node.id()) : List.of();
        } catch (IOException e) {
            if (Files.exists(proc(pid.getAsLong()))) {
                throw e;
            }
            return List.of(); // the node ended before it could be limited
        }
    }

    private boolean reached(Cluster cluster, Node node, long pid) throws IOException, InterruptedException {
        if (faultClass() == FaultClass.MEMORY) {
            Optional<Path> output = output(cluster, node);
            long before = refusals(output);
            limit(pid, "--as=", addressSpace(pid));
            return await(() -> !Files.exists(proc(pid)) || refusals(output) > before);
        }
        long most = descriptors(pid) + MORE_DESCRIPTORS;
        limit(pid, "--nofile=", most);
        for (int i = 0; i < CONNECTIONS; i++) {
            connect(node); // each takes a descriptor of the node while there are any
        }
        return await(() -> !Files.exists(proc(pid)) || descriptors(pid) >= most);
    }

    /**
     * Sets the soft limit, which the owner of the process may lower and raise up to the hard limit. The command runs as that
     * owner, because even root may not be allowed to change the limits of other users' processes.
     */
    private static void limit(long pid, String option, long most) throws IOException {
        List<String> command = new ArrayList<>();
        String uid = id(proc(pid), "Uid");
        if (!uid.equals(id(Path.of("/proc/self"), "Uid"))) {
            command.addAll(List.of("setpriv", "--reuid", uid, "--regid", id(proc(pid), "Gid"), "--clear-groups"));
        }
        command.addAll(List.of("prlimit", "--pid", Long.toString(pid), option + most + ":"));
        Commands.run(command, "");
    }

    private static String id(Path process, String kind) throws IOException {
        return status(process, kind).split("\\s+", -1)[0]; // the other ids, such as the effective one, are the same
    }

    private interface Condition {
        boolean holds() throws IOException;
    }

    private static boolean await(Condition condition) throws IOException, InterruptedException {
        try {
            for (int i = 0; i < CHECKS; i++) {
                if (condition.holds()) {
                    return true;
                }
                Thread.sleep(CHECK_EVERY_MS);
            }
            return false;
        } catch (NoSuchFileException | UncheckedIOException e) {
            return true; // the files in /proc are gone because the process has ended
        }
    }

    private static Optional<Path> output(Cluster cluster, Node node) throws IOException {
        Optional<Outputs> outputs = cluster.ability(Outputs.class);
        return outputs.isPresent() ? Optional.of(outputs.get().output(node)) : Optional.empty();
    }

    private static long refusals(Optional<Path> output) throws IOException {
        if (output.isEmpty() || !Files.exists(output.get())) {
            return 0;
        }
        try (Stream<String> lines = Files.lines(output.get(), StandardCharsets.ISO_8859_1)) {
            return lines.filter(line -> REFUSED.matcher(line).find()).count();
        }
    }

    private void connect(Node node) {
        try {
            held.add(TrafficFault.connect(TrafficFault.address(node)));
        } catch (IOException e) {
            // The node accepts no more connections, which is the purpose.
        }
    }

    private static Path proc(long pid) {
        return Path.of("/proc", Long.toString(pid));
    }

    private static long descriptors(long pid) throws IOException {
        try (Stream<Path> open = Files.list(proc(pid).resolve("fd"))) {
            return open.count();
        }
    }

    private static long addressSpace(long pid) throws IOException {
        return Long.parseLong(status(proc(pid), "VmSize").replaceAll("\\D", "")) * 1024;
    }

    private static String status(Path process, String field) throws IOException {
        Path file = process.resolve("status");
        return Files.readString(file)
                .lines()
                .filter(line -> line.startsWith(field + ":"))
                .findFirst()
                .orElseThrow(() -> new IOException(file + " has no " + field))
                .substring(field.length() + 1)
                .strip();
    }

    @Override
    public void heal(Cluster cluster) throws IOException {
        for (Socket socket : held) {
            socket.close();
        }
        held.clear();
        Node node = hit;
        if (node != null) {
            hit = null;
            cluster.ability(Processes.class).orElseThrow().kill(node);
            cluster.start(node); // the new process has the limits of the harness
        }
    }
}
