/**
 * The layouts of the files on disk with their readers and writers, one class for each. {@code docs/internals/format.md} describes the
 * format. Imports nothing else of the engine.
 */
@NullMarked
package io.walnut.wal.internal.format;

import org.jspecify.annotations.NullMarked;
