package io.walnut.wal.internal.uring;

import java.lang.foreign.MemorySegment;
import java.nio.file.Path;

/**
 * The Linux system calls that the JDK does not offer. Each method returns the result of the call, or {@code -errno} if it
 * failed ({@link Errno}). Tests implement this interface to make calls fail.
 */
interface SystemCalls {

    /** Calls {@code io_uring_setup} and returns a descriptor. */
    int setup(int entries, MemorySegment parameters);

    /**
     * Calls {@code io_uring_enter} and returns the number of entries submitted.
     *
     * @param callState memory of the ring with the layout {@link Libc#CALL_STATE}, which receives errno
     */
    int enter(int ring, int submit, int complete, int flags, MemorySegment callState);

    /** Calls {@code mmap} for a shared mapping that can be read and written, and returns its address. */
    long map(int descriptor, long offset, long bytes);

    /** Calls {@code munmap}. */
    int unmap(long address, long bytes);

    /** Opens an existing file for writing with {@code O_DIRECT} and {@code O_DSYNC}, and returns a descriptor. */
    int openDirect(Path path);

    /** Calls {@code close}. */
    int close(int descriptor);

    /** Calls {@code statx} on a descriptor for the fields in {@code mask}. The target has 256 bytes. */
    int status(int descriptor, int mask, MemorySegment target);
}
