package io.walnut.cli.server;

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates the AOT cache for the next start of a node that has none. {@code bin/walnut} names the file, in the cache directory of the user.
 * The training runs as {@code walnut aot-cache}, at the lowest priority, and only if the machine has room for it.
 */
final class CacheCreation {
    private static final Logger LOG = LoggerFactory.getLogger(CacheCreation.class);

    /** The node's own warm-up comes first, and a node that runs only briefly needs no cache. */
    private static final Duration DELAY = Duration.ofMinutes(2);

    private static final Duration TIMEOUT = Duration.ofMinutes(30);

    /** Of memory and of disk space: about twice what the training takes. */
    private static final long SPARE_BYTES = 4L << 30;

    /** Linux may share the processors equally among sessions, whatever the priority of their processes. So this starts one with a low priority. */
    private static final String LOWEST_PRIORITY = """
            [ -w /proc/self/autogroup ] && command -v setsid >/dev/null &&
              exec setsid sh -c 'echo 19 >/proc/self/autogroup; exec nice -n 19 "$@"' sh "$@"
            exec nice -n 19 "$@"
            """;

    private static final int CACHES_KEPT = 3;
    private static final Pattern AVAILABLE = Pattern.compile("MemAvailable: +(\\d+) kB");

    private final Path launcher;
    private final Path cache;
    private final Path directory;
    private final boolean tls;
    private final long neededBytes;

    CacheCreation(Path launcher, Path cache, boolean tls, long neededBytes) {
        this.launcher = launcher;
        this.cache = cache.toAbsolutePath().normalize();
        this.directory = this.cache.resolveSibling("");
        this.tls = tls;
        this.neededBytes = neededBytes;
    }

    static void startIfMissing(Path dataDirectory, boolean tls) {
        String cache = System.getProperty("walnut.node-cache");
        if (cache != null && !Files.exists(Path.of(cache))) {
            var creation = new CacheCreation(
                    Path.of(System.getProperty("walnut.home"), "bin", "walnut"), Path.of(cache), tls, SPARE_BYTES);
            Thread.ofPlatform().daemon().name("aot-cache").start(() -> creation.runLater(dataDirectory));
        }
    }

    /** The JVM's own warnings are off, because they would go to the standard output. */
    static void reportIfIgnored() {
        if (isIgnored(
                ManagementFactory.getRuntimeMXBean().getInputArguments(), System.getProperty("java.vm.info", ""))) {
            LOG.info(
                    "the JVM ignores the AOT cache, so this node starts more slowly. The cause is another JDK, jars that have been copied, or an option such as an agent,"
                            + " remote JMX, a flight recording, ZGC or a heap of 32 GiB or more. Unless it is an option, delete the cache or create it again");
        }
    }

    static boolean isIgnored(List<String> jvmOptions, String jvmInfo) {
        return !jvmInfo.contains("sharing")
                && jvmOptions.stream().anyMatch(option -> option.startsWith("-XX:AOTCache="));
    }

    private void runLater(Path dataDirectory) {
        try {
            Thread.sleep(DELAY);
            create(dataDirectory, spareMemory());
        } catch (IOException | InterruptedException | RuntimeException e) {
            LOG.info(
                    "no AOT cache was created: {}. Run 'walnut aot-cache' to start faster",
                    e instanceof FileSystemException ? e.toString() : e.getMessage());
        }
    }

    /** Does nothing if another node has created the cache, or is creating one. */
    void create(Path dataDirectory, long spareMemory) throws IOException, InterruptedException {
        if (directory.startsWith(dataDirectory.toAbsolutePath().normalize())) {
            throw new IOException(directory + " is in the data directory; set XDG_CACHE_HOME to another place");
        }
        Files.createDirectories(directory);
        try (var lock =
                FileChannel.open(directory.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            if (lock.tryLock() == null || Files.exists(cache)) {
                return;
            }
            long spareDisk = Files.getFileStore(directory).getUsableSpace();
            if (Math.min(spareMemory, spareDisk) < neededBytes) {
                throw new IOException("found " + (spareMemory >> 20) + " MiB of spare memory and " + (spareDisk >> 20)
                        + " MiB of free space in " + directory + ", expected " + (neededBytes >> 20) + " MiB of each");
            }
            deleteOldCaches();
            LOG.info("creating the AOT cache {} for the next start, with a temporary cluster on 127.0.0.1", cache);
            train();
            LOG.info("created the AOT cache {}", cache);
        }
    }

    private void train() throws IOException, InterruptedException {
        Path output = directory.resolve("training.log");
        var command = new ProcessBuilder(
                        "sh",
                        "-c",
                        LOWEST_PRIORITY,
                        "sh",
                        launcher.toString(),
                        "aot-cache",
                        "--tls=" + tls,
                        "--user-cache=" + cache)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile());
        command.environment().keySet().retainAll(Set.of("PATH", "HOME", "XDG_CACHE_HOME"));
        command.environment().put("JAVA_HOME", System.getProperty("java.home"));
        Process training = command.start();
        Set<ProcessHandle> nodes = new HashSet<>();
        try {
            Runtime.getRuntime().addShutdownHook(new Thread(training::destroy));
            for (long waited = 0; !training.waitFor(1, TimeUnit.SECONDS); waited++) {
                if (waited > TIMEOUT.toSeconds()) {
                    throw new IOException("the training takes too long; see " + output);
                }
                training.descendants().forEach(nodes::add);
            }
        } finally {
            training.destroy(); // it then ends its nodes, and deletes their files
        }
        if (training.exitValue() != 0) {
            nodes.forEach(ProcessHandle::destroyForcibly); // it may have been killed
            throw new IOException("the training has failed; see " + output);
        }
    }

    private void deleteOldCaches() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            for (Path old : files.filter(file -> file.toString().endsWith(".aot"))
                    .sorted(Comparator.comparingLong(file -> -file.toFile().lastModified()))
                    .skip(CACHES_KEPT - 1)
                    .toList()) {
                Files.delete(old);
                Files.deleteIfExists(Path.of(old + ".sum"));
            }
        }
    }

    /** Leaves the node as much memory off the heap as on it. The JVM knows the limit of a container or a systemd unit. */
    private static long spareMemory() throws IOException {
        long spare =
                ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getTotalMemorySize()
                        - 2 * Runtime.getRuntime().maxMemory();
        Path memory = Path.of("/proc/meminfo");
        Matcher available = AVAILABLE.matcher(Files.exists(memory) ? Files.readString(memory) : "");
        return Math.max(0, available.find() ? Math.min(spare, Long.parseLong(available.group(1)) << 10) : spare);
    }
}
