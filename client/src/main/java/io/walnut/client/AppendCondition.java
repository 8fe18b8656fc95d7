package io.walnut.client;

import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.EncodedBatch;

/**
 * What must hold for an append to be accepted. Checked by the log itself, so no other append can come in between. Immutable.
 *
 * <pre>{@code
 * walnut.append("account-7", AppendCondition.endsAt(state.nextOffset()), Record.of(withdrawal));
 * }</pre>
 *
 * @param endOffset where the log must end, or -1 for anywhere
 * @param writerEpoch the epoch of the writer, or 0 for none
 */
public record AppendCondition(long endOffset, long writerEpoch) {
    static final long ANYWHERE = -1;
    static final AppendCondition NONE = new AppendCondition(ANYWHERE, 0);

    /** @throws IllegalArgumentException if a value is below the smallest one */
    public AppendCondition {
        if (endOffset < ANYWHERE || writerEpoch < 0) {
            throw new IllegalArgumentException("end offset " + endOffset + ", writer epoch " + writerEpoch
                    + "; expected an offset of -1 or more and an epoch of 0 or more");
        }
    }

    /**
     * The log must end at this offset, which the first record then gets. Otherwise the append fails with {@link
     * WalnutException.OffsetMismatch}, and nothing has been appended.
     */
    public static AppendCondition endsAt(long offset) {
        if (offset < 0) {
            throw new IllegalArgumentException("offset is " + offset + "; expected 0 or more");
        }
        return new AppendCondition(offset, 0);
    }

    /**
     * No writer with a higher epoch may have appended to the log or fenced it. Otherwise the append fails with {@link
     * WalnutException.Fenced}. An epoch that is higher than that of the log fences all earlier writers.
     */
    public static AppendCondition writerEpoch(long epoch) {
        return new AppendCondition(ANYWHERE, epoch);
    }

    /** Returns the same condition with this writer epoch. */
    public AppendCondition withWriterEpoch(long epoch) {
        return new AppendCondition(endOffset, epoch);
    }

    /** Returns the condition of the batch that directly follows so many records. */
    AppendCondition after(int records) {
        return endOffset == ANYWHERE
                ? this
                : new AppendCondition(endOffset + Math.min(records, Long.MAX_VALUE - endOffset), writerEpoch);
    }

    /** Begins the request to append a batch under this condition. */
    AppendRequest.Builder request(String log, EncodedBatch batch) {
        AppendRequest.Builder request =
                AppendRequest.newBuilder().setLog(log).setBatch(batch).setWriterEpoch(writerEpoch);
        return endOffset == ANYWHERE ? request : request.setExpectedOffset(endOffset);
    }
}
