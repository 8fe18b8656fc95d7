/**
 * An open log. Its parts share one mutex, so they are package-private. {@code Wal} calls {@code Engine}, which creates the
 * parts, and {@code EngineState} describes what the mutex guards.
 *
 * <pre>
 *  append       BatchAppender --&gt; WriteGroup --&gt; GroupWriter --&gt; segment --&gt; DurableNotifier
 *               SyncThread writes the batches that no caller waits for; SegmentRoller begins the next segment
 *  read         RecordReader, LogCursor, GapCursor, Replay
 *  change       SegmentChanges (truncate, trim, roll) and SegmentTransfers (checkpoint, adopt), one at a time in ExclusiveChanges
 *  rewrite      Compactor, SegmentRewriter and OnlineRepair write a new file, and SegmentReplacement puts it into the log
 *  background   SegmentFiles seals segments and writes the manifest; NextSegment prepares a file; Scrubber verifies
 * </pre>
 *
 * Imports the other internal packages, the storage interface, and the options, values and exceptions of the API, but not
 * {@code Wal}.
 *
 * <p>The package is large because splitting it would make the mutex and its state public. The options, values and exceptions are
 * released API and cannot move down, so this package and {@code io.walnut.wal} depend on each other. Merging the two would remove
 * that cycle, but would mix about 50 internal classes into the API. {@code ServiceLoader} would only hide the cycle, and would
 * make the library harder to shade.
 */
@NullMarked
package io.walnut.wal.internal.engine;

import org.jspecify.annotations.NullMarked;
