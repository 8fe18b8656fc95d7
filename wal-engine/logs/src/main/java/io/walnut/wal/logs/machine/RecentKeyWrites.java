package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.Bytes;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.Result.AppendOutcome;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.state.LogState;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * The fingerprints of the keys that were last written to logs whose keys are indexed. They show whether a key may have changed between the lookup
 * for a {@link KeyChecks.Condition} and its command. Nothing is recorded until the first condition is applied. Used by the applying thread.
 */
final class RecentKeyWrites {
    static final int CAPACITY = 1 << 16;

    /** Stands for the keys of a batch without fingerprints. */
    private static final int ANY_KEY = 0x5bd1e995;

    /** Write number n is at n % CAPACITY. Empty while nothing is recorded. */
    private int[] ring = new int[0];
    /** The number of writes that the ring holds. */
    private int size;
    /** Rises only after the batch is visible to readers. */
    private volatile long count;

    /** For any thread. */
    long count() {
        return count;
    }

    /**
     * Returns the refusal of a batch with this condition, or null if the condition holds.
     *
     * @param scope identifies the log or the topic whose writes count
     * @param holder the log in which the key was found
     * @param elsewhere whether the key was expected in another log than that one
     */
    @Nullable
    AppendOutcome check(
            LogState log, KeyChecks.Condition condition, long scope, @Nullable LogState holder, boolean elsewhere) {
        begin();
        long found = condition.foundOffset();
        if (!log.policy().findsKeys()
                || mayHaveWritten(scope, condition.fingerprint(), condition.writeCount())
                || (found != KeyChecks.ABSENT && (holder == null || !holder.hasRecord(found)))) {
            return stale(log);
        }
        if (elsewhere && found == condition.expectedOffset() && holder != null) {
            return log.notAppended(
                    Reason.KEY_MISMATCH,
                    "the key is at offset " + found + " of '" + holder.name()
                            + "'; the append has not named that partition, and the key may have had the same offset in another one",
                    found);
        }
        return found == condition.expectedOffset()
                ? null
                : log.notAppended(
                        Reason.KEY_MISMATCH,
                        "in log '" + (holder == null ? log : holder).name() + "', the key is " + describe(found)
                                + "; the append expected it to be " + describe(condition.expectedOffset()),
                        found);
    }

    /**
     * Returns the refusal of a batch with these versions, or null if they hold.
     *
     * @param topicScope identifies the topic of the log, or is 0 if it has none
     */
    @Nullable
    AppendOutcome check(LogState log, KeyChecks.Versions versions, long topicScope) {
        begin();
        for (KeyChecks.VersionedKey key : versions.keys()) {
            long scope = key.ofTopic() ? topicScope : log.id;
            if (scope == 0 || mayHaveWritten(scope, key.fingerprint(), versions.writeCount())) {
                return stale(log);
            }
        }
        if (versions.failed() == KeyChecks.Versions.ALL_HOLD) {
            return null;
        }
        return log.notAppended(
                Reason.KEY_MISMATCH,
                "the version does not hold in '" + log.name()
                        + "': its key has changed, or it is from another log, or from before an undelete or a restore",
                versions.foundOffset());
    }

    private void begin() {
        if (ring.length == 0) {
            ring = new int[CAPACITY];
            forget();
        }
    }

    private static AppendOutcome stale(LogState log) {
        return log.notAppended(Reason.STALE_LOOKUP, "log '" + log.name() + "' changed while the key was looked up", 0);
    }

    private static String describe(long offset) {
        return offset == KeyChecks.ABSENT ? "absent" : "at offset " + offset;
    }

    private boolean mayHaveWritten(long scope, int fingerprint, long writeCount) {
        long end = count;
        if (writeCount < end - size || writeCount > end) {
            return true;
        }
        int key = inScope(scope, fingerprint);
        int anyKey = inScope(scope, ANY_KEY);
        for (long number = writeCount; number < end; number++) {
            int written = ring[slot(number)];
            if (written == key || written == anyKey) {
                return true;
            }
        }
        return false;
    }

    boolean records(LogState log) {
        return ring.length > 0 && log.policy().findsKeys();
    }

    /** Records a batch that has just been appended, once for its log and once for its topic. */
    void appended(AppendItem item, long[] scopes) {
        long next = count;
        ByteBuffer listed = item.keys().fingerprints();
        for (long scope : scopes) {
            if (listed == null) {
                ring[slot(next++)] = inScope(scope, ANY_KEY);
            } else {
                for (ByteBuffer rest = listed.slice().order(ByteOrder.LITTLE_ENDIAN); rest.hasRemaining(); ) {
                    ring[slot(next++)] = inScope(scope, rest.getInt());
                }
            }
        }
        size = (int) Math.min(Threshold.KEY_WRITES.or(CAPACITY), size + next - count);
        count = next;
    }

    /** Makes all earlier lookups stale, because some writes may not have been recorded. */
    void forget() {
        if (ring.length > 0) {
            long next = count + 1;
            size = 0;
            count = next;
        }
    }

    private static int inScope(long scope, int fingerprint) {
        return fingerprint + Long.hashCode(scope * 0x9E3779B97F4A7C15L);
    }

    private static int slot(long number) {
        return Math.floorMod(number, CAPACITY);
    }

    void checkInvariants(Violations violations) {
        violations.checkWithin(size, 0, Math.min(count, ring.length), "the recent writes of keys fit into their ring");
    }

    int imageBytes() {
        return 8 + 4 + size * Integer.BYTES;
    }

    void writeTo(ByteBuffer target) {
        long end = count;
        target.putLong(end).putInt(size);
        for (long number = end - size; number < end; number++) {
            target.putInt(ring[slot(number)]);
        }
    }

    void restore(Bytes source) throws MalformedException {
        long end = source.i64();
        size = source.i32();
        if (size < 0 || size > Threshold.KEY_WRITES.or(CAPACITY) || size > end) {
            throw new MalformedException("image: " + size + " of " + end + " writes of keys");
        }
        ring = new int[end == 0 ? 0 : CAPACITY];
        for (long number = end - size; number < end; number++) {
            ring[slot(number)] = source.i32();
        }
        count = end;
    }
}
