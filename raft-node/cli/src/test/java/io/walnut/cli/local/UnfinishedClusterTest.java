package io.walnut.cli.local;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UnfinishedClusterTest {
    @TempDir
    Path directory;

    private NodeLayout first;
    private NodeLayout second;

    @BeforeEach
    void createTwoNodes() throws IOException {
        List<NodeLayout> nodes = NodeLayout.onPortsFrom(20_100, directory, 2);
        first = nodes.getFirst();
        second = nodes.getLast();
        for (NodeLayout node : nodes) {
            Files.createDirectories(node.directory());
            ConfigFile.write(node, nodes, "cluster", Map.of());
        }
    }

    @Test
    void aCompleteClusterStays() throws Exception {
        UnfinishedCluster.delete(directory);

        assertThat(first.configFile()).exists();
        assertThat(second.configFile()).exists();
    }

    @Test
    void aClusterWithoutAllOfItsConfigurationIsDeleted() throws Exception {
        Files.writeString(second.configFile(), "");
        Files.createFile(directory.resolve("mine"));

        UnfinishedCluster.delete(directory);

        assertThat(directory).isDirectoryContaining("glob:**/mine");
        assertThat(first.directory()).doesNotExist();
        assertThat(second.directory()).doesNotExist();
    }

    @Test
    void aNodeWithDataIsNeverDeleted() throws Exception {
        Files.writeString(second.configFile(), "");
        Files.createDirectories(first.dataDirectory());

        UnfinishedCluster.delete(directory);

        assertThat(first.dataDirectory()).exists();
        assertThat(second.configFile()).exists();
    }
}
