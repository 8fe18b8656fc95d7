package io.walnut.wal.io;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Calls {@code fallocate}, for which the JDK has no method. Works on 64-bit Linux, if native access is enabled. */
final class Fallocate {
    private static final Logger LOG = LoggerFactory.getLogger(Fallocate.class);
    private static final int O_WRONLY_CLOEXEC = 0x80001;

    private Fallocate() {}

    @SuppressWarnings("restricted") // this is what native access is for
    private static final class Calls {
        static final MethodHandle OPEN = find(
                "open",
                FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.ADDRESS, ValueLayout.JAVA_INT),
                Linker.Option.firstVariadicArg(2));
        static final MethodHandle ALLOCATE = find(
                "fallocate",
                FunctionDescriptor.of(
                        ValueLayout.JAVA_INT,
                        ValueLayout.JAVA_INT,
                        ValueLayout.JAVA_INT,
                        ValueLayout.JAVA_LONG,
                        ValueLayout.JAVA_LONG));
        static final MethodHandle CLOSE =
                find("close", FunctionDescriptor.of(ValueLayout.JAVA_INT, ValueLayout.JAVA_INT));

        private static MethodHandle find(String name, FunctionDescriptor type, Linker.Option... options) {
            Linker linker = Linker.nativeLinker();
            return linker.downcallHandle(linker.defaultLookup().findOrThrow(name), type, options);
        }
    }

    /** Returns false if it fails for any reason. Writing to the file then reports the reasons that matter, such as a full disk. */
    static boolean reserve(Path file, long bytes) {
        if (!"Linux".equals(System.getProperty("os.name"))
                || ValueLayout.ADDRESS.byteSize() != Long.BYTES
                || !Fallocate.class.getModule().isNativeAccessEnabled()
                || !file.getFileSystem().equals(FileSystems.getDefault())) {
            return false;
        }
        try (Arena arena = Arena.ofConfined()) {
            int descriptor = (int) Calls.OPEN.invokeExact(arena.allocateFrom(file.toString()), O_WRONLY_CLOEXEC);
            if (descriptor < 0) {
                return false;
            }
            int allocated = (int) Calls.ALLOCATE.invokeExact(descriptor, 0, 0L, bytes);
            return (int) Calls.CLOSE.invokeExact(descriptor) == 0 && allocated == 0;
        } catch (Throwable e) {
            LOG.debug("cannot reserve space for {}", file, e);
            return false;
        }
    }
}
