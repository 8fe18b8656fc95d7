package io.walnut.wal.logs.check;

import java.util.Map;

/**
 * A fixed size that a test can lower, so that a small state reaches the code of a large one. The real value is a constant of the class that
 * uses it. A node never lowers one, and no setting leads here.
 *
 * <p>The lowered values are scoped to a call, not passed to constructors. Some of them decide the result of a command, so everything that
 * applies commands must agree on them, including the offline tools that create their own state.
 */
public enum Threshold {
    // These change only where and how something is stored, or how much is done in one step.
    CHUNK_BYTES,
    INDEX_LEAF_BYTES,
    INDEX_CHILDREN,
    INDEX_MERGE_WIDTH,
    INDEX_STEP_BATCHES,
    OPEN_INDEX_FILES,
    IMAGE_LOGS,
    NAME_BLOCK_LOGS,
    CHUNK_RANGES,
    CHUNK_PACKS,
    PACKED_PRODUCERS,
    UNPACKED_LOGS,
    LOGS_PER_COMMAND,
    HEAP_EXTENTS,
    PAGE_EXTENTS,
    HEAP_KEYS,
    KEY_FILE_RECORDS,
    KEY_BLOCK_ENTRIES,
    COMPACTION_KEY_BYTES,
    COMPACTION_RANGES,
    SORTED_RECORDS,
    SORT_BLOCK_ROWS,
    READ_BATCHES,
    FILES_AT_ONCE,

    // These decide the results of commands.
    PRODUCERS,
    NAMED_PRODUCERS,
    CURSORS,
    LOCKED_JOBS,
    WAITING_JOBS,
    TRANSACTIONAL_IDS,
    KEY_WRITES,
    HEAP_IDEMPOTENCY_KEYS,
    UNSTORED_IDEMPOTENCY_KEYS;

    private static final ScopedValue<Map<Threshold, Integer>> LOWERED = ScopedValue.newInstance();

    /** Returns the real value, unless a test has lowered it. */
    public int or(int real) {
        return (int) or((long) real);
    }

    /** Returns the real value, unless a test has lowered it. */
    public long or(long real) {
        Integer lowered = LOWERED.isBound() ? LOWERED.get().get(this) : null;
        return lowered == null ? real : Math.min(lowered, real);
    }

    /** Returns a scope in which these values hold. Threads that are started in it do not inherit them. */
    public static ScopedValue.Carrier lowering(Map<Threshold, Integer> values) {
        return ScopedValue.where(LOWERED, Map.copyOf(values));
    }

    /** Returns the scope of the calling thread, for use in another one. */
    public static ScopedValue.Carrier currentScope() {
        return ScopedValue.where(LOWERED, LOWERED.orElse(Map.of()));
    }
}
