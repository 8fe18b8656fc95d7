/**
 * Compression and decompression of the records of a batch. Imports the compression libraries, and nothing of the engine.
 *
 * <p>The formats are standard, so the libraries can be replaced without changing the files. LZ4 comes from lz4-java. It uses
 * native code only if the JVM was started with {@code --enable-native-access}, so it never causes a warning. Zstandard comes from
 * zstd-jni and is native only. aircompressor is about as fast, but its Java code calls {@code sun.misc.Unsafe}, which a later JDK
 * will remove.
 */
@NullMarked
package io.walnut.wal.internal.compress;

import org.jspecify.annotations.NullMarked;
