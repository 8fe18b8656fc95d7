package io.walnut.node.local;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The ahead-of-time cache of the JVM (JEP 483, 514, 515). It contains the classes that an earlier run has loaded and linked, and
 * its profiles of methods, which halves the time that a node takes to start. The JVM uses it only with the same JDK and the same
 * jars, and starts without it otherwise.
 */
final class AotCache {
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

    /** Returns the JVM options to start with the cache of this distribution, or none if there is no distribution or no cache. */
    static List<String> optionsToUse() {
        String home = System.getProperty("walnut.home");
        if (home == null || !Files.exists(of(Path.of(home)))) {
            return List.of();
        }
        // Without warnings about a cache that the JVM cannot use.
        return List.of("-XX:AOTCache=" + of(Path.of(home)), "-Xlog:aot*=off,cds*=off");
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
