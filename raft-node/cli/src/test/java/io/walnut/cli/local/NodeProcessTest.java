package io.walnut.cli.local;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("full")
class NodeProcessTest {
    /** Becomes a process whose command line says nothing of the node, as each launcher is for a moment. */
    private static final List<String> ANONYMOUS = List.of("sh", "-c", "exec sleep 60");

    /** Keeps the node's command line and never becomes the node. */
    private static final List<String> IDLE = List.of("sh", "-c", "sleep 60; :", "sh");

    @TempDir
    Path directory;

    private final HttpClient http = HttpClient.newHttpClient();
    private final List<NodeProcess> created = new ArrayList<>();

    @BeforeEach
    void createDirectory() throws Exception {
        Files.createDirectories(directory.resolve("n1"));
    }

    @AfterEach
    void end() throws Exception {
        for (NodeProcess node : created) {
            node.kill();
        }
        http.close();
    }

    private NodeProcess create(NodeLayout layout) {
        NodeProcess node = new NodeProcess(layout, http);
        created.add(node);
        return node;
    }

    private NodeLayout layout(List<String> launcher) {
        return new NodeLayout("n1", directory.resolve("n1"), directory.resolve("data"), "127.0.0.1", 1, 2, 3, launcher);
    }

    @Test
    void itsOwnProcessIsRunningWhateverItsCommandLineSays() throws Exception {
        NodeLayout layout = layout(ANONYMOUS);
        NodeProcess node = create(layout);
        node.start(List.of(), Map.of());

        awaitSleep(layout);
        assertThat(node.running()).as("its own").isPresent();
        assertThat(new NodeProcess(layout, http).running())
                .as("what another process sees: any that sleeps")
                .isEmpty();
        node.kill();
        assertThat(node.running()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "\0\0\0\0", "12x", "99999999999999999999"})
    void anotherProcessFindsItWithAPidFileThatHasNoNumber(String contents) throws Exception {
        NodeLayout layout = layout(IDLE);
        NodeProcess node = create(layout);
        node.start(List.of(), Map.of());
        long pid = node.running().orElseThrow().pid();
        Files.writeString(layout.pidFile(), contents);

        NodeProcess found = new NodeProcess(layout, http);

        await(
                "it is found",
                () -> found.running().filter(process -> process.pid() == pid).isPresent());
        found.kill();
        await("it is gone", () -> found.running().isEmpty());
    }

    @Test
    void aRunningNodeIsFoundInItsMovedDirectoryButNotInACopy() throws Exception {
        create(layout(IDLE)).start(List.of(), Map.of());
        Path moved = Files.move(directory.resolve("n1"), directory.resolve("moved"));
        Path copy = Files.createDirectory(directory.resolve("copy"));
        Files.copy(moved.resolve("pid"), copy.resolve("pid"));
        Files.copy(moved.resolve("node.log"), copy.resolve("node.log"));

        NodeProcess found = create(new NodeLayout("n1", moved, moved, "127.0.0.1", 1, 2, 3, IDLE));
        await("it is found", () -> found.running().isPresent());
        assertThat(create(new NodeLayout("n1", copy, copy, "127.0.0.1", 1, 2, 3, IDLE))
                        .running())
                .isEmpty();
    }

    @Test
    void aNodeWhoseDirectoryWasDeletedIsNotRunning() throws Exception {
        NodeProcess node = create(layout(IDLE));
        Files.delete(directory.resolve("n1"));

        assertThat(node.running()).isEmpty();
        node.kill();
    }

    /** A terminal sends Ctrl-C to the process group, and tells the session when it closes. */
    @Test
    void aDetachedNodeHasASessionOfItsOwn() throws Exception {
        NodeProcess node = create(layout(IDLE));
        node.detach();
        node.start(List.of(), Map.of());
        long pid = node.running().orElseThrow().pid();

        await("the node leads a session", () -> session(pid) == pid);
        assertThat(session(ProcessHandle.current().pid())).isNotEqualTo(pid);
    }

    /** The sixth field of what Linux says about a process; the second is a name in parentheses. */
    private static long session(long pid) throws Exception {
        String stat = Files.readString(Path.of("/proc", Long.toString(pid), "stat"));
        return Long.parseLong(stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1)[3]);
    }

    private static void awaitSleep(NodeLayout layout) throws Exception {
        long pid = Long.parseLong(Files.readString(layout.pidFile()).strip());
        await(
                "the launcher has become sleep",
                () -> ProcessHandle.of(pid)
                        .flatMap(handle -> handle.info().commandLine())
                        .orElse("")
                        .endsWith("sleep 60"));
    }
}
