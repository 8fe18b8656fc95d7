package io.walnut.chaos.cluster;

import com.github.dockerjava.api.DockerClient;
import com.github.dockerjava.api.command.InspectContainerResponse.ContainerState;
import com.github.dockerjava.api.exception.DockerException;
import com.github.dockerjava.api.exception.InternalServerErrorException;
import com.github.dockerjava.api.exception.NotModifiedException;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.network.LinkRules;
import io.walnut.chaos.cluster.network.PacketFilter;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.testcontainers.containers.GenericContainer;

/** A node in a container. The container stays when the node ends. Callers hold the cluster's lock. */
final class ContainerNode {
    private static final int HTTP_PORT = 7422;
    private static final int PROBE_MS = 1_000;
    private static final int STOP_SECONDS = 15;
    private static final int ATTEMPTS = 5;

    /** A killed process that strace is attached to stays until strace has finished delaying its system call. */
    private static final int END_SECONDS = 60;

    private final DockerClient docker;
    private final Node node;
    private final String address;
    private final Path home;
    private final GenericContainer<?> container;

    /** Network namespace of the running container, which gets a new one at each start. */
    private Path network = Path.of("/proc/0/ns/net");

    private Optional<PacketFilter> filter = Optional.empty();

    ContainerNode(DockerClient docker, Node node, String address, Path home, GenericContainer<?> container) {
        this.docker = docker;
        this.node = node;
        this.address = address;
        this.home = home;
        this.container = container;
    }

    Node node() {
        return node;
    }

    /** Starts the node and gives it its packet filter. Does nothing if it runs. */
    void start(LinkRules links) throws IOException {
        if (running()) {
            return;
        }
        try {
            if (container.getContainerId() == null) {
                container.start();
            } else {
                startAgain(container.getContainerId());
            }
        } catch (RuntimeException e) {
            throw new IOException("cannot start the container of " + node.id() + ": " + e.getMessage(), e);
        }
        OptionalLong pid = pid();
        if (pid.isPresent()) {
            network = Path.of("/proc", Long.toString(pid.getAsLong()), "ns", "net");
            filter = Optional.of(new PacketFilter(List.of("nsenter", "--net=" + network)));
            filter(links);
        }
    }

    /** Retries, because Docker refuses to start a container while it still cleans up after the previous process. */
    private void startAgain(String id) {
        long deadline = System.nanoTime() + Duration.ofSeconds(END_SECONDS).toNanos();
        while (true) {
            try {
                docker.startContainerCmd(id).exec();
                return;
            } catch (NotModifiedException e) {
                return; // it already runs
            } catch (InternalServerErrorException e) {
                if (System.nanoTime() - deadline > 0) {
                    throw e;
                }
                LockSupport.parkNanos(Duration.ofMillis(100).toNanos());
            }
        }
    }

    /** Applies the rules for this node. Does nothing if it does not run. */
    void filter(LinkRules links) throws IOException {
        if (filter.isPresent() && running()) {
            try {
                filter.get().set(links.filters(node.id()));
            } catch (IOException e) {
                if (Files.exists(network)) {
                    throw e;
                }
                // The container has ended, and Docker has not noticed yet.
            }
        }
    }

    private Optional<ContainerState> state() {
        String id = container.getContainerId();
        return id == null
                ? Optional.empty()
                : Optional.of(docker.inspectContainerCmd(id).exec().getState());
    }

    boolean running() {
        return state().filter(state -> is(state.getRunning())).isPresent();
    }

    OptionalLong pid() {
        return state().filter(state -> is(state.getRunning()))
                .map(state -> OptionalLong.of(state.getPidLong()))
                .orElse(OptionalLong.empty());
    }

    /** A paused node does not run again: Docker sends the signal first, and thaws the container after it. */
    void kill() throws IOException {
        if (running()) {
            end(docker.killContainerCmd(container.getContainerId())::exec);
        }
    }

    void stop() throws IOException {
        if (running()) {
            resume();
            end(docker.stopContainerCmd(container.getContainerId()).withTimeout(STOP_SECONDS)::exec);
        }
    }

    /**
     * Runs the command and waits until the container has ended. If the command fails, waits as well: Docker refuses to end a
     * container that has ended by itself until it notices that.
     */
    private void end(Runnable command) throws IOException {
        DockerException refusal = null;
        try {
            command.run();
        } catch (DockerException e) {
            refusal = e;
        }
        long deadline = System.nanoTime() + Duration.ofSeconds(END_SECONDS).toNanos();
        while (running()) {
            if (System.nanoTime() - deadline > 0) {
                throw new IOException(
                        "the container of " + node.id() + " has not ended within " + END_SECONDS + " s", refusal);
            }
            Thread.onSpinWait();
        }
    }

    void pause() throws IOException {
        if (state().filter(state -> is(state.getRunning()) && !is(state.getPaused()))
                .isPresent()) {
            unlessEnded(docker.pauseContainerCmd(container.getContainerId())::exec);
        }
    }

    void resume() throws IOException {
        if (state().filter(state -> is(state.getPaused())).isPresent()) {
            unlessEnded(docker.unpauseContainerCmd(container.getContainerId())::exec);
        }
    }

    /** Retries, because Docker does not always manage to freeze a busy container at the first attempt. */
    private void unlessEnded(Runnable command) throws IOException {
        for (int attempt = 1; ; attempt++) {
            try {
                command.run();
                return;
            } catch (DockerException e) {
                if (!running()) {
                    return;
                }
                if (attempt == ATTEMPTS) {
                    throw new IOException("container of " + node.id() + ": " + e.getMessage(), e);
                }
            }
        }
    }

    private static boolean is(@Nullable Boolean value) {
        return Boolean.TRUE.equals(value);
    }

    /** Saves what the node has printed so far, as Docker recorded it, and returns the file. */
    Path output() throws IOException {
        Path file = home.resolve("node.log");
        if (container.getContainerId() != null) {
            Files.writeString(file, container.getLogs());
        }
        return file;
    }

    boolean ready() {
        try {
            HttpURLConnection probe = (HttpURLConnection) URI.create("http://" + address + ":" + HTTP_PORT + "/readyz")
                    .toURL()
                    .openConnection();
            probe.setConnectTimeout(PROBE_MS);
            probe.setReadTimeout(PROBE_MS);
            return probe.getResponseCode() == HttpURLConnection.HTTP_OK;
        } catch (IOException e) {
            return false;
        }
    }

    String lastLine() {
        List<String> lines = container.getLogs().lines().toList();
        return lines.isEmpty() ? "it printed nothing" : lines.getLast();
    }
}
