package io.walnut.node.rpc;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import com.google.protobuf.WireFormat;
import io.grpc.KnownLength;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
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

    static final String EXPECTED = "the request is malformed; expected the Protobuf message of this call, with at most "
            + MOST_FIELDS + " fields in all";

    private final MethodDescriptor.PrototypeMarshaller<Q> generated;
    private final Message prototype;

    RequestParser(MethodDescriptor.Marshaller<Q> generated) {
        this.generated = (MethodDescriptor.PrototypeMarshaller<Q>) generated;
        this.prototype = (Message) Objects.requireNonNull(this.generated.getMessagePrototype());
    }

    @Override
    public InputStream stream(Q request) {
        return generated.stream(request);
    }

    @Override
    public @Nullable Q parse(InputStream stream) {
        try {
            byte[] bytes = read(stream);
            int _ = count(CodedInputStream.newInstance(bytes), prototype.getDescriptorForType(), 0);
            CodedInputStream in = UnsafeByteOperations.unsafeWrap(bytes).newCodedInput();
            in.enableAliasing(true);
            return generated.getMessageClass().cast(prototype.getParserForType().parseFrom(in));
        } catch (IOException | StatusRuntimeException e) { // the latter if it is too large once decompressed
            return null;
        }
    }

    private static byte[] read(InputStream stream) throws IOException {
        if (!(stream instanceof KnownLength)) {
            return stream.readAllBytes();
        }
        byte[] bytes = new byte[stream.available()];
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
