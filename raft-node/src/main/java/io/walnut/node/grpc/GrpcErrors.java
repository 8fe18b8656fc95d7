package io.walnut.node.grpc;

import com.google.protobuf.ByteString;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.ProtoUtils;
import io.walnut.node.append.AppendRefusedException;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Converts every failure of a request into an {@link ErrorDetail}, and into a gRPC status that contains it. */
public final class GrpcErrors {
    private static final Logger LOG = LoggerFactory.getLogger(GrpcErrors.class);

    /** The trailer with the details, for all calls except the append stream, whose responses contain them. */
    static final Metadata.Key<ErrorDetail> TRAILER =
            Metadata.Key.of("walnut-error-bin", ProtoUtils.metadataMarshaller(ErrorDetail.getDefaultInstance()));

    /**
     * gRPC clients accept 8 KiB of trailers, and report more as a broken call with an unknown outcome. The trailers hold the
     * message twice: in Base64, and with up to three characters for each byte.
     */
    private static final int MAX_MESSAGE_BYTES = 1_600;

    private static final int SHORTEST_RETRY_MS = 20;

    static final String NO_LEADER = "this node knows no leader at the moment";

    private final Function<String, Optional<String>> clientAddressOf;

    /** @param clientAddressOf returns the client address of the node with an id, if it is known */
    GrpcErrors(Function<String, Optional<String>> clientAddressOf) {
        this.clientAddressOf = clientAddressOf;
    }

    /** Returns the details that the client receives about a failure. */
    ErrorDetail detail(Throwable failure) {
        Throwable cause = failure;
        while ((cause instanceof CompletionException || cause instanceof ExecutionException)
                && cause.getCause() != null) {
            cause = cause.getCause();
        }
        ErrorDetail.Builder detail = ErrorDetail.newBuilder().setMessage(String.valueOf(cause.getMessage()));
        switch (cause) {
            case RequestException request -> detail.mergeFrom(request.detail());
            case AppendRefusedException refused -> detail.setCode(codeOf(refused.reason()));
            case SubmitException submit -> submitFailure(submit, detail);
            default -> {
                LOG.warn("a request failed with an unexpected exception", cause);
                detail.setCode(ErrorCode.ERROR_CODE_INTERNAL)
                        .setMessage("internal error: " + cause)
                        // It is unknown how far the request got.
                        .setMayHaveBeenApplied(true);
            }
        }
        return withConsequences(detail.setMessage(shortened(detail.getMessageBytes())));
    }

    /** Cuts out the middle of a long message, where it quotes the request, and keeps the advice at its end. */
    private static String shortened(ByteString message) {
        int half = MAX_MESSAGE_BYTES / 2;
        return message.size() <= MAX_MESSAGE_BYTES
                ? message.toStringUtf8()
                : message.substring(0, half).toStringUtf8() + " [" + (message.size() - 2 * half) + " bytes left out] "
                        + message.substring(message.size() - half).toStringUtf8();
    }

    private void submitFailure(SubmitException failure, ErrorDetail.Builder detail) {
        switch (failure) {
            case SubmitException.NotLeader notLeader -> {
                // Not Ratis's message, which contains ids that mean nothing to a client.
                detail.setCode(ErrorCode.ERROR_CODE_NOT_LEADER)
                        .setMessage(notLeader
                                .leaderId()
                                .map(id -> "this node is not the leader; " + id + " is")
                                .orElse(NO_LEADER));
                notLeader.leaderId().ifPresent(id -> leader(id, detail));
            }
            case SubmitException.Overloaded _ -> detail.setCode(ErrorCode.ERROR_CODE_OVERLOADED);
            case SubmitException.StorageFull _ -> detail.setCode(ErrorCode.ERROR_CODE_STORAGE_FULL);
            case SubmitException.OutcomeUnknown _ -> detail.setCode(ErrorCode.ERROR_CODE_OUTCOME_UNKNOWN);
            case SubmitException.NodeFailed _ -> detail.setCode(ErrorCode.ERROR_CODE_NODE_FAILED);
        }
    }

    private void leader(String id, ErrorDetail.Builder detail) {
        detail.setLeaderId(id);
        clientAddressOf.apply(id).ifPresent(detail::setLeaderAddress);
    }

    /** Returns the error of a node that is not the leader. It names {@code leader}, if the node knows it. */
    public RequestException notLeader(String nodeId, Optional<String> leader) {
        ErrorDetail.Builder detail = ErrorDetail.newBuilder()
                .setCode(ErrorCode.ERROR_CODE_NOT_LEADER)
                .setMessage(leader.map(id -> "node " + nodeId + " is not the leader; " + id + " is")
                        .orElse("node " + nodeId + " is not the leader, and knows no leader at the moment"));
        leader.ifPresent(id -> leader(id, detail));
        return new RequestException(withConsequences(detail));
    }

    private static ErrorCode codeOf(AppendRefusedException.Reason reason) {
        return switch (reason) {
            case OVERLOADED -> ErrorCode.ERROR_CODE_OVERLOADED;
            case NOT_SENT_IN_TIME -> ErrorCode.ERROR_CODE_UNAVAILABLE;
            case OUTCOME_UNKNOWN -> ErrorCode.ERROR_CODE_OUTCOME_UNKNOWN;
            case STOPPING -> ErrorCode.ERROR_CODE_UNAVAILABLE;
        };
    }

    private static ErrorDetail withConsequences(ErrorDetail.Builder detail) {
        return switch (detail.getCode()) {
            case ERROR_CODE_OUTCOME_UNKNOWN ->
                detail.setMayHaveBeenApplied(true).setRetryable(true).build();
            case ERROR_CODE_OVERLOADED ->
                detail.setRetryable(true)
                        .setRetryAfterMs(Math.max(SHORTEST_RETRY_MS, detail.getRetryAfterMs()))
                        .build();
            case ERROR_CODE_NOT_LEADER,
                    ERROR_CODE_UNAVAILABLE,
                    ERROR_CODE_STORAGE_FULL,
                    ERROR_CODE_NODE_FAILED,
                    // The bytes were damaged in transit, and the sender still has the correct ones.
                    ERROR_CODE_CHECKSUM_MISMATCH -> detail.setRetryable(true).build();
            default -> detail.build();
        };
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
            Map.entry(ErrorCode.ERROR_CODE_NODE_FAILED, Status.UNAVAILABLE),
            Map.entry(ErrorCode.ERROR_CODE_INTERNAL, Status.INTERNAL),
            Map.entry(ErrorCode.ERROR_CODE_OFFSET_MISMATCH, Status.ABORTED),
            Map.entry(ErrorCode.ERROR_CODE_CURSOR_MOVED, Status.ABORTED),
            Map.entry(ErrorCode.ERROR_CODE_UNAUTHENTICATED, Status.UNAUTHENTICATED),
            Map.entry(ErrorCode.ERROR_CODE_PERMISSION_DENIED, Status.PERMISSION_DENIED),
            Map.entry(ErrorCode.ERROR_CODE_REFUSED, Status.FAILED_PRECONDITION),
            Map.entry(ErrorCode.ERROR_CODE_CURSOR_LEASED, Status.FAILED_PRECONDITION));

    static Status statusOf(ErrorCode code) {
        return STATUS.getOrDefault(code, Status.INTERNAL);
    }
}
