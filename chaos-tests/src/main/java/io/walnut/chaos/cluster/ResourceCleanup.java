package io.walnut.chaos.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Removes what clusters have taken from the machine. Everything is found by its name, so this also works after the harness that
 * created it was killed. Disk images stay.
 */
final class ResourceCleanup {
    private static final Path NAMESPACES = Path.of("/run/netns");
    private static final Path LINKS = Path.of("/sys/class/net");
    private static final Path BLOCK_DEVICES = Path.of("/sys/block");
    private static final long EXIT_SECONDS = 10;

    private ResourceCleanup() {}

    /**
     * Removes the loop devices, mounts, links and namespaces whose names are accepted, and kills the processes in the namespaces.
     */
    static void remove(Predicate<String> names) throws IOException {
        List<String> namespaces = children(NAMESPACES, names);
        for (String namespace : namespaces) {
            for (String pid :
                    Commands.run("ip", "netns", "pids", namespace).lines().toList()) {
                ProcessHandle.of(Long.parseLong(pid.strip())).ifPresent(ResourceCleanup::kill);
            }
        }
        for (String device : children(BLOCK_DEVICES, name -> name.startsWith("loop"))) {
            if (names.test(image(device))) {
                detach("/dev/" + device);
            }
        }
        for (String link : children(LINKS, names)) {
            // Explicitly, because the kernel only removes it some time after the namespace of its other end.
            Commands.run("ip", "link", "del", link);
        }
        for (String namespace : namespaces) {
            Commands.run("ip", "netns", "del", namespace);
        }
    }

    /** Returns the name of the file behind a loop device; empty if there is none. */
    private static String image(String device) {
        try {
            String file = Files.readString(BLOCK_DEVICES.resolve(device).resolve("loop/backing_file"));
            return file.strip().replaceFirst(".*/", "");
        } catch (IOException e) {
            return ""; // its owner may have detached it a moment ago
        }
    }

    private static List<String> children(Path directory, Predicate<String> names) throws IOException {
        if (!Files.exists(directory)) {
            return List.of();
        }
        try (Stream<Path> children = Files.list(directory)) {
            return children.map(child -> child.getFileName().toString())
                    .filter(names)
                    .toList();
        }
    }

    private static void kill(ProcessHandle process) {
        process.destroyForcibly();
        try {
            process.onExit().get(EXIT_SECONDS, TimeUnit.SECONDS);
        } catch (TimeoutException | ExecutionException e) {
            // What the process still uses cannot be removed, and the command that tries reports that.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static void detach(String device) throws IOException {
        for (String mount :
                Files.readString(Path.of("/proc/self/mounts")).lines().toList()) {
            String[] fields = mount.split(" ", 3);
            if (fields[0].equals(device)) {
                String mountPoint = fields[1].replace("\\040", " ");
                LoopDisk.thaw(mountPoint);
                LoopDisk.unmount(mountPoint);
            }
        }
        Commands.run("losetup", "--detach", device);
    }
}
