/**
 * Verifies the files of a log, and makes its directory consistent after a crash or damage. Nothing here uses the mutex of an
 * open log.
 *
 * <pre>
 *  Recovery --&gt; SealedSegments, TailFile   classify the files, and change nothing
 *           --&gt; Salvage, RepairSource      find the good frames in damaged files and in copies
 *           --&gt; RecoveryWriter             seals the tail, writes the manifest, and deletes leftover files
 * </pre>
 *
 * An open log uses {@code FrameCheck} to scrub a segment and {@code RepairedSegment} to repair one. Does not import the engine.
 */
@NullMarked
package io.walnut.wal.internal.recovery;

import org.jspecify.annotations.NullMarked;
