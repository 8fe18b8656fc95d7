package io.walnut.cli.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ConfigFileTest {
    @TempDir
    Path directory;

    private NodeLayout node;

    @BeforeEach
    void write() throws IOException {
        List<NodeLayout> nodes = NodeLayout.onPortsFrom(20_100, directory.resolve("original"), 1);
        node = nodes.getFirst();
        Files.createDirectories(node.dataDirectory());
        ConfigFile.write(node, nodes, "cluster", Map.of("wal.segment-size", "16MiB"));
    }

    @Test
    void readsWhatWasWritten() throws Exception {
        assertThat(ConfigFile.read(node.directory())).isEqualTo(new ConfigFile.Contents("cluster", node, 1));
    }

    @Test
    void aMovedDirectoryKeepsItsData() throws Exception {
        Path moved = Files.move(directory.resolve("original"), directory.resolve("möved"))
                .resolve("n1");

        assertThat(dataOf(moved)).isEqualTo(moved.resolve("data"));
    }

    @Test
    void aCopyUsesItsOwnData() throws Exception {
        Path copy = directory.resolve("copy/n1");
        Files.createDirectories(copy.resolve("data"));
        Files.copy(node.configFile(), copy.resolve(ConfigFile.NAME));

        assertThat(dataOf(copy)).isEqualTo(copy.resolve("data"));
        assertThat(dataOf(node.directory())).isEqualTo(node.dataDirectory());
    }

    @Test
    void aDataDirectoryThatTheUserHasSetIsKept() throws Exception {
        Path disk = Files.createDirectories(directory.resolve("disk/n1/data"));
        String edited = Files.readString(node.configFile())
                .replaceFirst("data-dir: .*", "data-dir: " + disk + " # on the fast disk");
        Files.writeString(node.configFile(), edited);

        assertThat(dataOf(node.directory())).isEqualTo(disk);
        assertThat(node.configFile()).hasContent(edited);
    }

    @Test
    void anEmptyFileIsReportedWithWhatToDo() throws Exception {
        Files.writeString(node.configFile(), "");

        assertThatThrownBy(() -> ConfigFile.read(node.directory()))
                .isInstanceOf(IOException.class)
                .hasMessageContaining(node.configFile() + " is empty or damaged")
                .hasMessageContaining("copy another node's file");
    }

    /** As the next start of the node sees it. */
    private static Path dataOf(Path nodeDirectory) throws IOException {
        NodeLayout found = ConfigFile.read(nodeDirectory).node();
        ConfigFile.setDataDirectory(found);
        assertThat(Files.readString(found.configFile()))
                .contains("data-dir: ", found.dataDirectory().toString(), "segment-size: \"16MiB\"");
        return ConfigFile.read(nodeDirectory).node().dataDirectory();
    }
}
