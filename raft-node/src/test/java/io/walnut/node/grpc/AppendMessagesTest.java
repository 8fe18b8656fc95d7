package io.walnut.node.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.UnsafeByteOperations;
import io.walnut.node.service.Batches;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.EncodedBatch;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class AppendMessagesTest {
    @Test
    @SuppressWarnings("ByteBufferBackingArray") // only its identity matters
    void theRecordsOfAParsedRequestAreNotCopied() throws Exception {
        EncodedBatch sent = Batches.of("one", "two");
        byte[] wire =
                AppendRequest.newBuilder().setLog("log").setBatch(sent).build().toByteArray();
        CodedInputStream in = UnsafeByteOperations.unsafeWrap(wire).newCodedInput();
        in.enableAliasing(true);

        ByteBuffer records = AppendMessages.batch(AppendRequest.parseFrom(in)).records();

        assertThat(records.array()).isSameAs(wire);
        assertThat(records).isEqualTo(sent.getRecords().asReadOnlyByteBuffer());
    }

    @Test
    void recordsInSeveralArraysAreJoined() {
        ByteString joined =
                ByteString.copyFromUtf8("a".repeat(1_000)).concat(ByteString.copyFromUtf8("b".repeat(1_000)));

        assertThat(AppendMessages.view(joined)).isEqualTo(ByteBuffer.wrap(joined.toByteArray()));
    }
}
