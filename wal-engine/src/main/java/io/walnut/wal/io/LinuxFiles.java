package io.walnut.wal.io;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Calls on files for which the JDK has no methods. They work on 64-bit Linux, if native access is enabled. */
final class LinuxFiles {
    private static final Logger LOG = LoggerFactory.getLogger(LinuxFiles.class);
    private static final int O_WRONLY_CLOEXEC = 0x80001;
    private static final int DONTNEED = 4;
    private static final int WRITE_AND_WAIT = 7;

    private LinuxFiles() {}

    @SuppressWarnings("restricted") // this is what native access is for
    private static final class Calls {
        static final MethodHandle OPEN = find(
                "open",
                FunctionDescriptor.of(JAVA_INT, ValueLayout.ADDRESS, JAVA_INT),
                Linker.Option.firstVariadicArg(2));
        static final MethodHandle ALLOCATE =
                find("fallocate", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG));
        static final MethodHandle ADVISE =
                find("posix_fadvise", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT));
        static final MethodHandle WRITE_OUT =
                find("sync_file_range", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT));
        static final MethodHandle CLOSE = find("close", FunctionDescriptor.of(JAVA_INT, JAVA_INT));

        private static MethodHandle find(String name, FunctionDescriptor type, Linker.Option... options) {
            Linker linker = Linker.nativeLinker();
            return linker.downcallHandle(linker.defaultLookup().findOrThrow(name), type, options);
        }
    }

    /** Returns false if it fails for any reason. Writing to the file then reports the reasons that matter, such as a full disk. */
    static boolean reserve(Path file, long bytes) {
        return call("fallocate", file, descriptor -> (int) Calls.ALLOCATE.invokeExact(descriptor, 0, 0L, bytes));
    }

    /** Removes the synced pages of a file from the page cache, if that is possible. */
    static void dropFromCache(Path file) {
        boolean _ =
                call("posix_fadvise", file, descriptor -> (int) Calls.ADVISE.invokeExact(descriptor, 0L, 0L, DONTNEED));
    }

    /** See {@link DirectIo#writeOut}. */
    static boolean writeOut(Path file) {
        return call("sync_file_range", file, descriptor ->
                (int) Calls.WRITE_OUT.invokeExact(descriptor, 0L, 0L, WRITE_AND_WAIT));
    }

    private interface Call {
        /** Returns 0 on success. */
        int on(int descriptor) throws Throwable;
    }

    private static boolean call(String name, Path file, Call call) {
        if (!"Linux".equals(System.getProperty("os.name"))
                || ValueLayout.ADDRESS.byteSize() != Long.BYTES
                || !LinuxFiles.class.getModule().isNativeAccessEnabled()
                || !file.getFileSystem().equals(FileSystems.getDefault())) {
            return false;
        }
        try (Arena arena = Arena.ofConfined()) {
            int descriptor = (int) Calls.OPEN.invokeExact(arena.allocateFrom(file.toString()), O_WRONLY_CLOEXEC);
            if (descriptor < 0) {
                return false;
            }
            int result = call.on(descriptor);
            return (int) Calls.CLOSE.invokeExact(descriptor) == 0 && result == 0;
        } catch (Throwable e) {
            LOG.debug("cannot call {} on {}", name, file, e);
            return false;
        }
    }
}
