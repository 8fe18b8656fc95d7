package io.walnut.wal.io;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.charset.Charset;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Converts I/O errors of the JDK to typed exceptions. The JDK does not expose the error number, only the text that the C library
 * has for it. On Linux that text is in the language of the process's locale, so this class asks the C library for it.
 */
final class IoErrors {
    private static final Logger LOG = LoggerFactory.getLogger(IoErrors.class);

    /** The untranslated texts of glibc, musl, macOS and Windows. */
    private static final List<String> FULL = List.of(
            "No space left on device",
            "Disk quota exceeded",
            "Quota exceeded",
            "Disc quota exceeded",
            "There is not enough space");

    private static final int ENOSPC = 28;
    private static final int EDQUOT = 122;

    private IoErrors() {}

    /** Returns a {@link StorageFullException} if the device or the quota is full, and otherwise the error itself. */
    static IOException typed(IOException error, Path path) {
        String text = systemText(error);
        boolean full = text != null
                && (FULL.stream().anyMatch(text::startsWith)
                        || Translated.FULL.stream().anyMatch(text::startsWith));
        return full ? new StorageFullException("no space left for " + path + ": " + error.getMessage(), error) : error;
    }

    /** Returns the text without file names, which could contain anything; null if the type already says what happened. */
    private static @Nullable String systemText(IOException error) {
        if (error instanceof FileSystemException named) {
            return named.getReason();
        }
        return error.getClass() == IOException.class ? error.getMessage() : null;
    }

    /** Initialized by the first error that needs it, because the JDK prints a warning if native access is not enabled. */
    private static final class Translated {
        static final List<String> FULL = "Linux".equals(System.getProperty("os.name")) ? lookUp() : List.of();

        private static List<String> lookUp() {
            try {
                return List.of(strerror(ENOSPC), strerror(EDQUOT));
            } catch (Throwable e) {
                LOG.debug("cannot call strerror; an exceeded quota is recognised only by its English text", e);
                return provokeNoSpace();
            }
        }

        @SuppressWarnings("restricted") // the caller handles a refusal
        private static String strerror(int number) throws Throwable {
            Linker linker = Linker.nativeLinker();
            MethodHandle strerror = linker.downcallHandle(
                    linker.defaultLookup().findOrThrow("strerror"), FunctionDescriptor.of(ADDRESS, JAVA_INT));
            MemorySegment text = ((MemorySegment) strerror.invokeExact(number)).reinterpret(Integer.MAX_VALUE);
            int length = 0;
            while (text.get(JAVA_BYTE, length) != 0) {
                length++;
            }
            // MemorySegment.getString supports only the standard charsets, and a locale may have any.
            Charset charset = Charset.forName(System.getProperty("native.encoding"));
            return new String(text.asSlice(0, length).toArray(JAVA_BYTE), charset);
        }

        /** Every write to {@code /dev/full} fails with ENOSPC. */
        private static List<String> provokeNoSpace() {
            try (OutputStream full = Files.newOutputStream(Path.of("/dev/full"), StandardOpenOption.WRITE)) {
                full.write(0);
            } catch (FileSystemException e) {
                LOG.debug("cannot open /dev/full; a full disk is recognised only by its English text", e);
            } catch (IOException e) {
                return List.of(String.valueOf(e.getMessage()));
            }
            return List.of();
        }
    }
}
