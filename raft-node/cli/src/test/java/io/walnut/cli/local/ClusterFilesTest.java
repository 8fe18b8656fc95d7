package io.walnut.cli.local;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ClusterFilesTest {
    @Test
    void deletingAClusterKeepsOtherDirectoriesWithAConfiguration(@TempDir Path directory) throws IOException {
        var _ = ClusterFiles.create(directory, LocalCluster.Settings.ofNodes(1));
        Path saved = Files.createDirectory(directory.resolve("n1.saved"));
        Files.copy(directory.resolve("n1", ConfigFile.NAME), saved.resolve(ConfigFile.NAME));

        assertThat(ClusterFiles.open(directory).delete()).containsExactly(saved);
    }
}
