package io.walnut.cli.group;

import com.google.common.hash.Hashing;
import com.google.common.primitives.Longs;
import io.walnut.client.DeadLetter;
import io.walnut.protocol.v1.DescribeGroupResponse.UnseenMoves.RemovedPosition;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds the logs of dead letters among those from which their group has been removed, or which have been purged. */
final class RemovedPositions {
    private final Map<Long, List<RemovedPosition>> byNameHash;

    /** Those whose logs may have had other names, because they have returned or are older than the upgrade. */
    private final List<RemovedPosition> renamable;

    RemovedPositions(List<RemovedPosition> all) {
        this.byNameHash = all.stream().collect(Collectors.groupingBy(RemovedPosition::getNameHash));
        this.renamable = all.stream()
                .filter(at -> at.getHasReturned() || at.getNamedMs() > at.getCreatedMs())
                .toList();
    }

    /** Returns those whose logs had the name in a letter, and a record at its offset. */
    Stream<RemovedPosition> named(DeadLetter letter, Instant written) {
        return byNameHash.getOrDefault(hash(letter.log()), List.of()).stream()
                .filter(at -> canHaveHeld(at, letter, written));
    }

    /** Returns the one whose log is known to be that of a letter. */
    Optional<RemovedPosition> known(DeadLetter letter, Instant written) {
        return named(letter, written)
                .filter(at -> at.getNamedMs() < written.toEpochMilli())
                .findAny();
    }

    /** Returns those whose logs may be that of a letter, under any name. */
    Stream<RemovedPosition> possible(DeadLetter letter, Instant written) {
        long writtenMs = written.toEpochMilli();
        return Stream.concat(
                named(letter, written),
                renamable.stream().filter(at -> writtenMs <= at.getNamedMs() && canHaveHeld(at, letter, written)));
    }

    private static long hash(String name) {
        return Longs.fromByteArray(
                Hashing.sha256().hashString(name, StandardCharsets.UTF_8).asBytes());
    }

    private static boolean canHaveHeld(RemovedPosition at, DeadLetter letter, Instant written) {
        long writtenMs = written.toEpochMilli();
        return at.getCreatedMs() <= writtenMs && writtenMs <= at.getRemovedMs() && letter.offset() < at.getEndOffset();
    }

    /** Returns whether the group may have processed the record of a letter since, in that position's log or in a copy of it. */
    static boolean mayHaveProcessed(RemovedPosition at, DeadLetter letter, Instant written) {
        return letter.offset() < at.getSharedEnd()
                || at.getRereadsList().stream()
                        .anyMatch(reread -> !reread.getAssumed()
                                && reread.getOffset() <= letter.offset()
                                && written.toEpochMilli() <= reread.getTimeMs());
    }
}
