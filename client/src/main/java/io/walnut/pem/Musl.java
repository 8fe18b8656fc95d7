package io.walnut.pem;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/**
 * Keeps Netty from loading BoringSSL where the C library is musl, as on Alpine Linux. The build that comes with gRPC calls
 * functions that only glibc has, such as {@code __strdup}, and loading it crashes the JVM instead of throwing an exception.
 */
public final class Musl {
    private static final String NO_BORINGSSL = "io.grpc.netty.shaded.io.netty.handler.ssl.noOpenSsl";
    private static final boolean IN_USE = isInUse();

    private Musl() {}

    /**
     * On musl, makes Netty use the JDK's TLS, unless the user has set Netty's property. Call it before building a TLS context.
     * Choosing the provider for each context would not be enough, because gRPC and Netty load the library to see if it is there.
     */
    public static void avoidBoringSsl() {
        if (IN_USE) {
            System.getProperties().putIfAbsent(NO_BORINGSSL, "true");
        }
    }

    /** Returns whether this process has loaded musl. Its files prove nothing, because a system with glibc may have them as well. */
    public static boolean isInUse() {
        try (Stream<String> mappings = Files.lines(Path.of("/proc/self/maps"), StandardCharsets.ISO_8859_1)) {
            return mappings.anyMatch(line -> line.contains("/ld-musl-") || line.endsWith("musl/libc.so"));
        } catch (IOException | UncheckedIOException | SecurityException notLinux) {
            return false;
        }
    }
}
