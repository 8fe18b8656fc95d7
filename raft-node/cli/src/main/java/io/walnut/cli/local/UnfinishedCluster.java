package io.walnut.cli.local;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Deletes the remains of a cluster whose configuration could not be written completely, as on a full disk. Its nodes have never
 * run.
 */
final class UnfinishedCluster {
    private UnfinishedCluster() {}

    /**
     * Deletes such remains from a directory, so that a cluster can be created there. Keeps all other files, and complete
     * clusters.
     */
    static void delete(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return;
        }
        List<Path> nodes = new ArrayList<>();
        for (Path child : children(directory)) {
            if (NodeLayout.isName(child.getFileName().toString()) && Files.isDirectory(child)) {
                nodes.add(child);
            }
        }
        var files = new ArrayList<Path>();
        for (Path node : nodes) {
            files.addAll(children(node));
        }
        if (isComplete(nodes) || !files.stream().allMatch(UnfinishedCluster::isConfiguration)) {
            return;
        }
        for (Path file : files) {
            Files.delete(file);
        }
        for (Path node : nodes) {
            Files.delete(node);
        }
    }

    private static boolean isConfiguration(Path file) {
        return file.getFileName().toString().startsWith(ConfigFile.NAME);
    }

    private static boolean isComplete(List<Path> nodes) {
        for (Path node : nodes) {
            try {
                if (ConfigFile.read(node).members() != nodes.size()) {
                    return false;
                }
            } catch (IOException e) {
                return false;
            }
        }
        return true;
    }

    private static List<Path> children(Path directory) throws IOException {
        try (Stream<Path> children = Files.list(directory)) {
            return children.toList();
        }
    }
}
