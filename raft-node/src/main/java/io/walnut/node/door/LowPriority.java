package io.walnut.node.door;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Lets a thread give way to all others. The JVM ignores {@link Thread#setPriority} on Linux, so this calls {@code setpriority(2)}. */
final class LowPriority {
    private static final Logger LOG = LoggerFactory.getLogger(LowPriority.class);
    private static final int PRIO_PROCESS = 0;
    private static final int NICEST = 19;

    private LowPriority() {}

    /** Cannot be undone, and is inherited by threads that this one starts. Does nothing on systems where it would affect the process. */
    @SuppressWarnings("restricted") // only if native access is enabled
    static void forThisThread() {
        if (!"Linux".equals(System.getProperty("os.name"))
                || !LowPriority.class.getModule().isNativeAccessEnabled()) {
            return;
        }
        try {
            Linker linker = Linker.nativeLinker();
            int _ = (int) linker.downcallHandle(
                            linker.defaultLookup().findOrThrow("setpriority"),
                            FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT))
                    .invokeExact(PRIO_PROCESS, 0, NICEST);
        } catch (Throwable e) {
            LOG.debug("cannot lower the priority of this thread", e);
        }
    }
}
