package io.walnut.client;

import io.walnut.protocol.v1.Cursor;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A named position in a log.
 *
 * @param name name of the cursor
 * @param offset offset of the next record to read
 * @param lag number of records from the cursor to the end of the log, without those that were trimmed or compacted, plus those that wait to be
 *     {@linkplain ConsumerGroups#redeliver delivered again}
 * @param moved when it was last moved, by the clock of the leader; null if that is not known
 * @param leaseOwner the owner of its lease, or null if it is not leased
 * @param leaseExpires from when another owner can take the lease, or null if it is not leased
 */
public record CursorInfo(
        String name,
        long offset,
        long lag,
        @Nullable Instant moved,
        @Nullable String leaseOwner,
        @Nullable Instant leaseExpires) {
    static CursorInfo of(Cursor cursor, io.walnut.protocol.v1.LogInfo log) {
        boolean leased = !cursor.getLeaseOwner().isEmpty();
        return new CursorInfo(
                cursor.getName(),
                cursor.getOffset(),
                cursor.hasLag()
                        ? cursor.getLag()
                        : log.getEndOffset() - Math.max(cursor.getOffset(), log.getStartOffset()),
                cursor.getMovedMs() == 0 ? null : Instant.ofEpochMilli(cursor.getMovedMs()),
                leased ? cursor.getLeaseOwner() : null,
                leased ? Instant.ofEpochMilli(cursor.getLeaseExpiresMs()) : null);
    }
}
