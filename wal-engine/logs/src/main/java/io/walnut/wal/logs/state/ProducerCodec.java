package io.walnut.wal.logs.state;

import static io.walnut.wal.logs.Varint.putVarint;

import io.walnut.wal.logs.ImageInput;
import io.walnut.wal.logs.MalformedException;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Encodes the producers of a log, for an image and to keep them packed in the heap. {@code Image} describes the bytes of each version. */
public final class ProducerCodec {
    /** Packed producers never leave the heap, so they have the layout of the newest image. */
    private static final int NEWEST = Integer.MAX_VALUE;

    private ProducerCodec() {}

    /** Encodes producers as an image does, which takes a tenth of the memory of their objects. */
    public static byte[] pack(Producers producers) {
        var bytes = new ByteArrayOutputStream();
        try {
            write(new DataOutputStream(bytes), producers, NEWEST);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    /** Decodes what {@link #pack} has encoded. */
    static Producers unpack(byte[] packed) {
        try {
            return Objects.requireNonNull(read(new ImageInput(packed), 0, NEWEST));
        } catch (IOException | MalformedException e) {
            throw new IllegalStateException("packed producers cannot be decoded", e);
        }
    }

    public static void write(DataOutputStream out, Producers producers, int version) throws IOException {
        boolean idle = producers.idleBelow > 0;
        putVarint(
                out,
                version > 3
                        ? 2L * producers.all().size() + (idle ? 1 : 0)
                        : producers.all().size());
        for (ProducerState producer : producers.all()) {
            write(out, producer, version);
        }
        if (version > 2 && !producers.isBlank()) {
            putVarint(out, producers.forgottenBelow);
        }
        if (idle) {
            putVarint(out, producers.idleBelow);
            out.writeInt(producers.idleEpoch);
        }
    }

    private static void write(DataOutputStream out, ProducerState producer, int version) throws IOException {
        out.writeLong(producer.id);
        out.writeInt(producer.epoch);
        putVarint(out, producer.nextSequence);
        if (version > 2) {
            putVarint(out, producer.appended + 1);
            putVarint(out, producer.ended.size());
            for (ProducerState.Ended ended : producer.ended) {
                out.writeInt(ended.epoch());
                putVarint(out, ended.records() + 1);
            }
        }
        putVarint(out, producer.window.size());
        for (ProducerState.Accepted batch : producer.window) {
            putVarint(out, batch.sequence());
            putVarint(out, batch.count());
            putVarint(out, batch.offset());
            putVarint(out, batch.timestampMs());
        }
        if (version > 3 && producer.window.isEmpty()) {
            putVarint(out, producer.seenMs + 1);
            if (producer.seenMs != ProducerState.NOT_SEEN) {
                putVarint(out, producer.seenEndOffset);
            }
        }
    }

    public static @Nullable Producers read(ImageInput in, long logId, int version)
            throws IOException, MalformedException {
        long first = in.varint();
        long count = version > 3 ? first >> 1 : first;
        boolean idle = version > 3 && (first & 1) != 0;
        if (count < 0) {
            throw new MalformedException("image: log " + logId + ": " + count + " producers");
        }
        if (count == 0 && !idle) {
            return null;
        }
        var producers = new Producers();
        for (long i = 0; i < count; i++) {
            ProducerState producer = new ProducerState(in.i64(), in.i32());
            long nextSequence = in.varint();
            long opened = version < 3 ? 0 : in.varint();
            producer.ended = version < 3 ? List.of() : readEnded(in, logId);
            long window = in.varint();
            if (window < (version < 3 ? 1 : 0) || window > ProducerState.WINDOW) {
                throw new MalformedException("image: log " + logId + ": a producer's window of " + window);
            }
            for (long j = 0; j < window; j++) {
                producer.accept(new ProducerState.Accepted(in.varint(), (int) in.varint(), in.varint(), in.varint()));
            }
            if (version > 3 && window == 0) {
                producer.seenMs = in.varint() - 1;
                producer.seenEndOffset = producer.seenMs == ProducerState.NOT_SEEN ? 0 : in.varint();
            }
            producer.nextSequence = nextSequence;
            producer.appended = opened - 1;
            producers.restore(producer);
        }
        producers.forgottenBelow = version < 3 ? 0 : in.varint();
        if (idle) {
            producers.idleBelow = in.varint();
            producers.idleEpoch = in.i32();
        }
        return producers;
    }

    private static List<ProducerState.Ended> readEnded(ImageInput in, long logId)
            throws IOException, MalformedException {
        long count = in.varint();
        if (count < 0 || count > ProducerState.EPOCHS + 1) {
            throw new MalformedException("image: log " + logId + ": a producer with " + count + " earlier epochs");
        }
        List<ProducerState.Ended> ended = new ArrayList<>();
        for (long i = 0; i < count; i++) {
            ended.add(new ProducerState.Ended(in.i32(), in.varint() - 1));
        }
        return ended.equals(ProducerState.ZERO_FORGOTTEN) ? ProducerState.ZERO_FORGOTTEN : List.copyOf(ended);
    }
}
