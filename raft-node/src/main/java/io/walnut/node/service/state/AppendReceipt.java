package io.walnut.node.service.state;

import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command.AppendItem;

/**
 * The acknowledgement of a batch, which is durable on a majority.
 *
 * @param duplicate whether the batch was a retry, and the offsets are those of the first attempt
 * @param token a read that demands this token sees the batch
 * @param logId the log that has the batch
 * @param outdatedRoute whether the batch was routed by a number of partitions that its topic no longer has
 */
public record AppendReceipt(
        long firstOffset,
        long nextOffset,
        long timestampMs,
        boolean duplicate,
        long token,
        long logId,
        boolean outdatedRoute) {
    public AppendReceipt(
            long firstOffset, long nextOffset, long timestampMs, boolean duplicate, long token, long logId) {
        this(firstOffset, nextOffset, timestampMs, duplicate, token, logId, false);
    }

    /** Returns the receipt for a batch that this node has applied, or throws the reason why it was not appended. */
    public static AppendReceipt of(Result.AppendOutcome outcome, AppendItem item, LogReplica replica)
            throws ServiceException {
        long logId = item.logId();
        if (replica.producers().isAmbiguous(item, outcome)) {
            throw replica.find(logId)
                    .map(ServiceException::ambiguousSequence)
                    .orElseGet(() -> ServiceException.of(
                            ServiceException.Code.OUTCOME_UNKNOWN, "the log was deleted during the append"));
        }
        return switch (outcome) {
            case Result.Appended(long first, long next, long timestampMs, boolean duplicate) ->
                new AppendReceipt(
                        first, next, timestampMs, duplicate, replica.appliedIndex(), logId, isOutdated(item, replica));
            case Result.NotAppended(Result.Rejection rejection) ->
                throw rejection.reason() == Result.Reason.OFFSET_MISMATCH
                        ? ServiceException.offsetMismatch(
                                withReadableEnd(rejection, logId, replica),
                                replica.logs().writerEpoch(logId))
                        : ServiceException.rejected(rejection);
        };
    }

    private static boolean isOutdated(AppendItem item, LogReplica replica) {
        int routedBy = item.keys().routedBy();
        return routedBy > 0
                && replica.logs().boundaries(item.logId()).last() > 0
                && replica.find(item.logId())
                        .flatMap(log -> replica.topics().of(log.name()))
                        .filter(topic -> topic.partitions() != routedBy)
                        .isPresent();
    }

    /**
     * Caps the end offset of a mismatch at the stable offset. Clients read up to the reported end and then use it as their expected offset,
     * so an open transaction must not hide any records below it.
     */
    private static Result.Rejection withReadableEnd(Result.Rejection mismatch, long logId, LogReplica replica) {
        long end = Math.min(
                mismatch.endOffset(),
                replica.find(logId).map(replica::stableOffset).orElse(Long.MAX_VALUE));
        return new Result.Rejection(mismatch.reason(), mismatch.message(), mismatch.startOffset(), end, end);
    }
}
