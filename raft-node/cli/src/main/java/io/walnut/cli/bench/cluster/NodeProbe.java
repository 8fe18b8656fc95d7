package io.walnut.cli.bench.cluster;

import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Measures the process of a local node from outside: its heap, CPU time, metrics and files. */
final class NodeProbe implements AutoCloseable {
    static final Path JCMD = Path.of(System.getProperty("java.home"), "bin", "jcmd");

    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final Pattern HISTOGRAM_TOTAL = Pattern.compile("(?m)^Total +\\d+ +(\\d+)");

    private final LocalCluster cluster;
    private final NodeLayout node;
    private final HttpClient http = HttpClient.newHttpClient();

    NodeProbe(LocalCluster cluster, NodeLayout node) {
        this.cluster = cluster;
        this.node = node;
    }

    /** Runs a full garbage collection in the node, and returns the size of the objects that are left. */
    long liveHeapBytes() throws IOException, InterruptedException {
        Path output = node.directory().resolve("histogram.txt");
        Process jcmd = new ProcessBuilder(
                        JCMD.toString(), Long.toString(process().pid()), "GC.class_histogram")
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            if (!jcmd.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
                throw new IOException("jcmd has not measured the node's heap within " + TIMEOUT.toSeconds() + " s");
            }
            String histogram = Files.readString(output);
            Matcher total = HISTOGRAM_TOTAL.matcher(histogram);
            if (!total.find()) {
                throw new IOException("jcmd cannot measure the node's heap: "
                        + String.join(" ", histogram.lines().limit(2).toList()));
            }
            return Long.parseLong(total.group(1));
        } finally {
            jcmd.destroyForcibly();
            Files.deleteIfExists(output);
        }
    }

    /** Returns the value of a metric without labels, or NaN if the node does not report it at the moment. */
    double metric(String name) throws IOException, InterruptedException {
        var request = HttpRequest.newBuilder(URI.create("http://" + node.host() + ":" + node.httpPort() + "/metrics"))
                .timeout(TIMEOUT)
                .build();
        return http.send(request, HttpResponse.BodyHandlers.ofString())
                .body()
                .lines()
                .filter(line -> line.startsWith(name + " "))
                .mapToDouble(line -> Double.parseDouble(line.substring(name.length() + 1)))
                .findFirst()
                .orElse(Double.NaN);
    }

    long cpuNanos() throws IOException {
        return process()
                .info()
                .totalCpuDuration()
                .orElseThrow(() -> new IOException("this system does not report CPU time; use --tails 0"))
                .toNanos();
    }

    /** Returns the size of the node's files. A file with several hard links counts once. */
    long diskBytes() throws IOException {
        Map<Object, Long> sizes = new HashMap<>();
        Files.walkFileTree(node.dataDirectory(), new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                sizes.put(Objects.requireNonNullElse(attributes.fileKey(), file), attributes.size());
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException failure) throws IOException {
                if (failure instanceof NoSuchFileException) { // the node has just deleted it
                    return FileVisitResult.CONTINUE;
                }
                throw failure;
            }
        });
        return sizes.values().stream().mapToLong(Long::longValue).sum();
    }

    /** Throws if the node has ended, as it does when its heap is full. */
    ProcessHandle process() throws IOException {
        return cluster.pid(node.id()).stream()
                .mapToObj(ProcessHandle::of)
                .flatMap(Optional::stream)
                .findFirst()
                .orElseThrow(() -> new IOException("node " + node.id() + " has ended; see " + node.outputFile()));
    }

    @Override
    public void close() {
        http.close();
    }
}
