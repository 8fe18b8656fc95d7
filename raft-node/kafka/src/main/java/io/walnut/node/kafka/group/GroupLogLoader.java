package io.walnut.node.kafka.group;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.coordinator.CoordinatorLog;
import io.walnut.wal.logs.OpenTransaction;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.record.BatchView;
import io.walnut.wal.record.MalformedRecordException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.coordinator.common.runtime.CoordinatorLoader;
import org.apache.kafka.coordinator.common.runtime.CoordinatorPlayback;
import org.apache.kafka.coordinator.common.runtime.CoordinatorRecord;
import org.apache.kafka.coordinator.group.generated.OffsetCommitKey;
import org.apache.kafka.coordinator.group.generated.OffsetCommitValue;
import org.apache.kafka.coordinator.group.generated.ShareGroupStatePartitionMetadataValue;

/**
 * Replays the group log into a new coordinator. Aborted offsets are gone from the log, and committed ones are replayed like those
 * outside transactions. For one thread, apart from {@link #load}.
 */
final class GroupLogLoader implements CoordinatorLoader<CoordinatorRecord> {
    private static final ProducerEpoch NO_PRODUCER = new ProducerEpoch(-1, -1);

    private final CoordinatorLog log;
    private final Topics topics;
    private final PendingOffsets pending;
    private final Consumer<GroupRecord> committed;
    private final CompletableFuture<CoordinatorPlayback<CoordinatorRecord>> playback = new CompletableFuture<>();
    private final CompletableFuture<LoadSummary> summary = new CompletableFuture<>();
    private final long startMs = System.currentTimeMillis();
    private long recordCount;
    private long sizeBytes;

    GroupLogLoader(CoordinatorLog log, Topics topics, PendingOffsets pending, Consumer<GroupRecord> committed) {
        this.log = log;
        this.topics = topics;
        this.pending = pending;
        this.committed = committed;
    }

    @Override
    public CompletableFuture<LoadSummary> load(
            TopicPartition partition, CoordinatorPlayback<CoordinatorRecord> target) {
        // If the coordinator asks again, it has unloaded its state and is about to be shut down. It must not become
        // active empty.
        return playback.complete(target) ? summary : new CompletableFuture<>();
    }

    /** Completes when the coordinator is ready for {@link #replay}. */
    CompletableFuture<?> requested() {
        return playback;
    }

    /** @param checkCancelled is run before each page, and throws to end the replay */
    void replay(Runnable checkCancelled) throws ServiceException, MalformedRecordException {
        List<OpenTransaction> open = log.openTransactions();
        long endOffset = log.inherited().endOffset();
        long offset = log.inherited().startOffset();
        while (offset < endOffset) {
            checkCancelled.run();
            List<Runnable> release = new ArrayList<>();
            try {
                RecordPage page = log.read(offset, release::add);
                for (RecordPage.Run run : page.runs()) {
                    replayRun(run, Math.max(offset, run.baseOffset()), open);
                }
                offset = page.nextOffset();
            } finally {
                release.forEach(Runnable::run);
            }
        }
        // Otherwise a compaction could remove an old delete after the value that it deletes has been replayed.
        if (recordCount != log.countRecords(0, endOffset)) {
            throw ServiceException.unavailable("records were removed from the log while it was being read");
        }
        if (endOffset > 0) {
            playback.join().updateLastWrittenOffset(endOffset);
            playback.join().updateLastCommittedOffset(endOffset);
        }
    }

    private void replayRun(RecordPage.Run run, long fromOffset, List<OpenTransaction> open)
            throws MalformedRecordException {
        ProducerEpoch producer = open.stream()
                .filter(transaction -> transaction.offsets().next(fromOffset) == fromOffset)
                .map(OpenTransaction::producer)
                .findAny()
                .orElse(NO_PRODUCER);
        List<GroupRecord> records = new ArrayList<>();
        BatchView view = new BatchView().over(run.bytes());
        while (view.next()) {
            long offset = run.baseOffset() + view.ordinal();
            if (offset >= fromOffset) {
                GroupRecord record = decode(view, offset, run.timestampMs());
                translateTopicIds(record);
                playback.join().replay(offset, producer.producerId(), (short) producer.epoch(), record.content());
                records.add(record);
                sizeBytes += record.sizeBytes();
            }
        }
        recordCount += records.size();
        if (producer.equals(NO_PRODUCER)) {
            pending.written(records);
            records.forEach(committed);
        } else {
            pending.loaded(producer, fromOffset, records);
        }
    }

    private static GroupRecord decode(BatchView view, long offset, long timeMs) {
        try {
            OffsetLogs.Commit[] commit = {new OffsetLogs.Commit(null, timeMs)};
            view.eachHeader((name, value) -> {
                if (name.equals(GroupRecord.LOG_HEADER)) {
                    commit[0] = OffsetLogs.Commit.in(GroupRecord.decodeLog(Utils.toArray(value)));
                }
            });
            return GroupRecord.decode(
                            Utils.toArray(Objects.requireNonNull(view.key())),
                            view.deletes() ? null : Utils.toArray(view.value()))
                    .with(commit[0]);
        } catch (RuntimeException e) {
            throw new IllegalStateException(
                    "found an unknown record at offset " + offset + " of log '" + Groups.LOG_NAME
                            + "', expected one of a consumer group; if a newer version has written it, upgrade this node",
                    e);
        }
    }

    /** Assignments need no translation, because the coordinator computes new ones when the ids of their topics have changed. */
    private void translateTopicIds(GroupRecord record) {
        if (record.value() instanceof OffsetCommitValue offset) {
            offset.setTopicId(topics.translate(offset.topicId(), ((OffsetCommitKey) record.key()).topic()));
        } else if (record.value() instanceof ShareGroupStatePartitionMetadataValue share) {
            Stream.concat(share.initializingTopics().stream(), share.initializedTopics().stream())
                    .forEach(topic -> topic.setTopicId(topics.translate(topic.topicId(), topic.topicName())));
            share.deletingTopics()
                    .forEach(topic -> topic.setTopicId(topics.translate(topic.topicId(), topic.topicName())));
        }
    }

    /** Lets the coordinator become active. */
    void finish() {
        summary.complete(new LoadSummary(startMs, System.currentTimeMillis(), 0, recordCount, sizeBytes));
    }

    @Override
    public void close() {}
}
