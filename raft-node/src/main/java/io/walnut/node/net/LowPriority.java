package io.walnut.node.net;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Lets a thread give way to others. The JVM ignores {@link Thread#setPriority} on Linux, so this calls {@code setpriority(2)}. */
public enum LowPriority {
    /** For work that must go on. Beside a busy thread, it still gets a tenth of a core. */
    BACKGROUND(10),
    /** For work that may as well stop. */
    LOWEST(19);

    private static final Logger LOG = LoggerFactory.getLogger(LowPriority.class);
    private static final int PRIO_PROCESS = 0;

    private final int nice;

    LowPriority(int nice) {
        this.nice = nice;
    }

    /** Cannot be undone, and is inherited by threads that this one starts. Does nothing on systems where it would affect the process. */
    @SuppressWarnings("restricted") // only if native access is enabled
    public void forThisThread() {
        if (!"Linux".equals(System.getProperty("os.name"))
                || !LowPriority.class.getModule().isNativeAccessEnabled()) {
            return;
        }
        try {
            Linker linker = Linker.nativeLinker();
            int _ = (int) linker.downcallHandle(
                            linker.defaultLookup().findOrThrow("setpriority"),
                            FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT))
                    .invokeExact(PRIO_PROCESS, 0, nice);
        } catch (Throwable e) {
            LOG.debug("cannot lower the priority of this thread", e);
        }
    }
}
