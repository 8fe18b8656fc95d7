package io.walnut.wal.internal.uring;

import io.walnut.wal.internal.format.Blocks;
import io.walnut.wal.io.Backend;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.Storage;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Locale;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens the storage of a directory and chooses its backend by trying io_uring. It may be unusable because the kernel is too
 * old, a container forbids the calls, the file system does not support direct I/O, or Java denies native access.
 *
 * <p>The choice and its reason are logged in one line and returned by {@link Storage#backend()}. The guarantees on durability
 * are the same for every backend.
 */
public final class BackendSelector {
    /**
     * System property that overrides the backend of the options: {@code auto}, {@code io_uring} or {@code portable}. A log that writes
     * through the page cache uses the portable backend with each of them.
     */
    public static final String PROPERTY = "walnut.wal.backend";

    /** Environment variable with the same meaning as {@link #PROPERTY}, which takes precedence. */
    public static final String VARIABLE = "WALNUT_WAL_BACKEND";

    private static final Logger LOG = LoggerFactory.getLogger(BackendSelector.class);
    private static final String PROBE_FILE = "io_uring.probe";
    private static final int STATX_BYTES = 256;
    private static final int STATX_MASK = 0;
    private static final int STATX_DIO_MEMORY_ALIGN = 152;
    private static final int STATX_DIO_OFFSET_ALIGN = 156;
    private static final int STATX_DIOALIGN = 0x2000;

    private BackendSelector() {}

    /**
     * The requested backend.
     *
     * @param by where it was requested: the options, the system property or the environment variable
     */
    private record Wanted(Backend backend, String by) {}

    /**
     * Opens a directory, and creates it if it is missing, like {@link FileChannelStorage#at(Path, boolean)}.
     *
     * @param wanted the backend to use unless the system property or the environment variable overrides it
     * @throws IOException if the directory cannot be used, or if io_uring was requested explicitly and cannot be used; the
     *     message says why
     */
    public static Storage open(Path directory, boolean pastPageCache, Backend wanted) throws IOException {
        return open(directory, pastPageCache, overridden(wanted, pastPageCache), Libc::new);
    }

    /** Opens a directory with the given system calls instead of the real ones, and ignores overrides. For tests. */
    static Storage open(Path directory, boolean pastPageCache, Backend wanted, Supplier<SystemCalls> calls)
            throws IOException {
        return open(directory, pastPageCache, new Wanted(wanted, "the options"), calls);
    }

    private static Storage open(Path directory, boolean pastPageCache, Wanted wanted, Supplier<SystemCalls> calls)
            throws IOException {
        Path absolute = directory.toAbsolutePath().normalize();
        Storage storage;
        if (wanted.backend == Backend.PORTABLE) {
            storage = FileChannelStorage.at(absolute, pastPageCache, "requested by " + wanted.by);
        } else {
            FileChannelStorage files = FileChannelStorage.at(absolute, pastPageCache);
            storage = choose(files, absolute, pastPageCache, wanted, calls);
        }
        LOG.info(
                "storage directory={} backend={} reason=\"{}\"",
                directory,
                storage.backend().backend(),
                storage.backend().reason());
        return storage;
    }

    private static Storage choose(
            FileChannelStorage files, Path directory, boolean pastPageCache, Wanted wanted, Supplier<SystemCalls> calls)
            throws IOException {
        String obstacle;
        if (!pastPageCache) {
            obstacle = "io_uring is slower through the page cache";
        } else {
            obstacle = obstacle(wanted.backend);
        }
        if (obstacle == null) {
            try {
                SystemCalls made = calls.get();
                probe(files, directory, made);
                return new UringStorage(files, directory, made, "a test write succeeded");
            } catch (IOException | UnsupportedOperationException | IllegalCallerException | NoSuchElementException e) {
                obstacle = e.getMessage();
            } catch (LinkageError e) { // wraps one of the exceptions above if it was thrown by a static initializer
                obstacle = String.valueOf(e.getCause() == null ? e : e.getCause());
            }
        }
        if (wanted.backend == Backend.IO_URING) {
            throw new IOException("io_uring is required by " + wanted.by + " but cannot be used in " + directory + ": "
                    + obstacle + "; fix that, or set the backend to auto or portable");
        }
        return FileChannelStorage.at(
                directory, pastPageCache, (pastPageCache ? "io_uring cannot be used: " : "") + obstacle);
    }

    private static Wanted overridden(Backend wanted, boolean pastPageCache) {
        String by = "the system property " + PROPERTY;
        String text = System.getProperty(PROPERTY);
        if (text == null) {
            by = "the environment variable " + VARIABLE;
            text = System.getenv(VARIABLE);
        }
        if (text == null || text.isBlank()) {
            return new Wanted(wanted, "the options");
        }
        return switch (text.strip().toLowerCase(Locale.ROOT)) {
            case "auto" -> new Wanted(Backend.AUTO, by);
            // An override holds for the whole process, which may also have logs that io_uring never serves.
            case "io_uring" -> new Wanted(pastPageCache ? Backend.IO_URING : Backend.AUTO, by);
            case "portable" -> new Wanted(Backend.PORTABLE, by);
            default ->
                throw new IllegalArgumentException(by + " must be auto, io_uring or portable, not \"" + text + "\"");
        };
    }

    /** Returns why io_uring cannot be used, as far as that is known without trying it; null if nothing speaks against it. */
    private static @Nullable String obstacle(Backend wanted) {
        String system = System.getProperty("os.name", "");
        String machine = System.getProperty("os.arch", "");
        if (!system.equals("Linux") || !(machine.equals("amd64") || machine.equals("aarch64"))) {
            return "it requires Linux on amd64 or aarch64, and this is " + system + " on " + machine;
        }
        // Without this permission the JDK prints a warning, and a later one will refuse. The default must not cause
        // either.
        if (wanted == Backend.AUTO && !BackendSelector.class.getModule().isNativeAccessEnabled()) {
            return "native access is not enabled: start Java with --enable-native-access="
                    + Objects.requireNonNullElse(
                            BackendSelector.class.getModule().getName(), "ALL-UNNAMED");
        }
        return null;
    }

    /**
     * Writes one block to a temporary file and reads it back. Synchronized because every call uses the same file name. The
     * file is deleted on return; after a crash the next call deletes it.
     */
    private static synchronized void probe(FileChannelStorage files, Path directory, SystemCalls calls)
            throws IOException {
        ByteBuffer block = ByteBuffer.allocateDirect(2 * Blocks.BYTES)
                .alignedSlice(Blocks.BYTES)
                .slice(0, Blocks.BYTES);
        for (int i = 0; i < Blocks.BYTES; i++) {
            block.put(i, (byte) (i * 31));
        }
        ByteBuffer read = ByteBuffer.allocate(Blocks.BYTES);
        if (files.exists(PROBE_FILE)) {
            files.delete(PROBE_FILE); // a crash left it
        }
        Path path = directory.resolve(PROBE_FILE);
        try (UringFile file = new UringFile(files.create(PROBE_FILE), path, calls)) {
            try {
                write(file, path, new UringWrites(calls, files.durableWrites(1), 1), calls, block);
                file.read(read, 0); // before the file is deleted: after an interrupt it is reopened by name
            } finally {
                files.delete(PROBE_FILE);
            }
        }
        if (!read.flip().equals(block.clear())) {
            throw new IOException("a test block was read back with different content");
        }
    }

    private static void write(UringFile file, Path path, UringWrites by, SystemCalls calls, ByteBuffer block)
            throws IOException {
        try (UringWrites writes = by) {
            int number = calls.openDirect(path);
            if (number < 0) {
                throw new IOException("open with O_DIRECT: " + Errno.text(-number));
            }
            try {
                checkAlignment(calls, number);
            } finally {
                calls.close(number);
            }
            Descriptor descriptor = file.take();
            if (descriptor == null) {
                throw new IOException("a second open with O_DIRECT failed");
            }
            if (!writes.begin(descriptor, path, block, 0, 0)) {
                throw new IOException("io_uring_enter is refused");
            }
            int _ = writes.await();
        }
    }

    /**
     * Checks that the file system accepts direct I/O in units of {@link Blocks#BYTES}. Kernels before 6.1 and some file
     * systems do not report the alignment; then the test write shows whether it works.
     */
    private static void checkAlignment(SystemCalls calls, int descriptor) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment status = arena.allocate(STATX_BYTES, Long.BYTES);
            int result = calls.status(descriptor, STATX_DIOALIGN, status);
            if (result < 0 || (status.get(ValueLayout.JAVA_INT, STATX_MASK) & STATX_DIOALIGN) == 0) {
                return;
            }
            int memory = status.get(ValueLayout.JAVA_INT, STATX_DIO_MEMORY_ALIGN);
            int offset = status.get(ValueLayout.JAVA_INT, STATX_DIO_OFFSET_ALIGN);
            if (memory == 0 || Blocks.BYTES % memory != 0 || offset == 0 || Blocks.BYTES % offset != 0) {
                throw new IOException("the file system requires direct I/O in units of " + offset + " bytes (memory "
                        + memory + "), not " + Blocks.BYTES);
            }
        }
    }
}
