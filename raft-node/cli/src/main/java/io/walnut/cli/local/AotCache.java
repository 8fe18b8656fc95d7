package io.walnut.cli.local;

import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Arrays;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The ahead-of-time cache of the JVM (JEP 483, 514, 515). It contains the classes that an earlier run has loaded and linked, and
 * its profiles of methods, which halves the time that a node takes to start.
 *
 * <p>The JVM ignores a cache of another JDK. But before 25.0.4 it does not check the jars, and runs the classes in the cache even
 * if the jars have been replaced (JDK-8377932). So the checksums of the jars are stored beside the cache, and the cache is used
 * only while they match. {@code bin/walnut} makes the same check, which is why they are the output of {@code cksum}.
 *
 * <p>Sizes and modification times would be cheaper to compare, but a rebuilt jar can keep both. The launcher sorts the class
 * path, because a JVM that checks the jars requires the same order.
 *
 * <p>A native image would start faster still, but would give up JFR, agents, and the same JVM in tests and production. Fewer
 * dependencies would help little, because most of the classes belong to Ratis, gRPC and the JDK.
 */
final class AotCache {
    private static final Logger LOG = LoggerFactory.getLogger(AotCache.class);

    /**
     * A compiler directive for the training, in which the code that loads and generates classes is hot because there is no cache yet.
     * Every later start would optimize that code in vain.
     */
    private static final String NOT_HOT = """
            {match: ["java/lang/classfile/*.*", "jdk/internal/classfile/*.*", "jdk/internal/constant/*.*",
                     "java/lang/invoke/MethodType*.*", "java/lang/invoke/InvokerBytecodeGenerator.*",
                     "java/util/zip/Zip*.*", "java/util/jar/*.*", "jdk/internal/jimage/*.*", "jdk/internal/loader/*.*"],
             c2: {Exclude: true}}
            """;

    private AotCache() {}

    /** Returns the path of the cache in a distribution. */
    static Path of(Path home) {
        return home.resolve("lib").resolve("walnut.aot");
    }

    private static Path checksumFile(Path cache) {
        return cache.resolveSibling("walnut.aot.jars");
    }

    /**
     * Returns the JVM options to start with the cache of this distribution, or else with that of this user. If the launcher has named a
     * user's cache that is missing, they let the node create it.
     */
    static List<String> optionsToUse() {
        String home = System.getProperty("walnut.home");
        String own = System.getProperty("walnut.node-cache");
        if (own != null) {
            return Files.exists(Path.of(own))
                    ? optionsFor(Path.of(own))
                    : List.of("-Dwalnut.home=" + home, "-Dwalnut.node-cache=" + own);
        }
        return home == null || Boolean.getBoolean("walnut.no-cache") ? List.of() : optionsToUse(of(Path.of(home)));
    }

    static List<String> optionsToUse(Path cache) {
        return fitsJars(cache) ? optionsFor(cache) : List.of();
    }

    private static List<String> optionsFor(Path cache) {
        return List.of(
                "-XX:AOTCache=" + cache,
                // Without warnings about a cache that the JVM cannot use.
                "-Xlog:aot*=off,cds*=off",
                // JDK 25 would run the cache's machine code on processors that it was not made for (JDK-8388703).
                "-XX:+UnlockDiagnosticVMOptions",
                "-XX:-AOTAdapterCaching");
    }

    private static boolean fitsJars(Path cache) {
        Path recorded = checksumFile(cache);
        try {
            // A cache that is newer than the checksums was made by a version that does not write them.
            return Files.getLastModifiedTime(cache).compareTo(Files.getLastModifiedTime(recorded)) <= 0
                    && Arrays.equals(Files.readAllBytes(recorded), checksumJars(cache));
        } catch (IOException e) {
            LOG.debug("not using {}", cache, e);
            return false;
        }
    }

    /** Returns the checksum, size and name of each jar beside the cache. */
    static byte[] checksumJars(Path cache) throws IOException {
        return cksum(cache, "-- *.jar");
    }

    /** Runs {@code cksum} in the directory of a file. The words for the shell may refer to that file as {@code $0}. */
    private static byte[] cksum(Path file, String words) throws IOException {
        Path directory = file.toAbsolutePath().resolveSibling("");
        ProcessBuilder builder = new ProcessBuilder(
                        "sh", "-c", "exec cksum " + words, file.toAbsolutePath().toString())
                .directory(directory.toFile())
                .redirectError(ProcessBuilder.Redirect.DISCARD);
        builder.environment().put("LC_ALL", "C"); // for the order of the names
        Process process = builder.start();
        try (InputStream output = process.getInputStream()) {
            byte[] checksums = output.readAllBytes();
            if (process.onExit().join().exitValue() != 0) {
                throw new IOException("cannot compute the checksums of the files in " + directory
                        + "; check that they are readable and that cksum is on the PATH");
            }
            return checksums;
        }
    }

    /**
     * Replaces the cache. If this is interrupted, no cache is used until it is repeated.
     *
     * @param checksums the result of {@link #checksumJars} from before the new cache was made
     */
    static void install(Path created, Path cache, byte[] checksums) throws IOException {
        Files.deleteIfExists(checksumFile(cache));
        move(created, cache);
        Files.write(checksumFile(cache), checksums);
    }

    /** Replaces the cache of a user. The launcher deletes it unless it has the checksum that is stored beside it. */
    static void installForUser(Path created, Path cache) throws IOException {
        Files.write(cache.resolveSibling(cache.getFileName() + ".sum"), cksum(created, "<\"$0\""));
        move(created, cache);
    }

    /** Syncs the file first, because a JVM may crash on a cache that a power cut has left incomplete. */
    private static void move(Path created, Path cache) throws IOException {
        try (FileChannel file = FileChannel.open(created)) {
            file.force(true);
        }
        Files.move(created, cache, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    }

    /** Returns the JVM options to write a cache when the JVM ends. Creates a file for them in the same directory. */
    static List<String> optionsToCreate(Path cache) throws IOException {
        Path directive = Files.writeString(cache.resolveSibling("compiler-directive.json"), NOT_HOT);
        return List.of(
                "-XX:AOTCacheOutput=" + cache,
                "-XX:+UnlockDiagnosticVMOptions",
                "-XX:CompilerDirectivesFile=" + directive);
    }
}
