package io.walnut.chaos.bugs;

import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.OffsetCommitRequest;
import org.apache.kafka.common.requests.OffsetCommitResponse;
import org.apache.kafka.common.requests.TxnOffsetCommitRequest;
import org.apache.kafka.common.requests.TxnOffsetCommitResponse;
import org.jboss.byteman.rule.Rule;

/** Helps the rules that plant bugs in the Kafka port. */
public class KafkaBugs extends BugHelper {
    public KafkaBugs(Rule rule) {
        super(rule);
    }

    public CompletableFuture<Object> unavailable() {
        return CompletableFuture.failedFuture(ServiceException.unavailable("refused by a planted bug"));
    }

    public OffsetCommitResponse offsetsAcknowledged(KafkaRequest<OffsetCommitRequest> request) {
        return new OffsetCommitResponse(
                OffsetCommitRequest.getErrorResponse(request.body().data(), Errors.NONE));
    }

    public TxnOffsetCommitResponse transactionalOffsetsAcknowledged(KafkaRequest<TxnOffsetCommitRequest> request) {
        return new TxnOffsetCommitResponse(
                TxnOffsetCommitRequest.getErrorResponse(request.body().data(), Errors.NONE));
    }

    public void lowerOffsets(KafkaRequest<OffsetCommitRequest> request) {
        request.body().data().topics().stream()
                .flatMap(topic -> topic.partitions().stream())
                .forEach(partition -> partition.setCommittedOffset(partition.committedOffset() - 1));
    }

    /** Returns what the end of a transaction returns if it succeeds. */
    public Result success(Command.EndTransaction end) {
        return end.endsEpoch()
                ? new Result.Initialized(new ProducerEpoch(
                        end.producer().producerId(), end.producer().epoch() + 1))
                : Result.applied();
    }
}
