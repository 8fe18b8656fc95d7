package io.walnut.node.kafka.wire;

import static io.walnut.node.kafka.RawRequests.batch;
import static io.walnut.node.kafka.RawRequests.fetch;
import static io.walnut.node.kafka.RawRequests.produce;
import static io.walnut.node.kafka.RawRequests.record;
import static io.walnut.node.kafka.RawRequests.valuesOf;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.walnut.node.kafka.KafkaCluster;
import io.walnut.node.kafka.RawConnection;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.apache.kafka.common.message.ApiVersionsResponseData;
import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.ApiVersionsRequest;
import org.apache.kafka.common.requests.ApiVersionsResponse;
import org.apache.kafka.common.requests.FetchRequest;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.utils.Utils;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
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

    @Test
    void aRequestWithTooManyFieldsIsRefused() throws Exception {
        var request = new FetchRequestData().setTopics(Collections.nCopies(300_000, new FetchRequestData.FetchTopic()));
        try (var connection = connect()) {
            connection.send(new FetchRequest(request, (short) 12));
            assertThat(connection.isClosedByNode()).isTrue();
        }
    }

    @Test
    void mutatedRequestsLeaveNoMemoryReserved() throws Exception {
        long seed = Long.getLong("walnut.seed", System.nanoTime());
        System.out.println("-Dwalnut.seed=" + seed);
        Random random = new Random(seed);
        cluster.walnut().createLog("mutated");
        List<AbstractRequest> requests = List.of(
                produce("mutated", 1, batch(record("k", "v"))), new FetchRequest(fetch("mutated", 0, 100), (short) 12));
        for (int round = 0; round < 300; round++) {
            AbstractRequest request = requests.get(round % 2);
            byte[] frame = Utils.toArray(
                    request.serializeWithHeader(new RequestHeader(request.apiKey(), request.version(), "", 1)));
            frame[random.nextInt(2, frame.length)] = (byte) random.nextInt();
            try (var connection = connect()) {
                connection.sendFrame(frame);
            }
        }
        try (var connection = connect()) {
            assertThat(produce(connection, "mutated", batch(record("k", "v"))).errorCode())
                    .isZero();
            assertThat(valuesOf(fetch(connection, fetch("mutated", 0, 1 << 20))))
                    .containsOnly("v");
        }
        await(
                "nothing is left",
                () -> cluster.metric(1, "walnut_kafka_connections_open") == 0
                        && cluster.metric(1, "walnut_kafka_held_bytes") == 0);
    }

    @Test
    @Tag("full")
    void clientsThatStallInLargeRequestsDoNotBlockOthers() throws Exception {
        cluster.walnut().createLog("stalled");
        List<RawConnection> stalled = new ArrayList<>();
        try (var good = connect()) {
            long budget = Runtime.getRuntime().maxMemory() / 16;
            for (long bytes = 0; bytes <= budget; bytes += 16 << 20) {
                stalled.add(connect());
                stalled.getLast().sendBytes(HexFormat.of().parseHex("01000000" + "00000009"));
            }
            await("the budget is used up", () -> cluster.metric(1, "walnut_kafka_held_bytes") > budget - (16 << 20));
            assertThat(versions(good).data().errorCode()).isZero();
            assertThat(produce(good, "stalled", batch(record("k", "v"))).errorCode())
                    .isZero();
        } finally {
            for (RawConnection connection : stalled) {
                connection.close();
            }
        }
    }

    @Test
    @Tag("full")
    void clientsThatDoNotReadTheirResponsesDoNotBlockOthers() throws Exception {
        cluster.walnut().createLog("unread");
        List<RawConnection> stalled = new ArrayList<>();
        try (var good = connect()) {
            var large = record("k", "x".repeat(1_000_000));
            assertThat(produce(good, "unread", batch(large, large, large, large))
                            .errorCode())
                    .isZero();
            double before = cluster.metric(1, "walnut_kafka_disconnects_total");
            for (long bytes = 0; bytes < Runtime.getRuntime().maxMemory() / 16 + 4_000_000; bytes += 4_000_000) {
                stalled.add(connect());
                for (int i = 0; i < 100; i++) {
                    stalled.getLast().send(new FetchRequest(fetch("unread", 0, 1), (short) 12));
                }
            }
            await("one is closed", () -> cluster.metric(1, "walnut_kafka_disconnects_total") > before);
            await(
                    "another client gets records",
                    () -> valuesOf(assertDoesNotThrow(() -> fetch(good, fetch("unread", 0, 1))))
                                    .size()
                            == 4);
        } finally {
            for (RawConnection connection : stalled) {
                connection.close();
            }
        }
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource({
        "too large, 7fffffff",
        "negative size, ffffffff",
        "empty, 00000000",
        "HTTP, 474554202f20485454502f312e310d0a",
        "unknown key before 16 MiB, 010000007f000000",
        "key that is not advertised, 0100000000340001",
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

    @Test
    void aStopWaitsForARequestThatHasBegun(@TempDir Path directory) throws Exception {
        byte[] request = HexFormat.of().parseHex("0000000a" + "0012" + "0000" + "00000007" + "ffff");
        try (var own = new KafkaCluster(directory, 1, Map.of());
                var connection = new RawConnection(own.port(1, "kafka"))) {
            connection.sendBytes(Arrays.copyOf(request, 8));
            await("the request has begun", () -> own.metric(1, "walnut_kafka_requests_total") == 1);
            Thread stop = Thread.ofPlatform().start(() -> own.stop(1));
            await("the port refuses connections", () -> {
                try (var _ = new RawConnection(own.port(1, "kafka"))) {
                    return false;
                } catch (IOException e) {
                    return true;
                }
            });
            connection.sendBytes(Arrays.copyOfRange(request, 8, request.length));
            assertThat(connection.receiveFrame().getInt()).isEqualTo(7);
            stop.join();
        }
    }
}
