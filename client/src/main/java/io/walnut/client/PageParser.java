package io.walnut.client;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.UnsafeByteOperations;
import io.grpc.Drainable;
import io.grpc.KnownLength;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.walnut.protocol.v1.ReadResponse;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;

/** Parses the answers to reads with one copy of their batches. gRPC's own parser makes two. */
record PageParser(MethodDescriptor.Marshaller<ReadResponse> generated)
        implements MethodDescriptor.Marshaller<ReadResponse> {
    static <Q> MethodDescriptor<Q, ReadResponse> in(MethodDescriptor<Q, ReadResponse> method) {
        return method.toBuilder()
                .setResponseMarshaller(new PageParser(method.getResponseMarshaller()))
                .build();
    }

    @Override
    public InputStream stream(ReadResponse page) {
        return generated.stream(page);
    }

    @Override
    public ReadResponse parse(InputStream stream) {
        if (!(stream instanceof KnownLength)
                || stream instanceof Drainable) { // compressed, or from inside this process
            return generated.parse(stream);
        }
        try {
            byte[] bytes = new byte[stream.available()];
            new DataInputStream(stream).readFully(bytes);
            CodedInputStream in = UnsafeByteOperations.unsafeWrap(bytes).newCodedInput();
            in.enableAliasing(true);
            return ReadResponse.parseFrom(in);
        } catch (IOException e) {
            throw Status.INTERNAL
                    .withDescription("the answer is not a ReadResponse")
                    .withCause(e)
                    .asRuntimeException();
        }
    }
}
