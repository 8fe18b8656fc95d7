package io.walnut.wal.internal.compress;

import com.github.luben.zstd.util.Native;
import java.io.File;
import java.util.List;

/**
 * The native library of Zstandard. To load it, zstd-jni unpacks it from its jar to a directory. That fails if the directory
 * is mounted noexec, like /tmp on hardened hosts and in some containers. Unlike for LZ4, there is no implementation in Java
 * to fall back to.
 */
final class ZstdLibrary {
    /** System properties that name further directories to try. The unpacked file is deleted as soon as it is loaded. */
    private static final List<String> FALLBACKS = List.of("user.home", "user.dir");

    private static volatile boolean loaded;

    private ZstdLibrary() {}

    /**
     * Loads the library unless it is already loaded. Must be called before any use of {@code Zstd}, which never tries again
     * after it has failed once.
     *
     * @throws IllegalStateException if the library cannot be loaded from any directory; the message says what to change
     */
    static void load() {
        if (!loaded) { // without the lock, because every decompression comes here
            loadOnce();
            loaded = true;
        }
    }

    private static synchronized void loadOnce() {
        if (Native.isLoaded()) {
            return;
        }
        LinkageError failure;
        try {
            Native.load();
            return;
        } catch (LinkageError e) {
            failure = e;
        }
        for (String property : FALLBACKS) {
            try {
                Native.load(new File(System.getProperty(property)));
                return;
            } catch (LinkageError e) {
                failure.addSuppressed(e);
            }
        }
        throw new IllegalStateException(
                "cannot load the Zstandard library from " + System.getProperty("java.io.tmpdir") + ", "
                        + System.getProperty("user.home") + " or " + System.getProperty("user.dir")
                        + ": each is mounted noexec or not writable; set another directory with -DZstdTempFolder=DIR",
                failure);
    }
}
