package io.walnut.node;

import static io.walnut.node.LogContractTest.record;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.Walnut;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.raft.RaftOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An open or a close of embedded logs that fails or is interrupted leaves no thread, lock or open file behind. */
class EmbeddedCleanupTest {
    /** Pools of the JDK and of libraries, which the whole process shares. */
    private static final Pattern SHARED = Pattern.compile(
            "ForkJoinPool.*|VirtualThread.*|grpc-(default|timer|shared).*|globalEventExecutor.*|junit.*|Ratis-.*Timer.*");

    private Path data;
    private Set<Thread> before;

    @BeforeEach
    void writeARecord(@TempDir Path directory) {
        data = directory;
        before = Thread.getAllStackTraces().keySet();
        try (Walnut walnut = open()) {
            walnut.createLog("orders");
            walnut.append("orders", record("a"));
        }
    }

    private Walnut open() {
        return EmbeddedWalnut.open(
                data, Map.of("wal.segment-size", "16MiB", "raft.election-timeout", "100ms"), Walnut.builder());
    }

    @Test
    void anInterruptedOpenLeavesNothing() throws Exception {
        keepInterrupting(() -> {
            Thread.currentThread().interrupt();
            try {
                open().close();
            } catch (UncheckedIOException e) {
                assertThat(Thread.currentThread().isInterrupted()).isTrue();
            }
        });
        assertNothingIsLeft();
    }

    /** A node with ports starts in the same way, and has a hook that runs just before Ratis is started. */
    @Test
    void anInterruptDuringTheStartOfRatisLeavesNothing(@TempDir Path other) throws Exception {
        try (Members members = new Members(1)) {
            NodeConfig config = members.config(1, "test", other);
            Thread caller = Thread.currentThread();
            UnaryOperator<RaftOptions> interrupt = options -> {
                caller.interrupt();
                return options;
            };
            try {
                Node.start(config, interrupt, _ -> {}).close();
            } catch (StartException e) {
                assertThat(e).hasMessageContaining("interrupted");
            } finally {
                assertThat(Thread.interrupted()).isTrue();
            }
        }
        assertNothingIsLeft();
    }

    @Test
    void anInterruptedCloseLeavesNothing() throws Exception {
        Walnut walnut = open();
        keepInterrupting(walnut::close);
        assertNothingIsLeft();
    }

    private static void keepInterrupting(Runnable work) throws Exception {
        FutureTask<Boolean> task = new FutureTask<>(work, true);
        Thread thread = Thread.ofPlatform().start(task);
        do {
            thread.interrupt();
        } while (!thread.join(Duration.ofMillis(1)));
        task.get();
    }

    @ParameterizedTest
    @ValueSource(strings = {"MANIFEST", "raft-meta.*|vote.*"})
    void aDamagedDirectoryIsRefusedWithoutALeak(String names) throws Exception {
        Map<Path, byte[]> originals = new HashMap<>();
        try (Stream<Path> paths = Files.walk(data)) {
            for (Path file : paths.filter(Files::isRegularFile)
                    .filter(path -> path.getFileName().toString().matches(names))
                    .toList()) {
                originals.put(file, Files.readAllBytes(file));
            }
        }
        for (Path file : originals.keySet()) {
            Files.writeString(file, "damaged");
        }
        assertThatThrownBy(this::open).isInstanceOf(UncheckedIOException.class);
        for (var original : originals.entrySet()) {
            Files.write(original.getKey(), original.getValue());
        }
        assertNothingIsLeft();
    }

    private void assertNothingIsLeft() throws IOException {
        long deadline = System.nanoTime() + Duration.ofSeconds(20).toNanos();
        while (!newThreads().isEmpty() && System.nanoTime() - deadline < 0) {
            LockSupport.parkNanos(1_000_000);
        }
        assertThat(newThreads()).isEmpty();
        assertThat(openFiles()).isEmpty();
        try (Walnut walnut = open()) {
            assertThat(LogContractTest.values(walnut.read("orders", 0))).containsExactly("a");
        }
    }

    private List<String> newThreads() {
        return Thread.getAllStackTraces().keySet().stream()
                .filter(thread -> !before.contains(thread))
                .map(Thread::getName)
                .filter(SHARED.asMatchPredicate().negate())
                .toList();
    }

    /** Returns the files of the data directory that this process has open. Finds none on systems without /proc. */
    private List<Path> openFiles() throws IOException {
        Path descriptors = Path.of("/proc/self/fd");
        List<Path> open = new ArrayList<>();
        try (Stream<Path> links = Files.exists(descriptors) ? Files.list(descriptors) : Stream.empty()) {
            for (Path link : links.toList()) {
                try {
                    open.add(Files.readSymbolicLink(link));
                } catch (NoSuchFileException e) {
                    // It was closed meanwhile.
                }
            }
        }
        Path root = data.toRealPath();
        return open.stream().filter(file -> file.startsWith(root)).toList();
    }
}
