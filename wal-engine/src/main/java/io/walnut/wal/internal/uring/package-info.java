/**
 * A queue of durable writes through Linux's io_uring. It makes the system calls with the Foreign Function and Memory API and
 * needs no native library.
 *
 * <pre>
 * BackendSelector: chooses the storage of a directory
 * UringStorage, UringFile ── all other calls ──> FileChannelStorage
 *   UringWrites (the queue) ──> Ring ──> SystemCalls (Libc)
 * </pre>
 *
 * Imports {@code io.walnut.wal.io} and nothing else of the engine except the size of a block.
 */
@NullMarked
package io.walnut.wal.internal.uring;

import org.jspecify.annotations.NullMarked;
