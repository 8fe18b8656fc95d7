package io.walnut.simulation.kafka;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.kafka.common.protocol.Errors;

/**
 * Requires a reason for each error that ends a producer's request. The model has already judged the refusals of commands.
 *
 * @param sinceIndex every node had applied at least this index when the request was sent
 */
record ProducerErrors(Scene scene, long sinceIndex, long sinceNanos) {
    /** For a request that begins now. */
    ProducerErrors(Scene scene) {
        this(
                scene,
                scene.group.nodes.stream()
                        .mapToLong(node -> node.running()
                                .map(running -> running.member().appliedIndex())
                                .orElse(scene.model.index()))
                        .min()
                        .orElseThrow(),
                scene.scheduler.nanoTime());
    }

    /** For a batch that begins at a sequence. */
    void judge(Errors error, ProducerEpoch producer, String log, int sequence) {
        if (error != Errors.POLICY_VIOLATION
                || namesNow(log)
                        .noneMatch(name -> scene.model.returns.mayRefuseAppend(
                                name, producer.producerId(), producer.epoch(), sequence))) {
            judge(error, producer.producerId(), log);
        }
    }

    /** The log is null for a request about a transaction. */
    void judge(Errors error, long producerId, String log) {
        Model model = scene.model;
        boolean explained = switch (error) {
            case NONE -> true;
            case INVALID_PRODUCER_EPOCH -> refused(Reason.FENCED);
            case PRODUCER_FENCED -> refused(Reason.FENCED, Reason.TRANSACTION_STATE);
            case INVALID_TXN_STATE, TRANSACTION_ABORTABLE -> refused(Reason.TRANSACTION_STATE);
            case INVALID_PRODUCER_ID_MAPPING -> !model.transactions.knows(producerId);
            case OUT_OF_ORDER_SEQUENCE_NUMBER -> refused(Reason.OUT_OF_SEQUENCE);
            case UNKNOWN_PRODUCER_ID -> refused(Reason.OUT_OF_SEQUENCE) || model.pinnedProducers.contains(producerId);
            case INVALID_RECORD -> wasEver(log, ModelLog::isCompacted);
            case MESSAGE_TOO_LARGE -> wasEver(log, found -> found.setting(Setting.MAX_RECORD_BYTES) > 0);
            case POLICY_VIOLATION ->
                refused(Reason.LOG_SEALED, Reason.FENCED)
                        || model.versionAt(sinceIndex) < StateVersion.TRANSACTIONS
                        || scene.troubles.explain(Code.HEAP_FULL, sinceNanos);
            default -> BrokerConnections.isRetriable(error);
        };
        check(explained, "each refusal has a reason", () -> "a Kafka producer gets " + error);
    }

    /** The log that a request has reached may have got another name before the answer arrives. */
    private Stream<String> namesNow(String log) {
        return Stream.concat(
                Stream.of(log), scene.model.partitionSince(log, sinceIndex).map(found -> found.name));
    }

    private boolean refused(Reason... reasons) {
        return Stream.of(reasons).anyMatch(reason -> scene.model.hasRefused(reason, sinceIndex));
    }

    private boolean wasEver(String log, Predicate<ModelLog> condition) {
        return scene.model
                .partitionSince(log, sinceIndex)
                .anyMatch(found -> condition.test(found) || found.alteredIndex > sinceIndex);
    }
}
