package io.walnut.node.grpc;

import io.walnut.protocol.v1.AppendResponse;
import io.walnut.protocol.v1.Durability;
import io.walnut.protocol.v1.ErrorCode;
import io.walnut.protocol.v1.ErrorDetail;
import io.walnut.protocol.v1.LogInfo;
import io.walnut.wal.logs.Result;

/** Converts the results of the named logs into messages of the protocol. */
final class LogMessages {
    private LogMessages() {}

    static LogInfo protocol(io.walnut.wal.logs.LogInfo log) {
        return LogInfo.newBuilder()
                .setName(log.name())
                .setLogId(log.id())
                .setStartOffset(log.startOffset())
                .setEndOffset(log.endOffset())
                .setSealed(log.sealed())
                .setCreatedMs(log.createdMs())
                .setLastAppendMs(log.lastAppendMs())
                .build();
    }

    static AppendResponse response(Result.AppendOutcome outcome, long logId, NodeLogs logs) throws RequestException {
        return switch (outcome) {
            case Result.Appended(long first, long next, long timestampMs, boolean duplicate) ->
                AppendResponse.newBuilder()
                        .setFirstOffset(first)
                        .setNextOffset(next)
                        .setTimestampMs(timestampMs)
                        .setDuplicate(duplicate)
                        .setToken(logs.appliedIndex())
                        // An applied entry is committed, and a member counts towards the majority only after its sync.
                        .setDurability(Durability.DURABILITY_MAJORITY_SYNCED)
                        .build();
            case Result.NotAppended(Result.Rejection rejection)
            when rejection.reason() == Result.Reason.OFFSET_MISMATCH ->
                throw new RequestException(rejected(rejection).detail().toBuilder()
                        .setCurrentEpoch(logs.writerEpoch(logId))
                        .build());
            case Result.NotAppended(Result.Rejection rejection) -> throw rejected(rejection);
        };
    }

    static RequestException rejected(Result.Rejection rejection) {
        return new RequestException(ErrorDetail.newBuilder()
                .setCode(codeOf(rejection.reason()))
                .setMessage(rejection.message() + whatToDo(rejection.reason()))
                .setStartOffset(rejection.startOffset())
                .setEndOffset(rejection.endOffset())
                .setCursorOffset(rejection.reason() == Result.Reason.CURSOR_MOVED ? rejection.expected() : 0)
                .setCurrentEpoch(rejection.reason() == Result.Reason.FENCED ? rejection.expected() : 0)
                .build());
    }

    /** Returns the advice for the client, which follows the message of the index. */
    private static String whatToDo(Result.Reason reason) {
        return switch (reason) {
            case LOG_SEALED -> "; append to another log";
            case OUT_OF_SEQUENCE -> "; append through a new appender";
            case OFFSET_MISMATCH -> "; read what has been appended since, and try again";
            case CURSOR_MOVED -> "; continue from where it is";
            case CURSOR_LEASED -> "; try again when the lease is over, or let its owner end it";
            case LOG_NOT_FOUND,
                    LOG_EXISTS,
                    OFFSET_BEYOND_END,
                    INVALID_NAME,
                    MALFORMED,
                    FENCED,
                    ABORTED,
                    TOO_MANY_CURSORS,
                    TOO_MANY_PRODUCERS -> "";
        };
    }

    private static ErrorCode codeOf(Result.Reason reason) {
        return switch (reason) {
            case LOG_NOT_FOUND -> ErrorCode.ERROR_CODE_LOG_NOT_FOUND;
            case LOG_EXISTS -> ErrorCode.ERROR_CODE_LOG_EXISTS;
            case LOG_SEALED -> ErrorCode.ERROR_CODE_LOG_SEALED;
            case OFFSET_BEYOND_END -> ErrorCode.ERROR_CODE_OFFSET_BEYOND_END;
            case OFFSET_MISMATCH -> ErrorCode.ERROR_CODE_OFFSET_MISMATCH;
            case CURSOR_MOVED -> ErrorCode.ERROR_CODE_CURSOR_MOVED;
            case CURSOR_LEASED -> ErrorCode.ERROR_CODE_CURSOR_LEASED;
            // ABORTED is never the reason: another batch of the same call was refused.
            case INVALID_NAME, MALFORMED, ABORTED, TOO_MANY_CURSORS, TOO_MANY_PRODUCERS ->
                ErrorCode.ERROR_CODE_INVALID_ARGUMENT;
            case OUT_OF_SEQUENCE -> ErrorCode.ERROR_CODE_OUT_OF_SEQUENCE;
            case FENCED -> ErrorCode.ERROR_CODE_FENCED;
        };
    }
}
