package io.walnut.node.kafka.wire;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.kafka.KafkaCluster;
import io.walnut.node.kafka.RawConnection;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Map;
import org.apache.kafka.common.message.ApiVersionsResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ApiVersionsRequest;
import org.apache.kafka.common.requests.ApiVersionsResponse;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KafkaPortTest {
    private static KafkaCluster cluster;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new KafkaCluster(directory, 1, Map.of());
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    private static RawConnection connect() throws IOException {
        return new RawConnection(cluster.port(1, "kafka"));
    }

    private static ApiVersionsResponse versions(RawConnection connection) throws IOException {
        return connection.call(new ApiVersionsRequest.Builder().build((short) 3), ApiVersionsResponse.class);
    }

    @Test
    void aNewerApiVersionsIsAnsweredInVersionZero() throws Exception {
        try (var connection = connect()) {
            connection.sendFrame(HexFormat.of().parseHex("0012" + "0063" + "00000007" + "ffff" + "00"));
            ByteBuffer frame = connection.receiveFrame();
            assertThat(frame.getInt()).isEqualTo(7);
            var response = new ApiVersionsResponseData(new ByteBufferAccessor(frame), (short) 0);
            assertThat(response.errorCode()).isEqualTo(Errors.UNSUPPORTED_VERSION.code());
            assertThat(response.apiKeys().find(ApiKeys.API_VERSIONS.id).maxVersion())
                    .isEqualTo((short) 4);
            assertThat(versions(connection).data().errorCode()).isZero();
        }
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource({
        "too large, 7fffffff",
        "negative size, ffffffff",
        "empty, 00000000",
        "HTTP, 474554202f20485454502f312e310d0a",
        "unknown key before 16 MiB, 010000007f000000",
        "key that is not advertised, 01000000001e0001",
        "unknown version, 0100000000160063",
        "truncated header, 00000006001200000000",
        "string beyond the end, 0000000c0011000100000001ffff7fff"
    })
    void aBadRequestClosesOnlyItsOwnConnection(String name, String hex) throws Exception {
        try (var good = connect();
                var bad = connect()) {
            double before = cluster.metric(1, "walnut_kafka_disconnects_total");
            bad.sendBytes(HexFormat.of().parseHex(hex));
            assertThat(bad.isClosedByNode()).as(name).isTrue();
            assertThat(versions(good).data().errorCode()).isZero();
            assertThat(cluster.metric(1, "walnut_kafka_disconnects_total")).isEqualTo(before + 1);
        }
    }
}
