package io.walnut.node.grpc;

import com.google.protobuf.ByteOutput;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.AppendResponse;
import io.walnut.protocol.v1.CursorMove;
import io.walnut.protocol.v1.Durability;
import io.walnut.protocol.v1.EncodedBatch;
import io.walnut.protocol.v1.KeyCondition;
import io.walnut.protocol.v1.ProducerStamp;
import io.walnut.protocol.v1.TopicPart;
import io.walnut.wal.logs.command.KeyChecks;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/** Converts appends from and to messages of the protocol. */
final class AppendMessages {
    private AppendMessages() {}

    static NewBatch batch(AppendRequest request) {
        EncodedBatch batch = request.getBatch();
        return new NewBatch(
                logName(request),
                view(batch.getRecords()),
                batch.getCount(),
                batch.getCrc32C(),
                request.hasProducer() ? stamp(request.getProducer()) : null,
                optional(request.hasExpectedOffset(), request.getExpectedOffset()),
                request.getWriterEpoch(),
                request.getTraceparent(),
                null,
                keys(request),
                request.getLogId());
    }

    static CursorUpdate update(CursorMove move) {
        return new CursorUpdate(
                move.getLog(),
                move.getCursor(),
                move.getOffset(),
                optional(move.hasExpectedOffset(), move.getExpectedOffset()),
                move.getLeaseEpoch(),
                move.getDeadLetter(),
                move.hasRedeliveredOffset()
                        ? new CursorUpdate.Redelivered(move.getRedeliveredOffset(), move.getRedeliveredEnd())
                        : null,
                move.getLogId());
    }

    private static String logName(AppendRequest request) {
        if (!request.getLog().isEmpty()) {
            return request.getLog();
        }
        if (!request.getVersionedLog().isEmpty()) {
            return request.getVersionedLog();
        }
        return request.getGuardedLog().isEmpty() ? request.getKeyedLog() : request.getGuardedLog();
    }

    private static NewBatch.Keys keys(AppendRequest request) {
        KeyCondition condition = request.getKeyCondition();
        // No record has an offset beyond the signed range, and the largest one must not be taken for ABSENT.
        long offset = condition.getOffset() < 0 ? Long.MAX_VALUE : condition.getOffset();
        return new NewBatch.Keys(
                request.hasIdempotencyKey() ? request.getIdempotencyKey() : null,
                request.hasKeyCondition() ? condition.getKey().asReadOnlyByteBuffer() : null,
                condition.hasOffset() ? offset : KeyChecks.ABSENT,
                false,
                condition.getLog().isEmpty() ? null : condition.getLog(),
                request.hasTopicPart() ? part(request.getTopicPart()) : null,
                request.getKeyVersionsList(),
                Math.max(0, request.getRoutedBy()));
    }

    private static NewBatch.TopicPart part(TopicPart part) {
        TopicPart.Key key = part.getKey();
        return new NewBatch.TopicPart(
                Math.max(0, part.getCopies()),
                part.hasKey()
                        ? new NewBatch.RoutedKey(key.getContentHash(), key.getPlacement(), key.getRepeat())
                        : null);
    }

    static TopicPart protocol(NewBatch.TopicPart part) {
        var message = TopicPart.newBuilder();
        NewBatch.RoutedKey key = part.key();
        if (key != null) {
            message.getKeyBuilder()
                    .setContentHash(key.contentHash())
                    .setPlacement(key.placement())
                    .setRepeat(key.repeat());
        }
        return message.build();
    }

    static NewBatch.Stamp stamp(ProducerStamp stamp) {
        return new NewBatch.Stamp(
                        stamp.getProducerId(),
                        stamp.getEpoch(),
                        stamp.getSequence(),
                        optional(stamp.hasBeganAt(), stamp.getBeganAt()))
                .withLogId(stamp.getLogId());
    }

    static OptionalLong optional(boolean present, long value) {
        return present ? OptionalLong.of(value) : OptionalLong.empty();
    }

    static AppendResponse response(AppendReceipt receipt) {
        return AppendResponse.newBuilder()
                .setFirstOffset(receipt.firstOffset())
                .setNextOffset(receipt.nextOffset())
                .setTimestampMs(receipt.timestampMs())
                .setDuplicate(receipt.duplicate())
                .setToken(receipt.token())
                .setLogId(receipt.logId())
                .setOutdatedRoute(receipt.outdatedRoute())
                // An applied entry is committed, and a member counts towards the majority only after its sync.
                .setDurability(Durability.DURABILITY_MAJORITY_SYNCED)
                .build();
    }

    /** Returns a buffer over the array that holds the bytes. Protobuf's own views are read-only, so the service would copy them. */
    static ByteBuffer view(ByteString bytes) {
        ArrayFinder finder = new ArrayFinder(bytes.size());
        try {
            UnsafeByteOperations.unsafeWriteTo(bytes, finder);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return finder.whole != null ? finder.whole : bytes.asReadOnlyByteBuffer();
    }

    /** Keeps the array that Protobuf offers to it, if that array holds all bytes. */
    private static final class ArrayFinder extends ByteOutput {
        private final int size;
        private @Nullable ByteBuffer whole;

        ArrayFinder(int size) {
            this.size = size;
        }

        @Override
        public void writeLazy(byte[] value, int offset, int length) {
            if (length == size) {
                whole = ByteBuffer.wrap(value, offset, length);
            }
        }

        @Override
        public void writeLazy(ByteBuffer value) {
            if (value.remaining() == size) {
                whole = value;
            }
        }

        // The other methods offer bytes that may change after the call.

        @Override
        public void write(byte value) {}

        @Override
        public void write(byte[] value, int offset, int length) {}

        @Override
        public void write(ByteBuffer value) {}
    }
}
