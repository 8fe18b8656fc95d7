package io.walnut.cli.queue;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.charset.Charset;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Calls functions of the C library on 64-bit Linux and macOS. The Java type of each argument stands for its C type. Thread-safe. */
@SuppressWarnings("restricted") // the launcher allows native access
final class Libc {
    static final boolean MAC_OS = System.getProperty("os.name", "").startsWith("Mac");

    /** The encoding with which the JVM has decoded its arguments, and encodes file names. */
    static final Charset NAMES = Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8"));

    private static final Map<String, MethodHandle> FUNCTIONS = new ConcurrentHashMap<>();

    private Libc() {}

    /** Calls a function that returns an {@code int}, or a size that fits into one. */
    static int call(String function, Object... arguments) {
        return (int) invoke(function, JAVA_INT, arguments);
    }

    /** Calls a function whose result does not matter, or that cannot fail with these arguments. */
    static void run(String function, Object... arguments) {
        int _ = call(function, arguments);
    }

    /** Calls a function that returns a string or a null pointer. */
    static @Nullable String text(Charset charset, String function, Object... arguments) {
        var text = (MemorySegment) invoke(function, ADDRESS, arguments);
        return text.address() == 0 ? null : text.reinterpret(Integer.MAX_VALUE).getString(0, charset);
    }

    private static Object invoke(String function, MemoryLayout result, Object... arguments) {
        MethodHandle handle = FUNCTIONS.computeIfAbsent(function, _ -> {
            Linker linker = Linker.nativeLinker();
            MemoryLayout[] layouts = Stream.of(arguments).map(Libc::layout).toArray(MemoryLayout[]::new);
            return linker.downcallHandle(
                    linker.defaultLookup().findOrThrow(function), FunctionDescriptor.of(result, layouts));
        });
        try {
            return handle.invokeWithArguments(arguments);
        } catch (Throwable e) {
            throw new LinkageError("cannot call " + function, e);
        }
    }

    private static MemoryLayout layout(Object argument) {
        return switch (argument) {
            case Short _ -> JAVA_SHORT;
            case Integer _ -> JAVA_INT;
            case Long _ -> JAVA_LONG;
            default -> ADDRESS;
        };
    }
}
