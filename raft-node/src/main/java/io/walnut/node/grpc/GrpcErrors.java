package io.walnut.node.grpc;

import com.google.protobuf.ByteString;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.StreamObserver;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.protocol.v1.Damage;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.wal.logs.Result.Reason;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Function;

/** Converts every failure of a request into an {@link ErrorDetail}, and into a gRPC status that contains it. */
public final class GrpcErrors {
    /** The trailer with the details, for all calls except the append stream, whose responses contain them. */
    static final Metadata.Key<ErrorDetail> TRAILER =
            Metadata.Key.of("walnut-error-bin", ProtoUtils.metadataMarshaller(ErrorDetail.getDefaultInstance()));

    /**
     * gRPC clients accept 8 KiB of trailers, and report more as a broken call with an unknown outcome. The trailers hold the
     * message twice: in Base64, and with up to three characters for each byte.
     */
    private static final int MAX_MESSAGE_BYTES = 1_600;

    private static final String CODE_PREFIX = "ERROR_CODE_";

    private final Function<String, Optional<String>> clientAddressOf;

    /** @param clientAddressOf returns the client address of the node with an id, if it is known */
    GrpcErrors(Function<String, Optional<String>> clientAddressOf) {
        this.clientAddressOf = clientAddressOf;
    }

    /** Ends a unary call with the result of the handler, or with its failure. */
    public <A> void answer(StreamObserver<A> client, Callable<A> handler) {
        A answer;
        try {
            answer = handler.call();
        } catch (Exception e) {
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            client.onError(status(e));
            return;
        }
        client.onNext(answer);
        client.onCompleted();
    }

    /** Returns the details that the client receives about a failure. */
    ErrorDetail detail(Throwable failure) {
        ServiceException error = ServiceException.from(failure);
        ErrorDetail.Builder detail = ErrorDetail.newBuilder()
                .setCode(ErrorCode.valueOf(CODE_PREFIX + error.code().name()))
                .setMessage(shortened(ByteString.copyFromUtf8(String.valueOf(error.getMessage()))))
                .setRetryable(error.isRetryable())
                .setMayHaveBeenApplied(error.mayHaveBeenApplied());
        switch (error) {
            case ServiceException.Plain _ -> {}
            case ServiceException.IsTopic e -> detail.setPartitions(e.partitions);
            case ServiceException.NotLeader e ->
                e.leaderId().ifPresent(id -> {
                    detail.setLeaderId(id);
                    clientAddressOf.apply(id).ifPresent(detail::setLeaderAddress);
                });
            case ServiceException.Overloaded e -> detail.setRetryAfterMs(e.retryAfterMs);
            case ServiceException.RecordTooLarge e -> detail.setRecordInBatch(e.recordInBatch);
            case ServiceException.OutOfRange e ->
                detail.setStartOffset(e.startOffset).setEndOffset(e.endOffset);
            case ServiceException.Rejected e -> {
                detail.setStartOffset(e.startOffset)
                        .setEndOffset(e.endOffset)
                        .setCursorOffset(e.cursorOffset)
                        .setCurrentEpoch(e.currentEpoch)
                        .setLogId(e.logId)
                        .setRouteChanged(e.reason == Reason.ROUTE_CHANGED);
                if (e.code() == Code.KEY_MISMATCH && e.keyOffset >= 0) {
                    detail.setKeyOffset(e.keyOffset);
                }
            }
            case ServiceException.Damaged e ->
                detail.setStartOffset(e.startOffset)
                        .setEndOffset(e.endOffset)
                        .setDamage(Damage.newBuilder()
                                .setNodeId(e.nodeId)
                                .setMembers(e.members)
                                .setAccepted(e.accepted));
        }
        return detail.build();
    }

    /** Returns the code in the trailers of a call that has failed. */
    static Code codeIn(Metadata trailers) {
        ErrorDetail detail = trailers.get(TRAILER);
        return detail == null ? Code.INTERNAL : codeOf(detail.getCode());
    }

    static Code codeOf(ErrorCode code) {
        return Code.valueOf(code.name().substring(CODE_PREFIX.length()));
    }

    /** Cuts out the middle of a long message, where it quotes the request, and keeps the advice at its end. */
    private static String shortened(ByteString message) {
        int half = MAX_MESSAGE_BYTES / 2;
        return message.size() <= MAX_MESSAGE_BYTES
                ? message.toStringUtf8()
                : message.substring(0, half).toStringUtf8() + " [" + (message.size() - 2 * half) + " bytes left out] "
                        + message.substring(message.size() - half).toStringUtf8();
    }

    /** Returns the gRPC status with which a call fails. */
    public StatusRuntimeException status(Throwable failure) {
        ErrorDetail detail = detail(failure);
        Metadata trailers = new Metadata();
        trailers.put(TRAILER, detail);
        return statusOf(detail.getCode()).withDescription(detail.getMessage()).asRuntimeException(trailers);
    }

    private static final Map<ErrorCode, Status> STATUS = Map.ofEntries(
            Map.entry(ErrorCode.ERROR_CODE_INVALID_ARGUMENT, Status.INVALID_ARGUMENT),
            Map.entry(ErrorCode.ERROR_CODE_LOG_NOT_FOUND, Status.NOT_FOUND),
            Map.entry(ErrorCode.ERROR_CODE_QUEUE_NOT_FOUND, Status.NOT_FOUND),
            Map.entry(ErrorCode.ERROR_CODE_LOCK_LOST, Status.ABORTED),
            Map.entry(ErrorCode.ERROR_CODE_LOG_EXISTS, Status.ALREADY_EXISTS),
            Map.entry(ErrorCode.ERROR_CODE_LOG_SEALED, Status.FAILED_PRECONDITION),
            Map.entry(ErrorCode.ERROR_CODE_OFFSET_TRIMMED, Status.OUT_OF_RANGE),
            Map.entry(ErrorCode.ERROR_CODE_OFFSET_BEYOND_END, Status.OUT_OF_RANGE),
            Map.entry(ErrorCode.ERROR_CODE_RECORD_TOO_LARGE, Status.INVALID_ARGUMENT),
            Map.entry(ErrorCode.ERROR_CODE_CHECKSUM_MISMATCH, Status.DATA_LOSS),
            Map.entry(ErrorCode.ERROR_CODE_NOT_LEADER, Status.UNAVAILABLE),
            Map.entry(ErrorCode.ERROR_CODE_UNAVAILABLE, Status.UNAVAILABLE),
            // Not UNAVAILABLE, which generic gRPC clients retry automatically.
            Map.entry(ErrorCode.ERROR_CODE_OUTCOME_UNKNOWN, Status.UNKNOWN),
            Map.entry(ErrorCode.ERROR_CODE_OVERLOADED, Status.RESOURCE_EXHAUSTED),
            Map.entry(ErrorCode.ERROR_CODE_OUT_OF_SEQUENCE, Status.ABORTED),
            Map.entry(ErrorCode.ERROR_CODE_FENCED, Status.FAILED_PRECONDITION),
            Map.entry(ErrorCode.ERROR_CODE_STORAGE_FULL, Status.RESOURCE_EXHAUSTED),
            Map.entry(ErrorCode.ERROR_CODE_HEAP_FULL, Status.RESOURCE_EXHAUSTED),
            Map.entry(ErrorCode.ERROR_CODE_ARCHIVE_UNAVAILABLE, Status.UNAVAILABLE),
            Map.entry(ErrorCode.ERROR_CODE_NODE_FAILED, Status.UNAVAILABLE),
            Map.entry(ErrorCode.ERROR_CODE_INTERNAL, Status.INTERNAL),
            Map.entry(ErrorCode.ERROR_CODE_OFFSET_MISMATCH, Status.ABORTED),
            Map.entry(ErrorCode.ERROR_CODE_CURSOR_MOVED, Status.ABORTED),
            Map.entry(ErrorCode.ERROR_CODE_KEY_MISMATCH, Status.ABORTED),
            Map.entry(ErrorCode.ERROR_CODE_IDEMPOTENCY_CONFLICT, Status.ALREADY_EXISTS),
            Map.entry(ErrorCode.ERROR_CODE_UNAUTHENTICATED, Status.UNAUTHENTICATED),
            Map.entry(ErrorCode.ERROR_CODE_PERMISSION_DENIED, Status.PERMISSION_DENIED),
            Map.entry(ErrorCode.ERROR_CODE_REFUSED, Status.FAILED_PRECONDITION),
            Map.entry(ErrorCode.ERROR_CODE_CURSOR_LEASED, Status.FAILED_PRECONDITION));

    static Status statusOf(ErrorCode code) {
        return STATUS.getOrDefault(code, Status.INTERNAL);
    }
}
