package io.walnut.cli.local;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/**
 * A cluster for a single command. Its nodes are stopped and its data is deleted when the command ends, even if it fails or is
 * interrupted. After a failure the output of the nodes is kept, because error messages refer to it.
 */
public final class ThrowawayCluster implements AutoCloseable {
    private final LocalCluster cluster;
    private final boolean keep;
    private final Thread onInterrupt = new Thread(this::end, "remove-cluster");
    private final List<Path> addedDirectories = new ArrayList<>();
    private boolean done;
    private volatile boolean interrupted;

    /**
     * Takes ownership of a cluster.
     *
     * @param keep whether to keep all files
     */
    public ThrowawayCluster(LocalCluster cluster, boolean keep) {
        this.cluster = cluster;
        this.keep = keep;
        Runtime.getRuntime().addShutdownHook(onInterrupt);
    }

    /** Checks the option {@code --port} of a command that creates a local cluster. */
    public static void checkPort(CommandSpec spec, int port) {
        if (port < 0 || port > NodeLayout.HIGHEST_FIRST_PORT) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--port is " + port + "; expected 1 to " + NodeLayout.HIGHEST_FIRST_PORT + ", or 0 for free ports");
        }
    }

    public LocalCluster cluster() {
        return cluster;
    }

    /** Notes that the command has succeeded, so that the output of the nodes can be deleted too. */
    public void done() {
        done = true;
    }

    /** A step that starts processes or creates files. */
    public interface Step {
        void run() throws IOException;
    }

    /** Runs a step and makes the clean-up after Ctrl-C wait for it, so that the step leaves nothing behind. */
    public synchronized void guard(Step step) throws IOException {
        if (interrupted) {
            throw new InterruptedIOException("interrupted");
        }
        step.run();
    }

    /** Creates a directory beside those of the nodes, which is deleted with their data. */
    public Path addDirectory(String name) throws IOException {
        Path directory = cluster.directory().resolve(name);
        guard(() -> addedDirectories.add(Files.createDirectory(directory)));
        return directory;
    }

    /** Returns whether a signal is ending this process. */
    public boolean interrupted() {
        return interrupted;
    }

    @Override
    public synchronized void close() throws IOException {
        if (interrupted) {
            return; // the hook does the rest
        }
        try {
            cluster.close();
            deleteAddedDirectories();
            if (!keep && done) {
                cluster.delete();
            } else if (!keep) {
                cluster.deleteData();
            }
        } finally {
            removeHook(); // last, so that Ctrl-C cannot cut the deletion short
        }
    }

    private void deleteAddedDirectories() throws IOException {
        if (!keep) {
            for (Path directory : addedDirectories) {
                ClusterFiles.deleteTree(directory);
            }
        }
    }

    private void removeHook() {
        try {
            Runtime.getRuntime().removeShutdownHook(onInterrupt);
        } catch (IllegalStateException e) {
            // The process is ending already.
        }
    }

    private void end() {
        interrupted = true;
        killAndDelete();
    }

    private synchronized void killAndDelete() {
        try {
            cluster.killAll();
            deleteAddedDirectories();
            if (!keep && Files.exists(cluster.directory())) {
                cluster.delete();
            }
        } catch (IOException e) {
            System.err.println("walnut: " + cluster.directory() + " could not be deleted: " + e.getMessage());
        }
    }
}
