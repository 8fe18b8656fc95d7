package io.walnut.node.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Drainable;
import io.walnut.node.batch.RecordPage;
import io.walnut.protocol.v1.ReadResponse;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class PageMessageTest {
    @Test
    void aDrainedPageHasTheBytesThatProtobufWouldWrite() throws IOException {
        var random = new Random(41);
        for (int round = 0; round < 300; round++) {
            List<RecordPage.Run> runs =
                    Stream.generate(() -> run(random)).limit(random.nextInt(4)).toList();
            var page = new PageMessage(
                    runs,
                    ReadResponse.newBuilder().setEndOffset(random.nextInt(2)).build());
            byte[] expected = new PageMessage.Marshaller(false).stream(page).readAllBytes();

            InputStream encoder = new PageMessage.Marshaller(true).stream(page);
            var drained = new ByteArrayOutputStream();
            assertThat(encoder.available()).isEqualTo(expected.length);
            assertThat(((Drainable) encoder).drainTo(drained)).isEqualTo(expected.length);
            assertThat(drained.toByteArray()).isEqualTo(expected);
        }
    }

    private static RecordPage.Run run(Random random) {
        byte[] bytes = new byte[3 + random.nextInt(1 << random.nextInt(17))];
        random.nextBytes(bytes);
        ByteBuffer all = random.nextBoolean()
                ? ByteBuffer.wrap(bytes)
                : ByteBuffer.allocateDirect(bytes.length).put(bytes);
        all.position(1).limit(bytes.length - 1);
        return new RecordPage.Run(
                random.nextLong() >>> random.nextInt(1, 64),
                random.nextInt(300),
                random.nextLong(),
                random.nextBoolean() ? all : all.asReadOnlyBuffer(),
                random.nextInt());
    }
}
