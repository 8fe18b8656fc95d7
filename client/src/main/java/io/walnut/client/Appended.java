package io.walnut.client;

import io.walnut.protocol.v1.AppendResponse;
import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The acknowledgement of appended records. Every later read sees them, unless it accepts old data.
 *
 * <p>{@link #equals} ignores the durability and the token, which can differ between two answers for the same records.
 *
 * @param firstOffset offset of the first record
 * @param nextOffset offset after the last record
 * @param timestamp when the records were appended, by the clock of the leader
 * @param duplicate whether an earlier attempt of the same call had already appended them, but its answer was lost
 * @param durability how safe the records were when the node answered
 * @param token lets a read at any node see the records ({@code ReadOptions.after}). A higher token includes all lower ones, of
 *     any log. 0 if the node is too old to send one
 */
public record Appended(
        long firstOffset, long nextOffset, Instant timestamp, boolean duplicate, Durability durability, long token) {
    /** How safe acknowledged records are. */
    public enum Durability {
        /** The records are synced to the disks of a majority of the nodes. */
        MAJORITY_SYNCED,
        /** The node named a level that this version of the client does not know. */
        UNKNOWN
    }

    /** Creates the acknowledgement of records that a majority has synced, without a token. */
    public Appended(long firstOffset, long nextOffset, Instant timestamp, boolean duplicate) {
        this(firstOffset, nextOffset, timestamp, duplicate, Durability.MAJORITY_SYNCED, 0);
    }

    static Appended of(AppendResponse answer) {
        Durability durability = switch (answer.getDurability()) {
            case DURABILITY_MAJORITY_SYNCED -> Durability.MAJORITY_SYNCED;
            case DURABILITY_UNSPECIFIED, UNRECOGNIZED -> Durability.UNKNOWN;
        };
        return new Appended(
                answer.getFirstOffset(),
                answer.getNextOffset(),
                Instant.ofEpochMilli(answer.getTimestampMs()),
                answer.getDuplicate(),
                durability,
                answer.getToken());
    }

    /** Returns the number of records. */
    public long count() {
        return nextOffset - firstOffset;
    }

    Appended withoutLast(int records) {
        return new Appended(firstOffset, nextOffset - records, timestamp, duplicate, durability, token);
    }

    /** Returns the acknowledgement of one of the records, counted from 0. */
    Appended ofRecord(int index) {
        return new Appended(firstOffset + index, firstOffset + index + 1, timestamp, duplicate, durability, token);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Appended that
                && firstOffset == that.firstOffset
                && nextOffset == that.nextOffset
                && timestamp.equals(that.timestamp)
                && duplicate == that.duplicate;
    }

    @Override
    public int hashCode() {
        return Objects.hash(firstOffset, nextOffset, timestamp, duplicate);
    }
}
