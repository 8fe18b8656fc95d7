package io.walnut.node.kafka.group;

import com.google.common.collect.LinkedHashMultimap;
import com.google.common.collect.SetMultimap;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.coordinator.CoordinatorLog;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import org.apache.kafka.common.errors.CoordinatorLoadInProgressException;
import org.apache.kafka.common.errors.NotCoordinatorException;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.requests.TransactionResult;
import org.apache.kafka.coordinator.group.generated.OffsetCommitKey;
import org.jspecify.annotations.Nullable;

/**
 * The offsets that the coordinator holds back because it has not been told the outcome of their transaction. Thread-safe.
 *
 * <p>The state machine ends transactions, and the log has no markers. The outcome is therefore derived from the log: a batch that no
 * open transaction contains was committed if its records exist, and aborted if they are gone. A committed batch that a compaction has
 * removed looks aborted, which has the same effect, because later records have replaced all of its offsets. Unlike a notification, this
 * cannot be missed during a timeout, a lost response or a change of leader.
 */
final class PendingOffsets {
    private final CoordinatorLog log;
    private final GroupHeap heap;

    // Guarded by this. The keys are producer ids.
    private final Map<Long, Unsettled> transactions = new HashMap<>();
    private final Map<Long, CommitAttempt> attempts = new HashMap<>();

    /** For each key, the transactions whose record can still take effect, in the order of these records. Guarded by this. */
    private final SetMultimap<ApiMessage, Unsettled> writers = LinkedHashMultimap.create();

    /** The names of the topics whose old offsets the coordinator is deleting. Guarded by this. */
    private Set<String> beingRemoved = Set.of();

    /** One TxnOffsetCommit. The coordinator reports success even if the state machine has rejected its batch. */
    static final class CommitAttempt {
        final Set<String> topics;
        volatile @Nullable ServiceException rejection;

        CommitAttempt(Set<String> topics) {
            this.topics = topics;
        }
    }

    private enum BatchState {
        OPEN,
        COMMITTED,
        ABORTED
    }

    /** The place of a batch in the log. Empty if the batch was rejected. */
    private record BatchRange(long from, long to) {}

    private static final class Unsettled {
        final ProducerEpoch producer;
        final List<BatchRange> batches = new ArrayList<>();
        final Map<ApiMessage, GroupRecord> records = new HashMap<>();

        @Nullable
        CommitAttempt appending;

        @Nullable
        CompletableFuture<?> completion;

        Unsettled(ProducerEpoch producer) {
            this.producer = producer;
        }
    }

    PendingOffsets(CoordinatorLog log, GroupHeap heap) {
        this.log = log;
        this.heap = heap;
    }

    synchronized void loaded(ProducerEpoch producer, long fromOffset, List<GroupRecord> records) {
        add(producer, records).batches.add(new BatchRange(fromOffset, fromOffset + records.size()));
    }

    synchronized CommitAttempt beginAttempt(long producerId, Set<String> topics) {
        if (!Collections.disjoint(beingRemoved, topics)) {
            throw new CoordinatorLoadInProgressException(
                    "the offsets of an earlier topic are being deleted; try again");
        }
        var attempt = new CommitAttempt(topics);
        if (attempts.putIfAbsent(producerId, attempt) != null) {
            throw new CoordinatorLoadInProgressException(
                    "an earlier commit of this producer is in progress; try again");
        }
        return attempt;
    }

    synchronized void endAttempt(long producerId) {
        attempts.remove(producerId);
    }

    /**
     * Returns those of the names under which no offset is pending, and keeps that true until {@link #endRemoval}. The coordinator deletes the
     * offsets of a topic by its name, so it would otherwise also delete those of a later topic.
     */
    synchronized Set<String> beginRemoval(Collection<String> topics) {
        beingRemoved = new HashSet<>(topics);
        if (!topics.isEmpty()) {
            attempts.values().forEach(attempt -> beingRemoved.removeAll(attempt.topics));
            for (Unsettled transaction : transactions.values()) {
                for (ApiMessage key : transaction.records.keySet()) {
                    if (key instanceof OffsetCommitKey offset) {
                        beingRemoved.remove(offset.topic());
                    }
                }
            }
        }
        return Set.copyOf(beingRemoved);
    }

    synchronized void endRemoval() {
        beingRemoved = Set.of();
    }

    /** Registers a batch that is about to be appended. {@link #appended} or {@link #rejected} must follow. */
    synchronized void appending(ProducerEpoch producer, List<GroupRecord> records) {
        Unsettled earlier = transactions.get(producer.producerId());
        if (earlier != null
                && (earlier.appending != null || earlier.completion != null || !earlier.producer.equals(producer))) {
            // This is the one retryable exception that the coordinator does not log as an error.
            throw new NotCoordinatorException("earlier offsets of this producer are not settled yet; try again");
        }
        CommitAttempt attempt = Objects.requireNonNull(attempts.get(producer.producerId()));
        add(producer, records).appending = attempt;
    }

    private Unsettled add(ProducerEpoch producer, List<GroupRecord> records) {
        Unsettled transaction = transactions.computeIfAbsent(producer.producerId(), _ -> new Unsettled(producer));
        for (GroupRecord record : records) {
            GroupRecord replaced = transaction.records.put(record.key(), record);
            writers.remove(record.key(), transaction);
            writers.put(record.key(), transaction);
            heap.add(heapBytes(record) - (replaced == null ? 0 : heapBytes(replaced)));
        }
        return transaction;
    }

    /** Both this class and the coordinator keep the record. */
    private static long heapBytes(GroupRecord record) {
        return 2L * GroupHeap.heapBytes(record);
    }

    synchronized void appended(long producerId, long firstOffset, long nextOffset) {
        Unsettled transaction = Objects.requireNonNull(transactions.get(producerId));
        transaction.batches.add(new BatchRange(firstOffset, nextOffset));
        transaction.appending = null;
    }

    synchronized void rejected(long producerId, ServiceException reason) {
        Objects.requireNonNull(Objects.requireNonNull(transactions.get(producerId)).appending).rejection = reason;
        appended(producerId, 0, 0);
    }

    /**
     * Tells the coordinator the outcome of each transaction that this node knows to have ended. If the future fails, the coordinator
     * must be loaded again.
     */
    synchronized CompletableFuture<?> settle(
            BiFunction<ProducerEpoch, TransactionResult, CompletableFuture<?>> complete) {
        Map<Long, OffsetRanges> open = new HashMap<>();
        if (!transactions.isEmpty()) {
            log.openTransactions().forEach(each -> open.put(each.producer().producerId(), each.offsets()));
        }
        List<CompletableFuture<?>> completions = new ArrayList<>();
        for (Unsettled transaction : transactions.values()) {
            if (transaction.completion == null) {
                OffsetRanges stillOpen = open.getOrDefault(transaction.producer.producerId(), OffsetRanges.NONE);
                Set<BatchState> states = EnumSet.noneOf(BatchState.class);
                transaction.batches.forEach(batch -> states.add(state(batch, stillOpen)));
                boolean committed = states.contains(BatchState.COMMITTED);
                if (states.size() > 1 || (committed && transaction.appending != null)) {
                    // The coordinator can only commit or abort all offsets of a producer together.
                    return CompletableFuture.failedFuture(ServiceException.unavailable("the offsets of producer "
                            + transaction.producer.producerId() + " have different outcomes"));
                }
                if (transaction.appending != null || states.contains(BatchState.OPEN)) {
                    continue;
                }
                transaction.completion = complete.apply(
                        transaction.producer, committed ? TransactionResult.COMMIT : TransactionResult.ABORT);
            }
            completions.add(transaction.completion);
        }
        return CompletableFuture.allOf(completions.toArray(CompletableFuture<?>[]::new));
    }

    private BatchState state(BatchRange batch, OffsetRanges open) {
        if (open.next(batch.from) < batch.to) {
            return BatchState.OPEN;
        }
        return log.countRecords(batch.from, batch.to) > 0 ? BatchState.COMMITTED : BatchState.ABORTED;
    }

    /** Notes records outside a transaction. As in the coordinator, the last record of a key counts, and not the last commit. */
    synchronized void written(List<GroupRecord> records) {
        records.forEach(record -> writers.removeAll(record.key()));
    }

    /** Returns those records of a committed transaction that no later record has replaced. */
    synchronized List<GroupRecord> commit(long producerId) {
        Unsettled transaction = Objects.requireNonNull(transactions.get(producerId));
        List<GroupRecord> current = transaction.records.values().stream()
                .filter(record -> writers.containsEntry(record.key(), transaction))
                .toList();
        for (GroupRecord record : current) {
            Set<Unsettled> ofKey = writers.get(record.key());
            ofKey.removeAll(ofKey.stream()
                    .takeWhile(other -> !other.equals(transaction))
                    .collect(Collectors.toSet()));
        }
        return current;
    }

    /** Forgets a transaction once the readers of the coordinator see its outcome. */
    synchronized void settled(long producerId) {
        Unsettled transaction = Objects.requireNonNull(transactions.remove(producerId));
        for (GroupRecord record : transaction.records.values()) {
            heap.add(-heapBytes(record));
            writers.remove(record.key(), transaction);
        }
    }
}
