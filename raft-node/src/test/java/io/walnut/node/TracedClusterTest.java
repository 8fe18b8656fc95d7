package io.walnut.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.TracerProvider;
import io.opentelemetry.context.propagation.ContextPropagators;
import io.opentelemetry.exporter.otlp.http.trace.OtlpHttpSpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import io.walnut.client.AppendCondition;
import io.walnut.client.Appended;
import io.walnut.client.OpenTelemetryTracer;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.metrics.OtlpReceiver;
import io.walnut.node.metrics.OtlpReceiver.Received;
import io.walnut.testing.Await;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordingFile;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** The spans of a client and of three nodes, as an OTLP receiver gets them. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init")
@Tag("full")
class TracedClusterTest {
    private static final String PAYLOAD = "a confidential payload";
    private static final Record RECORD = Record.of(PAYLOAD.getBytes(StandardCharsets.UTF_8));

    private Path directory;
    private OtlpReceiver receiver;
    private ObservedCluster cluster;
    private SdkTracerProvider provider;
    private Walnut client;

    @BeforeAll
    void start(@TempDir Path temporary) throws Exception {
        directory = temporary;
        receiver = new OtlpReceiver();
        cluster =
                new ObservedCluster(directory, _ -> Map.of("tracing.endpoint", receiver.url(), "snapshot.every", "1s"));
        cluster.start();
        var exporter = OtlpHttpSpanExporter.builder()
                .setEndpoint(receiver.url() + "/v1/traces")
                .build();
        provider = SdkTracerProvider.builder()
                .addSpanProcessor(SimpleSpanProcessor.create(exporter))
                .build();
        OpenTelemetry telemetry = new OpenTelemetry() {
            @Override
            public TracerProvider getTracerProvider() {
                return provider;
            }

            @Override
            public ContextPropagators getPropagators() {
                return ContextPropagators.noop();
            }
        };
        client = cluster.client().tracer(new OpenTelemetryTracer(telemetry)).build();
    }

    @AfterAll
    void stop() {
        client.close();
        provider.close();
        cluster.close();
        receiver.close();
    }

    @Test
    void oneTraceReachesFromTheClientToTheSyncOfAFollower() throws Exception {
        client.createLog("orders");
        Appended appended = client.append("orders", RECORD, RECORD);

        Received call = await("walnut.client.append", ofLog("orders"));
        Received append = await(
                "walnut.append", span -> span.attribute("walnut.entry.index").getIntValue() == appended.token());
        assertThat(append.trace()).isEqualTo(call.trace());
        assertThat(append.parent()).isEqualTo(call.id());
        assertThat(append.attribute("walnut.records").getIntValue()).isEqualTo(2);
        assertThat(receiver.spans())
                .filteredOn(span -> span.parent().equals(append.id()))
                .allSatisfy(step -> assertThat(List.of(append.start(), step.start(), step.end(), append.end()))
                        .isSorted())
                .extracting(Received::name)
                .containsExactly(
                        "walnut.check",
                        "walnut.queue",
                        "walnut.sync",
                        "walnut.replicate",
                        "walnut.commit",
                        "walnut.apply");

        Received replicate = await("walnut.replicate", span -> span.parent().equals(append.id()));
        Received sync = await("walnut.follower.sync", span -> span.parent().equals(replicate.id()));
        assertThat(sync.trace()).isEqualTo(call.trace());
        assertThat(sync.node()).matches("n[1-3]").isNotEqualTo(append.node());
        assertThat(sync.end()).isGreaterThan(sync.start());
        assertThat(sync.span().getStatus().getCodeValue()).isZero();

        assertThat(receiver.spans().toString()).doesNotContain(PAYLOAD);
        assertThat(segmentsWith(PAYLOAD)).isGreaterThanOrEqualTo(2);
        assertThat(segmentsWith(call.trace())).isZero();
    }

    @Test
    void theLeaderTracesClientsThatDoNot() throws Exception {
        try (Walnut plain = cluster.client().build()) {
            plain.createLog("plain");
            plain.append("plain", RECORD);
        }

        Received append = await("walnut.append", ofLog("plain"));
        assertThat(append.parent()).isEmpty();
        await("walnut.follower.sync", span -> span.trace().equals(append.trace()));
    }

    @Test
    void aRefusedAppendHasItsErrorAtBothEnds() throws Exception {
        client.createLog("refused");
        assertThatThrownBy(() -> client.append("refused", AppendCondition.endsAt(5), RECORD))
                .isInstanceOf(WalnutException.OffsetMismatch.class);

        assertThat(await("walnut.client.append", ofLog("refused"))
                        .attribute("error.type")
                        .getStringValue())
                .isEqualTo("OffsetMismatch");
        await(
                "walnut.append",
                ofLog("refused")
                        .and(span ->
                                span.attribute("error.type").getStringValue().equals("OFFSET_MISMATCH")));
    }

    @Test
    void snapshotsAreRecordedByJfr() throws Exception {
        Path file = directory.resolve("events.jfr");
        client.createLog("snapshots");
        long token;
        try (Recording recording = new Recording()) {
            recording.start();
            token = client.append("snapshots", RECORD).token();
            // The event follows the snapshot, so only a second one proves that the first has been recorded.
            Await.await("a snapshot", () -> cluster.value(1, "walnut_raft_snapshot_index") >= token);
            long next = client.append("snapshots", RECORD).token();
            Await.await("another snapshot", () -> cluster.value(1, "walnut_raft_snapshot_index") >= next);
            recording.dump(file);
        }

        assertThat(RecordingFile.readAllEvents(file))
                .anyMatch(event -> event.getEventType().getName().equals("walnut.Snapshot")
                        && event.getLong("index") >= token
                        && event.getDuration("took").isPositive());
    }

    private static Predicate<Received> ofLog(String log) {
        return span -> span.attribute("walnut.log").getStringValue().equals(log);
    }

    private Received await(String name, Predicate<Received> which) throws InterruptedException {
        Predicate<Received> wanted = which.and(span -> span.name().equals(name));
        Await.await("a span " + name, () -> receiver.spans().stream().anyMatch(wanted));
        return receiver.spans().stream().filter(wanted).findFirst().orElseThrow();
    }

    private int segmentsWith(String text) throws Exception {
        int found = 0;
        for (int n = 1; n <= 3; n++) {
            Path group;
            try (Stream<Path> groups = Files.list(directory.resolve("n" + n).resolve("raft"))) {
                group = groups.filter(Files::isDirectory).findFirst().orElseThrow();
            }
            try (Stream<Path> files = Files.list(group.resolve("wal"))) {
                for (Path file :
                        files.filter(path -> path.toString().endsWith(".seg")).toList()) {
                    found += Files.readString(file, StandardCharsets.ISO_8859_1).contains(text) ? 1 : 0;
                }
            }
        }
        return found;
    }
}
