package io.walnut.node.kafka.produce;

import com.google.common.base.Ticker;
import com.google.common.cache.CacheBuilder;
import io.walnut.node.kafka.wire.KafkaPort;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.cluster.LeadershipView;
import io.walnut.node.service.producer.ProducerOperations;
import io.walnut.wal.logs.ProducerPosition;
import java.time.Duration;
import java.util.Map;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.ProduceResponseData.PartitionProduceResponse;
import org.apache.kafka.common.protocol.Errors;
import org.jspecify.annotations.Nullable;

/**
 * Lets a producer continue its sequence in a log that has forgotten it, or was created again. Thread-safe.
 *
 * <p>Kafka accepts any batch of a producer that it does not know, so a batch can overtake an earlier one that has failed. Here, only the
 * producer's oldest unacknowledged batch may be the first. In a cluster, an even older one may be on its way to another node. The batch
 * is therefore refused once, which makes the client retry its batches in order.
 */
final class UnknownProducers {
    /** The table takes at most 1/32 of the heap, even with the longest names. */
    private static final long REMEMBERED = Math.min(50_000, Runtime.getRuntime().maxMemory() / 32 / 500);

    /** Has the partition as the producer names it, because another log can take its place between two batches. */
    private record ProducerInPartition(TopicPartition partition, long producerId, int epoch, long term) {}

    private record OldestBatch(long sequence, @Nullable LastRefusal refusal) {
        /**
         * Returns whether a copy of the batch on this connection is known to be a retry: the connection is the one that got the refusal, or
         * was opened after it. A copy on any other connection may have been sent before the refusal, behind batches that this node has
         * forgotten.
         */
        boolean isRetriedOn(long connection) {
            return refusal != null && (connection == refusal.connection || connection >= refusal.nextConnection);
        }
    }

    private record LastRefusal(long connection, long nextConnection) {}

    /** Entries expire because a client may give up its oldest batch. */
    private final Map<ProducerInPartition, OldestBatch> oldest;

    private final ProducerOperations producers;
    private final LeadershipView leadership;

    UnknownProducers(NodeService service, LeadershipView leadership) {
        this.oldest = CacheBuilder.newBuilder()
                .maximumSize(REMEMBERED)
                .expireAfterWrite(Duration.ofMinutes(1))
                .ticker(new Ticker() {
                    @Override
                    public long read() {
                        return service.environment().nanoTime();
                    }
                })
                .<ProducerInPartition, OldestBatch>build()
                .asMap();
        this.producers = service.producers();
        this.leadership = leadership;
    }

    /** Notes that a batch has arrived, and returns the value for {@link NewBatch.Stamp#anySequence}. */
    boolean mayBeFirst(
            TopicPartition partition,
            long producerId,
            int epoch,
            long sequence,
            @Nullable ProducerPosition known,
            long connection) {
        if (known != null) {
            // The log may forget the producer before this batch is appended. The batch that follows the known sequence
            // would then be the first.
            return sequence == known.nextSequence() && leadership.isOnlyMember();
        }
        OldestBatch first = note(key(partition, producerId, epoch), sequence, null);
        return sequence == first.sequence && (first.isRetriedOn(connection) || leadership.isOnlyMember());
    }

    /** Another leader may have appended the batches that this node has seen in an earlier term. */
    private ProducerInPartition key(TopicPartition partition, long producerId, int epoch) {
        return new ProducerInPartition(partition, producerId, epoch, leadership.isOnlyMember() ? 0 : leadership.term());
    }

    /** Records a batch and its refusal, if any. Returns the producer's oldest batch, with the refusal that it had before this call. */
    private synchronized OldestBatch note(ProducerInPartition producer, long sequence, @Nullable LastRefusal refusal) {
        OldestBatch first = oldest.get(producer);
        if (first == null || sequence < first.sequence) {
            first = new OldestBatch(sequence, null);
        }
        if (sequence == first.sequence) {
            oldest.put(producer, new OldestBatch(sequence, refusal != null ? refusal : first.refusal));
        }
        return first;
    }

    /** Replaces the error in the response if the batch has failed because the log does not know its producer. */
    void failed(
            TopicPartition partition,
            NewBatch batch,
            long connection,
            ServiceException failure,
            PartitionProduceResponse response) {
        NewBatch.Stamp stamp = batch.producer();
        if (stamp == null || !(failure instanceof ServiceException.Rejected rejected) || !rejected.unknownProducer) {
            return;
        }
        OldestBatch first = note(
                key(partition, stamp.producerId(), stamp.epoch()),
                stamp.sequence(),
                new LastRefusal(connection, KafkaPort.nextConnection()));
        if (first.sequence == 0) {
            return; // the producer is new, and this batch is out of order
        }
        if (producers.acceptsAnySequence() && !stamp.anySequence()) {
            response.setErrorCode(Errors.NOT_ENOUGH_REPLICAS.code()) // every client retries this error
                    .setErrorMessage("log '" + batch.log()
                            + "' does not know this producer; send its batches again, oldest first");
        } else {
            // With a start offset, the Java client renumbers its batches. Without one, it retries them in order.
            response.setErrorCode(Errors.UNKNOWN_PRODUCER_ID.code())
                    .setLogStartOffset(
                            first.refusal != null && first.sequence == stamp.sequence() ? rejected.startOffset : -1);
        }
    }

    void appended(TopicPartition partition, NewBatch batch) {
        NewBatch.Stamp stamp = batch.producer();
        if (stamp != null) {
            oldest.remove(key(partition, stamp.producerId(), stamp.epoch()));
        }
    }
}
