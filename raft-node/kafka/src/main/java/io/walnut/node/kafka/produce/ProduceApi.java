package io.walnut.node.kafka.produce;

import com.google.common.math.LongMath;
import io.walnut.node.kafka.records.KafkaBatchReader;
import io.walnut.node.kafka.topic.ProduceSettings;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.transaction.DelayedRequestGuard;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.CloseConnectionException;
import io.walnut.node.kafka.wire.KafkaErrors;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.kafka.wire.WouldBlockException;
import io.walnut.node.net.MemoryBudget;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.cluster.LeadershipView;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.ProducerPosition;
import io.walnut.wal.logs.command.Command;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.IntConsumer;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.InvalidPidMappingException;
import org.apache.kafka.common.errors.InvalidRequiredAcksException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.errors.TransactionalIdAuthorizationException;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.ProduceRequestData.PartitionProduceData;
import org.apache.kafka.common.message.ProduceRequestData.TopicProduceData;
import org.apache.kafka.common.message.ProduceResponseData;
import org.apache.kafka.common.message.ProduceResponseData.PartitionProduceResponse;
import org.apache.kafka.common.message.ProduceResponseData.TopicProduceResponse;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.BaseRecords;
import org.apache.kafka.common.record.internal.DefaultRecordBatch;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.ProduceRequest;
import org.apache.kafka.common.requests.ProduceResponse;
import org.jspecify.annotations.Nullable;

/** Appends the batches of Produce requests. Every acknowledgement waits for a majority, whatever {@code acks} says. */
public final class ProduceApi {
    // The bounds for how long quotas may delay a request.
    private static final long SHORTEST_DELAY_MS = 2_000;
    private static final long LONGEST_DELAY_MS = 20_000;

    /** The most record errors in one response. Equals the number of records in librdkafka's largest batch, with its default settings. */
    private static final int MAX_RECORD_ERRORS = 10_000;

    /** The most error messages in one response. The limit is low because a message can quote the request. */
    private static final int MAX_MESSAGES = 100;

    /** The limit for the expanded records of one batch. Translating them takes several times as much for a moment. */
    private static final int MAX_EXPANDED_BYTES =
            Math.clamp(Runtime.getRuntime().maxMemory() / 16, 4 << 20, 1 << 30);

    /** Part of the client id that Kafka Connect gives to the producers of MirrorMaker 2. */
    private static final String MIRROR_CLIENT = "MirrorSourceConnector";

    private static final String OVERDUE = "the earlier batches of this request have taken too long; try again";

    private final NodeService service;
    private final Topics topics;
    private final DelayedRequestGuard guard;
    private final ProduceErrors errors;
    private final UnknownProducers unknown;

    /** Limits the memory that the decompressed records of compressed batches hold until they are appended. */
    private final MemoryBudget expandedMemory = new MemoryBudget(2L * MAX_EXPANDED_BYTES, new LongAdder());

    public ProduceApi(NodeService service, LeadershipView leadership, Topics topics, DelayedRequestGuard guard) {
        this.guard = guard;
        this.service = service;
        this.topics = topics;
        this.errors = new ProduceErrors(service.catalog());
        this.unknown = new UnknownProducers(service, leadership);
    }

    public void addTo(Apis apis) {
        // Only 3 and later are accepted, but librdkafka before 2.11 does not compress unless it sees 0.
        apis.addPipelined(ApiKeys.PRODUCE, 0, 12, ProduceRequest.class, this::produce);
    }

    private CompletableFuture<Optional<AbstractResponse>> produce(KafkaRequest<ProduceRequest> request) {
        short acks = request.body().acks();
        if (acks < -1 || acks > 1) {
            throw new InvalidRequiredAcksException("acks is " + acks + "; expected all, 0 or 1");
        }
        if (!request.mayBlock() && !hasOnePartition(request.body().data())) {
            throw new WouldBlockException(); // a later batch might have to wait when an earlier one has been appended
        }
        long startNanos = service.environment().nanoTime();
        var data = new ProduceResponseData();
        List<CompletableFuture<?>> appends = new ArrayList<>();
        var recordErrors = new AtomicInteger();
        int refused = 0;
        for (TopicProduceData topic : request.body().data().topicData()) {
            var ofTopic = new TopicProduceResponse().setName(topic.name());
            data.responses().add(ofTopic);
            for (PartitionProduceData partition : topic.partitionData()) {
                var response = new PartitionProduceResponse()
                        .setIndex(partition.index())
                        .setBaseOffset(-1);
                ofTopic.partitionResponses().add(response);
                try {
                    appends.add(append(request, topic.name(), partition, startNanos, response, recordErrors));
                } catch (ApiException | ServiceException e) {
                    Errors error =
                            e instanceof ServiceException failure ? KafkaErrors.of(failure) : Errors.forException(e);
                    response.setErrorCode(error.code())
                            .setErrorMessage(++refused <= MAX_MESSAGES ? e.getMessage() : null);
                }
            }
        }
        return CompletableFuture.allOf(appends.toArray(CompletableFuture<?>[]::new))
                .thenApply(_ -> acks == 0 ? withoutResponse(data) : Optional.of(new ProduceResponse(data)));
    }

    private static boolean hasOnePartition(ProduceRequestData request) {
        return request.topicData().size() == 1
                && request.topicData().iterator().next().partitionData().size() == 1;
    }

    /** Closing the connection is the only way to make such a producer look for the leader again. */
    private static Optional<AbstractResponse> withoutResponse(ProduceResponseData data) {
        for (TopicProduceResponse topic : data.responses()) {
            for (PartitionProduceResponse partition : topic.partitionResponses()) {
                if (partition.errorCode() != Errors.NONE.code()) {
                    throw new CloseConnectionException("an append with acks=0 has failed: " + partition.errorMessage());
                }
            }
        }
        return Optional.empty();
    }

    private CompletableFuture<?> append(
            KafkaRequest<ProduceRequest> request,
            String topic,
            PartitionProduceData partition,
            long startNanos,
            PartitionProduceResponse response,
            AtomicInteger recordErrors)
            throws ServiceException {
        if (isTransactional(partition.records())) {
            authorizeId(request);
        }
        String log = topics.logName(request.call(), ServiceOperation.APPEND, topic, partition.index());
        ByteBuffer bytes = singleBatch(request.body().version(), partition.records());
        DefaultRecordBatch header = KafkaBatchReader.header(bytes);
        long connection = Long.parseLong(request.context().connectionId);
        // Such a producer needs no help from UnknownProducers: a log never forgets the producer of an open transaction,
        // and each transaction has its own epoch.
        boolean beginsAtZero = header.isTransactional()
                && DelayedRequestGuard.joinsImplicitly(request.body())
                && service.transactions().canEndEpochs();
        // Stamp the batch before checking it, so that no later batch can overtake it if it is refused.
        var named = new TopicPartition(topic, partition.index());
        NewBatch.Stamp stamp = stamp(named, log, header, connection, beginsAtZero);
        var settings = topics.produceSettings(topic);
        if (bytes.remaining() > settings.maxMessageBytes()) {
            throw new RecordTooLargeException("the batch has " + bytes.remaining()
                    + " bytes; the limit of this topic is " + settings.maxMessageBytes()
                    + " (max.message.bytes): send smaller batches, or raise the limit");
        }
        if (!request.mayBlock() && (header.isTransactional() || KafkaBatchReader.hasCodec(bytes))) {
            throw new WouldBlockException();
        }
        if (header.isTransactional()) {
            requireProducerOfId(request, header.producerId());
        }
        MemoryBudget.Reservation expanded = expandedMemory.newReservation();
        IntConsumer markInvalid = index -> markInvalid(response, index, recordErrors);
        NewBatch batch = new NewBatch(
                log,
                bytes,
                header.countOrNull(),
                0,
                stamp,
                OptionalLong.empty(),
                Command.NO_EPOCH,
                "",
                (policy, maxBytes) -> checkTimes(
                        new KafkaBatchReader(
                                        bytes,
                                        new KafkaBatchReader.Rules(
                                                !settings.logAppendTime(),
                                                policy.compactByKey(),
                                                !isMirror(request),
                                                Math.min(maxBytes, MAX_EXPANDED_BYTES)),
                                        markInvalid)
                                .expandingInto(expanded),
                        settings,
                        response,
                        markInvalid),
                NewBatch.Keys.NONE);
        long startOffset = service.catalog().find(log).map(LogInfo::startOffset).orElse(0L);
        return appendInTurn(request, batch, startNanos, expanded).handle((receipt, failure) -> {
            if (failure != null) {
                ServiceException cause = ServiceException.from(failure);
                errors.report(batch, request.body().version(), cause, response);
                if (!beginsAtZero) {
                    unknown.failed(named, batch, connection, cause, response);
                }
                return response;
            }
            unknown.appended(named, batch);
            return response.setBaseOffset(receipt.firstOffset())
                    .setLogStartOffset(startOffset)
                    .setLogAppendTimeMs(settings.logAppendTime() ? receipt.timestampMs() : -1);
        });
    }

    /**
     * A mirror can neither correct nor skip a record, so it may store a malformed due time, as a restore may. Any client can claim this id,
     * which does no harm, because no queue delivers such a job.
     */
    private static boolean isMirror(KafkaRequest<ProduceRequest> request) {
        String id = request.context().clientId();
        return id != null && id.contains(MIRROR_CLIENT);
    }

    /** Sets the error itself, because the service layer has no code for it. */
    private KafkaBatchReader checkTimes(
            KafkaBatchReader batch,
            ProduceSettings settings,
            PartitionProduceResponse response,
            IntConsumer markInvalid)
            throws ServiceException {
        if (settings.limitsTimes()) {
            long nowMs = service.environment().millis();
            List<Integer> outside = batch.recordsOutside(
                    nowMs - settings.maxPastMs(),
                    LongMath.saturatedAdd(nowMs, settings.maxFutureMs()),
                    MAX_RECORD_ERRORS);
            if (!outside.isEmpty()) {
                outside.forEach(markInvalid::accept);
                response.setErrorCode(Errors.INVALID_TIMESTAMP.code());
                throw ServiceException.invalid(
                        "record " + (outside.getFirst() + 1)
                                + " of the batch has a time that is too far from the node's clock; expected one within the topic's message.timestamp.before.max.ms and message.timestamp.after.max.ms");
            }
        }
        return batch;
    }

    /** Lets the producer tell the invalid records of a refused batch from those that it can send again. */
    private static void markInvalid(PartitionProduceResponse response, int index, AtomicInteger recordErrors) {
        if (recordErrors.get() < MAX_RECORD_ERRORS) {
            recordErrors.incrementAndGet();
            response.recordErrors().add(new ProduceResponseData.BatchIndexAndErrorMessage().setBatchIndex(index));
        }
    }

    private static boolean isTransactional(@Nullable BaseRecords sent) {
        return sent instanceof MemoryRecords records && KafkaBatchReader.isTransactional(records.buffer());
    }

    private void authorizeId(KafkaRequest<ProduceRequest> request) throws ServiceException {
        String id = request.body().transactionalId();
        if (id == null) {
            throw new TransactionalIdAuthorizationException(
                    "the batch is transactional, but the request has no transactional id");
        }
        try {
            service.transactions().authorize(request.call(), id);
        } catch (ServiceException e) {
            if (e.code() == ServiceException.Code.PERMISSION_DENIED) {
                throw new TransactionalIdAuthorizationException(e.getMessage());
            }
            throw e;
        }
    }

    private void requireProducerOfId(KafkaRequest<ProduceRequest> request, long producerId) throws ServiceException {
        try {
            service.transactions().authorizeBatch(request.call(), request.body().transactionalId(), producerId);
        } catch (ServiceException.Rejected e) {
            throw new InvalidPidMappingException(e.getMessage());
        }
    }

    private CompletableFuture<AppendReceipt> appendInTurn(
            KafkaRequest<ProduceRequest> request, NewBatch batch, long startNanos, MemoryBudget.Reservation expanded) {
        CompletableFuture<AppendReceipt> result = CompletableFuture.completedFuture(null);
        try (var _ = takeTurn(request, batch)) {
            joinImplicitly(request, batch, startNanos);
            result = appendWhenAdmitted(request, batch, startNanos);
            return result;
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        } finally {
            var _ = result.whenComplete((_, _) -> expanded.close());
        }
    }

    /** Adds all partitions of the request to the transaction in one Raft entry, so that each need not wait for an entry of its own. */
    private void joinImplicitly(KafkaRequest<ProduceRequest> request, NewBatch batch, long startNanos)
            throws ServiceException {
        NewBatch.Stamp stamp = batch.producer();
        if (stamp == null || !stamp.transactional() || !DelayedRequestGuard.joinsImplicitly(request.body())) {
            return;
        }
        var producer = new ProducerEpoch(stamp.producerId(), stamp.epoch());
        if (!service.transactions().hasJoined(batch.log(), producer)) {
            if (isOverdue(request, startNanos)) {
                throw ServiceException.of(ServiceException.Code.OVERLOADED, OVERDUE);
            }
            service.transactions()
                    .join(request.call(), request.body().transactionalId(), producer, logsToJoin(request, batch.log()));
        }
    }

    /** Leaves out the other logs that are missing or forbidden, so that only their own batches fail. */
    private List<String> logsToJoin(KafkaRequest<ProduceRequest> request, String needed) {
        Set<String> logs = new LinkedHashSet<>(List.of(needed));
        for (TopicProduceData data : request.body().data().topicData()) {
            topics.find(data.name())
                    .ifPresent(topic -> data.partitionData().stream()
                            .filter(partition -> partition.index() >= 0 && partition.index() < topic.partitions())
                            .map(partition -> topic.logName(partition.index()))
                            .filter(log -> request.call().may(ServiceOperation.APPEND, log))
                            .forEach(logs::add));
        }
        return List.copyOf(logs);
    }

    private DelayedRequestGuard.ProducerTurn takeTurn(KafkaRequest<ProduceRequest> request, NewBatch batch)
            throws ServiceException {
        NewBatch.Stamp stamp = batch.producer();
        return stamp == null || !stamp.transactional()
                ? () -> {}
                : guard.enterBatch(
                        request, new ProducerEpoch(stamp.producerId(), stamp.epoch()), batch.log(), stamp.sequence());
    }

    /** Waits while a quota or the node is exhausted. After a refusal, later batches of the connection would overtake this one. */
    private CompletableFuture<AppendReceipt> appendWhenAdmitted(
            KafkaRequest<ProduceRequest> request, NewBatch batch, long startNanos) throws ServiceException {
        if (!request.mayBlock()) {
            return service.appends()
                    .appendIfQuick(request.call(), batch)
                    .filter(result -> overload(result) == null)
                    .orElseThrow(WouldBlockException::new);
        }
        String reason = OVERDUE;
        while (!isOverdue(request, startNanos)) {
            CompletableFuture<AppendReceipt> result = service.appends().append(request.call(), batch);
            ServiceException.Overloaded busy = overload(result);
            if (busy == null) {
                return result;
            }
            reason = String.valueOf(busy.getMessage());
            service.environment().park(TimeUnit.MILLISECONDS.toNanos(Math.min(SHORTEST_DELAY_MS, busy.retryAfterMs)));
            takeTurn(request, batch).close(); // another leader may have ended the transaction meanwhile
        }
        return CompletableFuture.failedFuture(ServiceException.of(ServiceException.Code.OVERLOADED, reason));
    }

    private static ServiceException.@Nullable Overloaded overload(CompletableFuture<AppendReceipt> result) {
        return result.isCompletedExceptionally() && result.exceptionNow() instanceof ServiceException.Overloaded busy
                ? busy
                : null;
    }

    /** The response must arrive before the client gives up, or its retry would run beside this request. */
    private boolean isOverdue(KafkaRequest<ProduceRequest> request, long startNanos) {
        long limitMs = request.blocksOthers()
                ? SHORTEST_DELAY_MS
                : Math.clamp(request.body().timeout() / 2, SHORTEST_DELAY_MS, LONGEST_DELAY_MS);
        return TimeUnit.NANOSECONDS.toMillis(service.environment().nanoTime() - startNanos) >= limitMs;
    }

    private static ByteBuffer singleBatch(short version, @Nullable BaseRecords sent) {
        if (!(sent instanceof MemoryRecords records)
                || records.sizeInBytes() < DefaultRecordBatch.RECORD_BATCH_OVERHEAD) {
            throw new InvalidRecordException("the request has no batch for this partition");
        }
        ProduceRequest.validateRecords(version, records);
        DefaultRecordBatch batch = KafkaBatchReader.header(records.buffer());
        if (batch.sizeInBytes() != records.sizeInBytes()) {
            throw new InvalidRecordException("found more bytes after the batch; expected one batch for each partition");
        }
        if (batch.isControlBatch()
                || batch.timestampType() != TimestampType.CREATE_TIME
                || batch.deleteHorizonMs().isPresent()) {
            throw new InvalidRecordException("the batch has an attribute that only a broker may set");
        }
        return records.buffer();
    }

    private NewBatch.@Nullable Stamp stamp(
            TopicPartition named, String log, DefaultRecordBatch batch, long connection, boolean beginsAtZero) {
        if (!batch.hasProducerId() && !batch.isTransactional()) {
            return null;
        }
        if (!batch.hasProducerId() || batch.producerEpoch() < 0 || batch.baseSequence() < 0) {
            throw new InvalidRecordException("the batch lacks the id, the epoch or the sequence of its producer");
        }
        ProducerPosition position = service.producers()
                .position(log, batch.producerId())
                .filter(known -> known.epoch() == batch.producerEpoch())
                .orElse(null);
        long sequence = widen(batch.baseSequence(), position == null ? 0 : position.nextSequence());
        return new NewBatch.Stamp(
                batch.producerId(),
                batch.producerEpoch(),
                sequence,
                OptionalLong.empty(),
                batch.isTransactional(),
                !beginsAtZero
                        && unknown.mayBeFirst(
                                named, batch.producerId(), batch.producerEpoch(), sequence, position, connection));
    }

    /** Kafka's sequences wrap at 2^31. Returns the sequence nearest to the expected one that has these low bits. */
    static long widen(int sequence, long expected) {
        int distance = ((sequence - (int) expected) << 1) >> 1;
        return expected + distance < 0 ? sequence : expected + distance;
    }
}
