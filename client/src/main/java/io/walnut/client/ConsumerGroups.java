package io.walnut.client;

import com.google.protobuf.ByteString;
import io.walnut.protocol.v1.CopyRecordRequest;
import io.walnut.protocol.v1.CopyRecordResponse;
import io.walnut.protocol.v1.DeleteGroupRequest;
import io.walnut.protocol.v1.DeleteGroupResponse;
import io.walnut.protocol.v1.DescribeGroupRequest;
import io.walnut.protocol.v1.DescribeGroupResponse;
import io.walnut.protocol.v1.GroupServiceGrpc;
import io.walnut.protocol.v1.GroupTotals;
import io.walnut.protocol.v1.ListGroupsRequest;
import io.walnut.protocol.v1.ListGroupsResponse;
import io.walnut.protocol.v1.RedeliverRequest;
import io.walnut.protocol.v1.RedeliverResponse;
import io.walnut.protocol.v1.SeekGroupRequest;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Lists, describes, moves and deletes consumer groups. A group is the cursors of one name in all logs, such as those of {@linkplain Worker
 * workers}, or a Kafka group. The name of a Kafka group has the prefix {@code kafka/}. A method that is given an unknown group throws
 * {@link WalnutException.LogNotFound}. Obtained from {@link Walnut#groups}. Thread-safe.
 */
public final class ConsumerGroups {
    /** How the consumers keep their positions. */
    public enum Kind {
        /** They move a cursor themselves. */
        CURSOR,
        /** They are {@linkplain Worker workers}. */
        WORKER,
        /** They are Kafka's consumers. */
        KAFKA,
        /** They take the jobs of a {@link JobQueue}, or are a Kafka share group. The lag is the number of unfinished jobs. */
        QUEUE
    }

    /**
     * The totals of a group, in the logs that the caller may see.
     *
     * @param topics the first 20 topics and logs in which the group has a position
     * @param lag the number of unread records
     * @param lagTime the age of the oldest unread record
     * @param deadLetterLogs the logs and topics that hold the group's dead letters. For workers, such a log is listed only after they have
     *     written their first dead letter to it
     * @param lettersToReplay the number of records in the dead-letter logs that no replay of this group has passed yet. If a log is shared,
     *     some of them may belong to other groups
     * @param paused whether the group is a paused queue
     * @param state the first that applies of "paused", "stopped", "failing", "behind" and "up-to-date". Empty from a cluster before 0.6.0
     */
    public record Summary(
            String name,
            Kind kind,
            List<String> topics,
            int members,
            int aliveMembers,
            long lag,
            Duration lagTime,
            List<String> deadLetterLogs,
            long lettersToReplay,
            boolean paused,
            String state) {
        /** Describes a group without its state. */
        public Summary(
                String name,
                Kind kind,
                List<String> topics,
                int members,
                int aliveMembers,
                long lag,
                Duration lagTime,
                List<String> deadLetterLogs,
                long lettersToReplay,
                boolean paused) {
            this(name, kind, topics, members, aliveMembers, lag, lagTime, deadLetterLogs, lettersToReplay, paused, "");
        }

        /** Describes a group without dead letters. */
        public Summary(
                String name,
                Kind kind,
                List<String> topics,
                int members,
                int aliveMembers,
                long lag,
                Duration lagTime) {
            this(name, kind, topics, members, aliveMembers, lag, lagTime, List.of(), 0, false);
        }
    }

    /**
     * A consumer.
     *
     * @param alive false for a worker whose lease has expired. Kafka's coordinator removes such a member instead
     * @param client the client id and address of a Kafka consumer, or empty
     */
    public record Member(String id, boolean alive, String client) {}

    /**
     * The next record of a group in one log.
     *
     * @param member the id of the member that has the log, or empty
     * @param toRedeliver the part of the lag that workers are to get {@linkplain #redeliver again}
     */
    public record Position(
            String log,
            long offset,
            long endOffset,
            long lag,
            Duration lagTime,
            String member,
            long toRedeliver,
            List<Reread> rereads) {
        /** Describes a position without redeliveries. */
        public Position(String log, long offset, long endOffset, long lag, Duration lagTime, String member) {
            this(log, offset, endOffset, lag, lagTime, member, 0, List.of());
        }
    }

    /**
     * Says that a group was moved back to an offset. A creation, an undelete or a restore counts as a move to 0.
     *
     * @param assumed true if no move is known, but none can be ruled out either, as after the upgrade to 0.6.0
     */
    public record Reread(long offset, Instant time, boolean assumed) {
        /** Returns whether the group may have processed the record of a dead letter that was written at a time. */
        public boolean mayHaveProcessed(DeadLetter letter, Instant written) {
            return letter.offset() >= offset && !written.isAfter(time);
        }
    }

    /**
     * Why a worker does not get past a record.
     *
     * @param offset that of the record, or of the first of the records that the handler got together
     * @param records the number of those records; 0 if the failure did not concern any
     * @param error empty if this client may not read the log
     * @param first when the current leader first heard of it
     */
    public record Failure(String log, long offset, int records, String error, Instant first, Instant last) {}

    /** A group with its members and positions, and up to 100 failures of its workers. */
    public record Description(Summary summary, List<Member> members, List<Position> positions, List<Failure> failures) {
        /** Describes a group without failures. */
        public Description(Summary summary, List<Member> members, List<Position> positions) {
            this(summary, members, positions, List.of());
        }
    }

    /**
     * The effect of a seek on one log.
     *
     * @param from empty if the group had no position in the log
     * @param lag after the seek
     */
    public record Move(String log, OptionalLong from, long to, long lag) {}

    private static final int COPYING_STATE_VERSION = 5;
    private static final int REDELIVERING_STATE_VERSION = 6;

    private final ClusterAccess cluster;
    private final RetryingCaller caller;

    ConsumerGroups(ClusterAccess cluster) {
        this.cluster = cluster;
        this.caller = new RetryingCaller(cluster);
    }

    /** Returns all groups, sorted by name. */
    public List<Summary> list() {
        List<Summary> groups = new ArrayList<>();
        var request = ListGroupsRequest.newBuilder();
        do {
            ListGroupsResponse page = caller.call(GroupServiceGrpc.getListGroupsMethod(), request.build());
            page.getGroupsList().forEach(totals -> groups.add(summary(totals)));
            request.setAfter(page.getNextAfter());
        } while (!request.getAfter().isEmpty());
        return groups;
    }

    /** Returns a group with its members and positions. */
    public Description describe(String group) {
        DescribeGroupResponse answer = caller.call(
                GroupServiceGrpc.getDescribeGroupMethod(),
                DescribeGroupRequest.newBuilder().setName(group).build());
        return new Description(
                summary(answer.getTotals()),
                answer.getMembersList().stream()
                        .map(member -> new Member(member.getId(), member.getAlive(), member.getClient()))
                        .toList(),
                answer.getPositionsList().stream()
                        .map(at -> new Position(
                                at.getLog(),
                                at.getOffset(),
                                at.getEndOffset(),
                                at.getLag(),
                                Duration.ofMillis(at.getLagMs()),
                                at.getMember(),
                                at.getToRedeliver(),
                                at.getRereadsList().stream()
                                        .map(each -> new Reread(
                                                each.getOffset(),
                                                Instant.ofEpochMilli(each.getTimeMs()),
                                                each.getAssumed()))
                                        .toList()))
                        .toList(),
                answer.getFailuresList().stream()
                        .map(at -> new Failure(
                                at.getLog(),
                                at.getOffset(),
                                at.getRecords(),
                                at.getError(),
                                Instant.ofEpochMilli(at.getFirstMs()),
                                Instant.ofEpochMilli(at.getLastMs())))
                        .toList());
    }

    /**
     * Returns the status of a group that is a queue: the counts summed over all its logs, and the settings in the first log. Empty if the
     * group is not a queue.
     */
    public Optional<QueueStatus> queue(String group) {
        var request = DescribeGroupRequest.newBuilder().setName(group).build();
        return Optional.of(caller.call(GroupServiceGrpc.getDescribeGroupMethod(), request)
                        .getQueuesList())
                .filter(queues -> !queues.isEmpty())
                .map(QueueStatus::of);
    }

    /**
     * Moves a group.
     *
     * @param log a log or topic, which the group need not have read before; null for all of the group's logs
     * @throws WalnutException.Refused if the group has a live member
     */
    public List<Move> seek(String group, @Nullable String log, OffsetSelector to) {
        return seek(group, log, to, false);
    }

    /** Returns what {@link #seek} would do, and changes nothing. */
    public List<Move> planSeek(String group, @Nullable String log, OffsetSelector to) {
        return seek(group, log, to, true);
    }

    private List<Move> seek(String group, @Nullable String log, OffsetSelector to, boolean dryRun) {
        var request = SeekGroupRequest.newBuilder()
                .setName(group)
                .setLog(log == null ? "" : LogNames.check(log))
                .setTo(to.protocol)
                .setDryRun(dryRun);
        return caller.call(GroupServiceGrpc.getSeekGroupMethod(), request.build()).getMovesList().stream()
                .map(move -> new Move(
                        move.getLog(),
                        move.hasFromOffset() ? OptionalLong.of(move.getFromOffset()) : OptionalLong.empty(),
                        move.getToOffset(),
                        move.getLag()))
                .toList();
    }

    /**
     * Deletes the positions of a group.
     *
     * @throws WalnutException.Refused if the group has a live member
     */
    public void delete(String group) {
        DeleteGroupResponse unused = caller.call(
                GroupServiceGrpc.getDeleteGroupMethod(),
                DeleteGroupRequest.newBuilder().setName(group).build(),
                cluster.newDeadline(),
                failure -> failure instanceof WalnutException.LogNotFound
                        ? DeleteGroupResponse.getDefaultInstance()
                        : null);
    }

    /**
     * Appends a stored record again, without the headers of a {@link DeadLetter}, and moves a cursor in the same step. Unlike {@link
     * Walnut#appendAll}, this also works for a record above the limits of the cluster, such as one from a Kafka producer.
     *
     * @param move it must have an expected offset
     * @return false if nothing was done, because the cluster's state is older than version 5
     * @throws WalnutException.RecordTooLarge if the record exceeds the limit of the target log
     * @throws WalnutException.OffsetTrimmed if the record no longer exists
     */
    public boolean replay(String log, long offset, String targetLog, CursorMove move) {
        return copy(log, offset, targetLog, List.of(), move.protocol());
    }

    /**
     * Has records delivered again to a group of workers or to a queue, and to nobody else. No log changes. The records arrive after the
     * later ones that the group has processed meanwhile. Workers must be of release 0.6.0 or later. Unlike {@code walnut group
     * redeliver}, this does not check whether the group has processed a record since its letter; see {@link Position#rereads}.
     *
     * @param offsets up to 1,000 in all, by log. Records that the group has yet to finish are left alone
     * @param move made in the same step, usually past the dead letters of the records. It must have an expected offset
     * @throws WalnutException.Refused if a record is gone, 100,000 are waiting in its log, workers read a compacted log, or the cluster's
     *     state is older than version 6
     */
    public void redeliver(String group, Map<LogInfo, List<Long>> offsets, CursorMove move) {
        if (!new StateVersionCheck(cluster)
                .hasReached(REDELIVERING_STATE_VERSION)) { // an older node would seem to be down
            throw ClientErrors.refused(
                    "the cluster's state is older than version " + REDELIVERING_STATE_VERSION
                            + ", which a redelivery needs. Upgrade all nodes to 0.6.0 or later, and run 'walnut upgrade finalize'");
        }
        var request = RedeliverRequest.newBuilder()
                .setGroup(LogNames.checkCursor(group))
                .setMove(move.protocol());
        offsets.forEach((log, some) -> request.addRecordsBuilder()
                .setLog(log.name())
                .setLogId(log.id())
                .addAllOffsets(some));
        RedeliverResponse unused = caller.call(GroupServiceGrpc.getRedeliverMethod(), request.build());
    }

    boolean copy(
            String log,
            long offset,
            String targetLog,
            List<Header> letterHeaders,
            io.walnut.protocol.v1.CursorMove move) {
        // Check the version first. An older node would seem to be down, and the call would wait until its deadline.
        if (new AdminCalls(cluster).status().stateVersion() < COPYING_STATE_VERSION) {
            return false;
        }
        var request = CopyRecordRequest.newBuilder()
                .setLog(LogNames.check(log))
                .setOffset(offset)
                .setTargetLog(LogNames.check(targetLog))
                .setMove(move);
        letterHeaders.forEach(header ->
                request.addLetterHeadersBuilder().setName(header.name()).setValue(ByteString.copyFrom(header.value())));
        CopyRecordResponse unused = caller.call(GroupServiceGrpc.getCopyRecordMethod(), request.build());
        return true;
    }

    private static Summary summary(GroupTotals totals) {
        Kind kind = switch (totals.getKind()) {
            case CONSUMER_KIND_WORKER -> Kind.WORKER;
            case CONSUMER_KIND_KAFKA -> Kind.KAFKA;
            case CONSUMER_KIND_QUEUE -> Kind.QUEUE;
            case CONSUMER_KIND_CURSOR, UNRECOGNIZED -> Kind.CURSOR;
        };
        return new Summary(
                totals.getName(),
                kind,
                List.copyOf(totals.getTopicsList()),
                totals.getMembers(),
                totals.getAliveMembers(),
                totals.getLag(),
                Duration.ofMillis(totals.getLagMs()),
                List.copyOf(totals.getDeadLetterLogsList()),
                totals.getLettersToReplay(),
                totals.getPaused(),
                totals.getState());
    }
}
