/**
 * Finds the batches of a log in the WAL. The newest locations are in the heap, and the others in immutable files.
 *
 * <pre>
 *  BatchIndex (heap) --IndexFileWriter--&gt; IndexFile --IndexMerge--&gt; IndexFile      LogBatches reads heap and files as one
 * </pre>
 *
 * This package uses the values of {@code io.walnut.wal.logs} and the storage interface. It knows no commands.
 */
@NullMarked
package io.walnut.wal.logs.index;

import org.jspecify.annotations.NullMarked;
