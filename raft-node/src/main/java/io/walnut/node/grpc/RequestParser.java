package io.walnut.node.grpc;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import com.google.protobuf.WireFormat;
import io.grpc.KnownLength;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.walnut.node.service.call.ServiceException;
import io.walnut.protocol.v1.AppendAllRequest;
import io.walnut.protocol.v1.AppendRequest;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Objects;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Parses requests in bounded memory: two bytes on the wire can become an object of a hundred, so the fields are counted first. The
 * bytes of a batch are not copied again. A bad request becomes a refusal and is not thrown, because gRPC would log the exception and
 * tell the client nothing.
 */
final class RequestParser<Q> implements MethodDescriptor.Marshaller<RequestParser.Parsed<Q>> {
    /** Enough for the largest AppendAll. */
    static final int MOST_FIELDS = 65_536;

    /** For health checks and reflection. Health checks need no credentials, and gzip makes a large request cheap to send. */
    private static final int SMALL_BYTES = 2 << 10;
    /** What an append may have besides its records. It stays in memory with them, but no budget counts it. */
    private static final int ENVELOPE_BYTES = 16 << 10;

    /** A request, or the reason why it is refused. */
    record Parsed<Q>(@Nullable Q request, @Nullable ServiceException refusal) {
        Q get() throws ServiceException {
            if (refusal != null) {
                throw refusal;
            }
            return Objects.requireNonNull(request);
        }
    }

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
    public InputStream stream(Parsed<Q> parsed) {
        return generated.stream(Objects.requireNonNull(parsed.request()));
    }

    @Override
    public Parsed<Q> parse(InputStream stream) {
        try {
            return new Parsed<>(request(read(stream)), null);
        } catch (ServiceException e) {
            return new Parsed<>(null, e);
        } catch (StatusRuntimeException e) { // gRPC's limit for a message that it decompresses
            return new Parsed<>(null, tooLarge("more than " + mostBytes));
        } catch (IOException e) {
            return new Parsed<>(
                    null,
                    ServiceException.invalid("the request is malformed; expected the Protobuf message of this call"));
        }
    }

    private Q request(byte[] bytes) throws IOException, ServiceException {
        OptionalLong replaced = OversizeFilter.replacedBytes(bytes);
        if (replaced.isPresent()) {
            throw tooLarge(Long.toString(replaced.getAsLong()));
        }
        if (bytes.length > mostBytes) {
            throw tooLarge("more than " + mostBytes);
        }
        int _ = count(CodedInputStream.newInstance(bytes), prototype.getDescriptorForType(), 0);
        CodedInputStream in = UnsafeByteOperations.unsafeWrap(bytes).newCodedInput();
        in.enableAliasing(true);
        Message request = prototype.getParserForType().parseFrom(in);
        if (request instanceof AppendRequest append) {
            int envelope = bytes.length - append.getBatch().getRecords().size();
            if (envelope > ENVELOPE_BYTES) {
                throw ServiceException.tooLarge("the request has " + envelope
                        + " bytes besides its records; the limit for the other fields of an append is "
                        + ENVELOPE_BYTES + ": shorten them");
            }
        }
        return generated.getMessageClass().cast(request);
    }

    private ServiceException tooLarge(String bytes) {
        String advice = switch (prototype) {
            case AppendRequest _ ->
                ": send smaller batches, within limits.batch-size, of records within limits.record-size";
            case AppendAllRequest _ -> ": append less at once, within limits.entry-size";
            default -> ": shorten its fields";
        };
        return ServiceException.tooLarge(
                "the request has " + bytes + " bytes; the message size limit of this call is " + mostBytes + advice);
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
    private static int count(CodedInputStream in, Descriptors.Descriptor type, int before)
            throws IOException, ServiceException {
        int fields = before;
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            int form = WireFormat.getTagWireType(tag);
            if (++fields > MOST_FIELDS) {
                throw ServiceException.tooLarge("the request is too large; a request may have at most " + MOST_FIELDS
                        + " fields in all: send less at once");
            }
            if (form == WireFormat.WIRETYPE_START_GROUP || form == WireFormat.WIRETYPE_END_GROUP) {
                throw new IOException("no request has groups");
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
