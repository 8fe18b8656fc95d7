package io.walnut.chaos.cluster;

import io.walnut.node.net.FreePorts;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A real S3 server on loopback, with the empty bucket {@value #BUCKET}: SeaweedFS in a process of its own. */
public final class SeaweedFs implements AutoCloseable {
    public static final String BUCKET = "bucket";
    public static final String ACCESS_KEY = "walnut";
    public static final String MISSING =
            "the program weed is not on the PATH; install SeaweedFS, for example from conda-forge";

    private static final String HOST = "127.0.0.1";
    private static final Duration START_LIMIT = Duration.ofMinutes(2);
    private static final Duration POLL = Duration.ofMillis(100);
    private static final List<String> SERVICES = List.of("s3", "filer", "master", "volume");

    private final Path directory;
    private final List<Integer> ports;
    private final String secretKey = UUID.randomUUID().toString();
    private final Process process;

    /** Returns the program, if it is on the PATH. */
    public static Optional<Path> program() {
        return Stream.of(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1))
                .map(directory -> Path.of(directory, "weed").toAbsolutePath())
                .filter(Files::isExecutable)
                .findFirst();
    }

    /** Starts a server with its data in a new directory, and waits until it accepts writes. */
    public static SeaweedFs start(Path directory) throws IOException, InterruptedException {
        return launch(directory, "");
    }

    /** Like {@link #start}, but objects can be listed and downloaded without a signature. */
    public static SeaweedFs startWithPublicReads(Path directory) throws IOException, InterruptedException {
        return launch(directory, ", {\"name\": \"anonymous\", \"actions\": [\"Read\", \"List\"]}");
    }

    private static SeaweedFs launch(Path directory, String moreIdentities) throws IOException, InterruptedException {
        SeaweedFs server = new SeaweedFs(Files.createDirectories(directory).toAbsolutePath(), moreIdentities);
        try {
            server.createBucket();
            return server;
        } catch (IOException | InterruptedException | RuntimeException e) {
            server.close();
            throw e;
        }
    }

    private SeaweedFs(Path directory, String moreIdentities) throws IOException {
        this.directory = directory;
        this.ports = FreePorts.onLoopback(2 * SERVICES.size());
        Files.writeString(directory.resolve("access-key"), ACCESS_KEY);
        Files.writeString(directory.resolve("secret-key"), secretKey);
        Files.writeString(directory.resolve("s3.json"), """
            {"identities": [{"name": "walnut", "credentials": [{"accessKey": "%s", "secretKey": "%s"}], "actions": ["Admin"]}%s]}
            """.formatted(ACCESS_KEY, secretKey, moreIdentities));
        List<String> command = new ArrayList<>(List.of(
                program().orElseThrow(() -> new IOException(MISSING)).toString(),
                "-logtostderr",
                "server",
                "-dir=" + directory,
                "-ip=" + HOST,
                "-ip.bind=" + HOST,
                "-master.telemetry=false",
                "-master.peers=none",
                "-master.volumeSizeLimitMB=1024",
                "-volume.max=100",
                "-volume.minFreeSpace=200MiB",
                "-filer.localSocket=filer.sock",
                "-s3",
                "-s3.config=s3.json",
                "-s3.port.iceberg=0",
                "-s3.localSocket=s3.sock"));
        for (int i = 0; i < SERVICES.size(); i++) {
            command.add("-" + SERVICES.get(i) + ".port=" + ports.get(i));
            command.add("-" + SERVICES.get(i) + ".port.grpc=" + ports.get(SERVICES.size() + i));
        }
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("weed.log").toFile());
        builder.environment().clear();
        this.process = builder.start();
    }

    /** Uses the filer's HTTP API, which needs no signature. */
    private void createBucket() throws IOException, InterruptedException {
        URI probe = URI.create(
                "http://" + HOST + ":" + ports.get(SERVICES.indexOf("filer")) + "/buckets/" + BUCKET + "/probe");
        long deadline = System.nanoTime() + START_LIMIT.toNanos();
        try (HttpClient http = HttpClient.newHttpClient()) {
            for (HttpRequest.Builder request : List.of(
                    HttpRequest.newBuilder(URI.create(endpoint() + "/status")),
                    HttpRequest.newBuilder(probe).PUT(HttpRequest.BodyPublishers.ofString("probe")),
                    HttpRequest.newBuilder(probe).DELETE())) {
                while (!succeeds(http, request.timeout(START_LIMIT).build())) {
                    if (!process.isAlive() || System.nanoTime() - deadline > 0) {
                        throw new IOException(
                                "SeaweedFS did not start:\n" + Files.readString(directory.resolve("weed.log")));
                    }
                    Thread.sleep(POLL);
                }
            }
        }
    }

    private static boolean succeeds(HttpClient http, HttpRequest request) throws InterruptedException {
        try {
            return http.send(request, HttpResponse.BodyHandlers.discarding()).statusCode() / 100 == 2;
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns the sizes of all objects by their paths, which begin with the bucket. Needs {@link #startWithPublicReads}. */
    public NavigableMap<String, Long> objects() throws IOException {
        Pattern object = Pattern.compile("<Key>([^<]*[^/])</Key>.*?<Size>(\\d+)</Size>");
        NavigableMap<String, Long> sizes = new TreeMap<>();
        String after = "";
        String page;
        do {
            URLConnection list = URI.create(endpoint() + "/" + BUCKET + "?list-type=2&start-after=" + after)
                    .toURL()
                    .openConnection();
            list.setReadTimeout((int) START_LIMIT.toMillis());
            try (InputStream in = list.getInputStream()) {
                page = new String(in.readAllBytes(), StandardCharsets.UTF_8);
            }
            for (Matcher found = object.matcher(page); found.find(); ) {
                after = found.group(1);
                sizes.put("/" + BUCKET + "/" + after, Long.valueOf(found.group(2)));
            }
        } while (page.contains("<IsTruncated>true"));
        return sizes;
    }

    public int port() {
        return ports.get(SERVICES.indexOf("s3"));
    }

    public String endpoint() {
        return "http://" + HOST + ":" + port();
    }

    public String secretKey() {
        return secretKey;
    }

    /** Returns the variables with which a command reaches this server. */
    public Map<String, String> variables() {
        return Map.of(
                "AWS_ENDPOINT_URL_S3", endpoint(), "AWS_ACCESS_KEY_ID", ACCESS_KEY, "AWS_SECRET_ACCESS_KEY", secretKey);
    }

    /** Returns the settings with which a node archives to this server. */
    public Map<String, String> tierSettings() {
        return Map.of(
                "tier.location", "s3://" + BUCKET + "/tier",
                "tier.s3.endpoint", endpoint(),
                "tier.s3.access-key-file", directory.resolve("access-key").toString(),
                "tier.s3.secret-key-file", directory.resolve("secret-key").toString());
    }

    @Override
    public void close() {
        Process _ = process.destroyForcibly().onExit().join();
        // SeaweedFS has no option to put these sockets elsewhere.
        for (int i = 0; i < SERVICES.size(); i++) {
            boolean _ = new File(
                            "/tmp/seaweedfs-" + SERVICES.get(i) + "-grpc-" + ports.get(SERVICES.size() + i) + ".sock")
                    .delete();
        }
    }
}
