package io.walnut.node.kafka.records;

import com.google.common.base.Suppliers;
import io.walnut.pem.Musl;
import io.walnut.wal.internal.compress.Compressor;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.apache.kafka.common.errors.UnsupportedCompressionTypeException;
import org.apache.kafka.common.record.internal.CompressionType;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.xerial.snappy.OSInfo;
import org.xerial.snappy.Snappy;
import org.xerial.snappy.SnappyError;
import org.xerial.snappy.SnappyLoader;

/**
 * Loads the native libraries of Snappy and Zstandard before Kafka's classes use them. Those would try only the temporary directory,
 * which may be mounted noexec, and a class that has failed to initialise stays unusable. Thread-safe.
 */
final class NativeCodecs {
    private static final Logger LOG = LoggerFactory.getLogger(NativeCodecs.class);

    /** System properties that name the directories to try. */
    private static final List<String> DIRECTORIES =
            List.of(SnappyLoader.KEY_SNAPPY_TEMPDIR, "java.io.tmpdir", "user.home", "user.dir");

    private static final Supplier<Optional<String>> SNAPPY_FAILURE = once(NativeCodecs::loadSnappy);
    private static final Supplier<Optional<String>> ZSTD_FAILURE =
            once(() -> Compressor.zstd(1).close());

    private NativeCodecs() {}

    /** Throws {@link UnsupportedCompressionTypeException} if this machine cannot load the codec. Cheap after the first call. */
    static void load(CompressionType codec) {
        Optional<String> failure = switch (codec) {
            case SNAPPY -> SNAPPY_FAILURE.get();
            case ZSTD -> ZSTD_FAILURE.get();
            case NONE, GZIP, LZ4 -> Optional.empty();
        };
        if (failure.isPresent()) {
            throw new UnsupportedCompressionTypeException(failure.get());
        }
    }

    private static Supplier<Optional<String>> once(Runnable load) {
        return Suppliers.memoize(() -> {
            try {
                load.run();
                return Optional.empty();
            } catch (IllegalStateException | LinkageError | SnappyError e) {
                LOG.error("a codec of Kafka clients is not available: {}", e.getMessage());
                return Optional.of(String.valueOf(e.getMessage()));
            }
        });
    }

    private static void loadSnappy() {
        if (System.getProperty(SnappyLoader.KEY_SNAPPY_LIB_PATH) != null) {
            var _ = Snappy.maxCompressedLength(0);
            return;
        }
        List<String> failures = new ArrayList<>();
        for (String property : DIRECTORIES) {
            String directory = System.getProperty(property);
            try {
                if (directory != null) {
                    loadSnappyIn(Path.of(directory).toAbsolutePath());
                    return;
                }
            } catch (IOException | UnsatisfiedLinkError e) {
                failures.add(e.toString());
            }
        }
        throw new IllegalStateException("cannot load the Snappy library: " + failures
                + "; name a writable directory that is not mounted noexec with -D" + SnappyLoader.KEY_SNAPPY_TEMPDIR
                + "=DIR");
    }

    /** Deletes the file at once. snappy-java would leave one behind whenever the node is killed. */
    @SuppressWarnings("restricted")
    private static void loadSnappyIn(Path directory) throws IOException {
        String name = System.mapLibraryName("snappyjava");
        Path file = Files.createTempFile(directory, "walnut-", name);
        try {
            try (InputStream in = openSnappy(name);
                    OutputStream out = Files.newOutputStream(file)) {
                in.transferTo(out);
            }
            System.load(file.toString());
            System.setProperty(SnappyLoader.KEY_SNAPPY_LIB_PATH, directory.toString());
            System.setProperty(
                    SnappyLoader.KEY_SNAPPY_LIB_NAME, file.getFileName().toString());
            var _ = Snappy.maxCompressedLength(0); // initialises the class, which finds the file already loaded
        } finally {
            if (!file.toFile().delete()) { // Windows cannot delete a library that is in use
                file.toFile().deleteOnExit();
            }
        }
    }

    private static InputStream openSnappy(String name) {
        // snappy-java would choose the library for musl wherever musl is installed, even beside glibc.
        String platform =
                OSInfo.getNativeLibFolderPathForCurrentOS().replace("-musl", "") + (Musl.isInUse() ? "-musl" : "");
        InputStream in = SnappyLoader.class.getResourceAsStream("native/" + platform + "/" + name);
        if (in == null) {
            throw new IllegalStateException(
                    "there is no Snappy library for " + platform + "; use another compression.type, or name the"
                            + " directory of a " + name + " with -D" + SnappyLoader.KEY_SNAPPY_LIB_PATH + "=DIR");
        }
        return in;
    }
}
