package io.walnut.client;

import io.walnut.protocol.v1.Cursor;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A named position in a log.
 *
 * @param name name of the cursor
 * @param offset offset of the next record to read
 * @param lag number of offsets between the cursor and the end of the log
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
    static CursorInfo of(Cursor cursor, long endOffset) {
        boolean leased = !cursor.getLeaseOwner().isEmpty();
        return new CursorInfo(
                cursor.getName(),
                cursor.getOffset(),
                endOffset - cursor.getOffset(),
                cursor.getMovedMs() == 0 ? null : Instant.ofEpochMilli(cursor.getMovedMs()),
                leased ? cursor.getLeaseOwner() : null,
                leased ? Instant.ofEpochMilli(cursor.getLeaseExpiresMs()) : null);
    }
}
