package io.walnut.cli.group;

import io.walnut.client.DeadLetter;
import io.walnut.protocol.v1.DescribeGroupResponse.UnseenMoves;
import io.walnut.protocol.v1.DescribeGroupResponse.UnseenMoves.RemovedPosition;
import java.time.Instant;

/** Tells what a group may have done in the logs from which it has been removed, or which have been purged. */
record RemovedPositions(UnseenMoves answer) {
    /** Returns whether the group may have processed the record of a letter there, or in a copy of such a log. */
    boolean mayHaveProcessed(DeadLetter letter, Instant written) {
        long writtenMs = written.toEpochMilli();
        return answer.getRemovedList().stream()
                .filter(position -> canHaveHeld(position, letter, writtenMs))
                .anyMatch(position ->
                        letter.offset() < position.getSharedEnd() || wasMovedBack(position, letter, writtenMs));
    }

    private static boolean canHaveHeld(RemovedPosition position, DeadLetter letter, long writtenMs) {
        return position.getCreatedMs() <= writtenMs
                && writtenMs <= position.getRemovedMs()
                && letter.offset() < position.getEndOffset()
                && (position.getLog().isEmpty() || position.getLog().equals(letter.log()));
    }

    private static boolean wasMovedBack(RemovedPosition position, DeadLetter letter, long writtenMs) {
        return position.getRereadsList().stream()
                .anyMatch(reread -> !reread.getAssumed()
                        && reread.getOffset() <= letter.offset()
                        && writtenMs <= reread.getTimeMs());
    }

    /** Returns whether a letter is from before the cluster began to store removals. */
    boolean beginAfter(Instant written) {
        return written.toEpochMilli() <= answer.getRemovedSinceMs();
    }

    /** Returns whether the cluster has evicted a position that was removed after a letter. */
    boolean lackOneSince(Instant written) {
        return written.toEpochMilli() <= answer.getEvictedMs();
    }

    /** Like {@link #lackOneSince}, for positions in restored logs. */
    boolean lackCopySince(Instant written) {
        return written.toEpochMilli() <= answer.getEvictedCopyMs();
    }
}
