package io.walnut.node.rpc;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import com.google.protobuf.WireFormat;
import io.grpc.KnownLength;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.walnut.protocol.v1.AppendRequest;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Parses requests in bounded memory: two bytes on the wire can become an object of a hundred, so the fields are counted first. The
 * bytes of a batch are not copied again. A bad request becomes null, because gRPC would log each exception and tell the client nothing.
 */
final class RequestParser<Q> implements MethodDescriptor.Marshaller<Q> {
    /** Enough for the largest AppendAll. */
    static final int MOST_FIELDS = 65_536;

    /** For health checks and reflection. Strangers may call the former, and gzip makes a large request cheap for them. */
    private static final int SMALL_BYTES = 2 << 10;
    /** What an append may have besides its records. It stays in memory with them, but no budget counts it. */
    private static final int ENVELOPE_BYTES = 16 << 10;

    static final String EXPECTED = "the request is malformed; expected the Protobuf message of this call, with at most "
            + MOST_FIELDS + " fields in all and no padding";

    private final MethodDescriptor.PrototypeMarshaller<Q> generated;
    private final Message prototype;
    private final int mostBytes;

    RequestParser(MethodDescriptor.Marshaller<Q> generated) {
        this.generated = (MethodDescriptor.PrototypeMarshaller<Q>) generated;
        this.prototype = (Message) Objects.requireNonNull(this.generated.getMessagePrototype());
        this.mostBytes = prototype.getDescriptorForType().getFullName().startsWith("grpc.")
                ? SMALL_BYTES
                : ClientPort.MAX_MESSAGE_BYTES;
    }

    @Override
    public InputStream stream(Q request) {
        return generated.stream(request);
    }

    @Override
    public @Nullable Q parse(InputStream stream) {
        try {
            byte[] bytes = read(stream);
            if (bytes.length > mostBytes) {
                return null;
            }
            int _ = count(CodedInputStream.newInstance(bytes), prototype.getDescriptorForType(), 0);
            CodedInputStream in = UnsafeByteOperations.unsafeWrap(bytes).newCodedInput();
            in.enableAliasing(true);
            Message request = prototype.getParserForType().parseFrom(in);
            boolean padded = request instanceof AppendRequest append
                    && bytes.length - append.getBatch().getRecords().size() > ENVELOPE_BYTES;
            return padded ? null : generated.getMessageClass().cast(request);
        } catch (IOException | StatusRuntimeException e) { // the latter if it is too large once decompressed
            return null;
        }
    }

    private byte[] read(InputStream stream) throws IOException {
        if (!(stream instanceof KnownLength)) {
            return stream.readNBytes(mostBytes + 1);
        }
        byte[] bytes = new byte[Math.min(stream.available(), mostBytes + 1)];
        new DataInputStream(stream).readFully(bytes);
        return bytes;
    }

    /** No request contains its own type, so the depth is bounded. */
    private static int count(CodedInputStream in, Descriptors.Descriptor type, int before) throws IOException {
        int fields = before;
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            int form = WireFormat.getTagWireType(tag);
            if (++fields > MOST_FIELDS
                    || form == WireFormat.WIRETYPE_START_GROUP
                    || form == WireFormat.WIRETYPE_END_GROUP) {
                throw new IOException(EXPECTED);
            }
            Descriptors.FieldDescriptor field = type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
            if (form == WireFormat.WIRETYPE_LENGTH_DELIMITED
                    && field != null
                    && field.getType() == Descriptors.FieldDescriptor.Type.MESSAGE) {
                int outer = in.pushLimit(in.readRawVarint32());
                fields = count(in, field.getMessageType(), fields);
                in.popLimit(outer);
            } else {
                in.skipField(tag);
            }
        }
        return fields;
    }
}
