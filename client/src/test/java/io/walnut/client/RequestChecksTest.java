package io.walnut.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.inprocess.InProcessChannelBuilder;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.protocol.v1.StoredBatch;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the client refuses by itself: there is no node, so nothing here can have been sent. */
class RequestChecksTest {
    private final Walnut walnut = new SimulatedClock()
            .awaitingAnswers(Walnut.builder())
            .endpoints("n1:7420")
            .channels(endpoint -> InProcessChannelBuilder.forName("no node").build())
            .deadline(Duration.ofMillis(300))
            .build();

    @AfterEach
    void close() {
        walnut.close();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "../x", "a//b", "/a", "a/", ".", "a/../b", "sp ace", "umläut", "a\nb"})
    void aWrongNameIsRefusedByEveryCall(String name) {
        assertInvalid(() -> walnut.createLog(name));
        assertInvalid(() -> walnut.createLogIfAbsent(name));
        assertInvalid(() -> walnut.describe(name));
        assertInvalid(() -> walnut.seal(name));
        assertInvalid(() -> walnut.trim(name, 1));
        assertInvalid(() -> walnut.delete(name));
        assertInvalid(() -> walnut.append(name, Record.of(new byte[1])));
        assertInvalid(() -> walnut.appender(name));
        assertInvalid(() -> walnut.read(name, 0));
        assertInvalid(() -> walnut.tail(name, 0));
    }

    private static void assertInvalid(Runnable call) {
        assertThatThrownBy(call::run).isInstanceOf(WalnutException.InvalidRequest.class);
    }

    @Test
    void aNameOf64KiBIsRefusedWithAShortMessage() {
        assertThatThrownBy(() -> walnut.createLog("n".repeat(64 << 10)))
                .isInstanceOf(WalnutException.InvalidRequest.class)
                .hasMessageContaining("65536")
                .hasMessageContaining("255")
                .satisfies(failure -> assertThat(failure.getMessage()).hasSizeLessThan(200));
    }

    @Test
    @SuppressWarnings("NullAway") // what is forbidden is what is tried
    void nullIsRefusedAtOnceAndByName() {
        byte[] none = null;
        assertThatThrownBy(() -> Record.of(none))
                .isInstanceOf(NullPointerException.class)
                .hasMessage("value");
        assertThatThrownBy(() -> Record.of(none, new byte[1]))
                .isInstanceOf(NullPointerException.class)
                .hasMessage("key");
        assertThatThrownBy(() -> Walnut.connect(null))
                .isInstanceOf(NullPointerException.class)
                .hasMessage("endpoints");
    }

    @Test
    void aRecordTellsItsSizesAndNotItsBytes() {
        assertThat(Record.of(new byte[2], new byte[3]))
                .hasToString("Record[key of 2 bytes, value of 3 bytes, 0 headers]");
        assertThat(Record.of(new byte[3])).hasToString("Record[no key, value of 3 bytes, 0 headers]");
    }

    @Test
    void aDeadlineWithoutEndIsTaken() {
        try (FakeCluster cluster = new FakeCluster(1);
                Walnut patient = cluster.client()
                        .deadline(Duration.ofSeconds(Long.MAX_VALUE))
                        .build()) {
            assertThat(patient.list()).isEmpty();
            patient.createLog("log");
            assertThat(patient.append("log", Record.of(new byte[1])).firstOffset())
                    .isZero();
            try (LogReader reader = patient.read("log", 0)) {
                assertThat(reader.poll(Duration.ofSeconds(Long.MAX_VALUE))).isNotNull();
            }
        }
    }

    @Test
    void goodNamesPass() {
        for (String name : new String[] {"a", "orders", "a/b/c", "A-1_2.3", "..a", "n".repeat(255)}) {
            assertThat(LogNames.check(name)).isEqualTo(name);
        }
    }

    @Test
    void whatNoClusterTakesIsRefusedAndTheAppenderGoesOn() {
        byte[] large = new byte[BatchEncoder.MAX_BYTES];
        assertThatThrownBy(() -> walnut.append("log", Record.of(large)))
                .isInstanceOf(WalnutException.RecordTooLarge.class)
                .hasMessageContaining("the record has 16777216 bytes; no cluster accepts more than 16777206");
        byte[] half = new byte[BatchEncoder.MAX_BYTES / 2];
        assertThatThrownBy(() -> walnut.append("log", Record.of(half), Record.of(half)))
                .isInstanceOf(WalnutException.RecordTooLarge.class)
                .hasMessageContaining("several batches");
        Appender appender = walnut.appender("log");
        assertThatThrownBy(() -> appender.add(large)).isInstanceOf(WalnutException.RecordTooLarge.class);
        appender.add(new byte[1]);
        appender.abort();
    }

    @Test
    void theTwinOfACallFailsAsTheCallDoes() {
        assertThatThrownBy(() -> walnut.describeAsync("log").join())
                .isInstanceOf(CompletionException.class)
                .cause()
                .isInstanceOfSatisfying(
                        WalnutException.Unavailable.class,
                        failure -> assertThat(failure.mayHaveBeenApplied()).isFalse());
    }

    @Test
    void aRequestOfManyGigabytesIsRefusedWithTheNameOfItsLimit() {
        byte[] part = new byte[8 << 20];
        Record heavy = Record.of(new byte[0])
                .withHeaders(Collections.nCopies(1_000, Header.of("h", part)).toArray(Header[]::new));
        Record[] many = Collections.nCopies(1_000, Record.of(part)).toArray(Record[]::new);
        List<LogAppend> all = Collections.nCopies(1_000, LogAppend.to("log", Record.of(part)));

        Map.<String, Runnable>of(
                        "limits.record-size", () -> walnut.append("log", heavy),
                        "limits.batch-size", () -> walnut.append("log", many),
                        "limits.entry-size", () -> walnut.appendAll(all))
                .forEach((limit, call) -> assertThatThrownBy(call::run)
                        .hasMessageContaining(limit)
                        .isInstanceOfSatisfying(
                                WalnutException.RecordTooLarge.class,
                                refusal ->
                                        assertThat(refusal.mayHaveBeenApplied()).isFalse()));
    }

    @Test
    void aRecordWithTooManyHeadersIsRefused() {
        Record record = Record.of(new byte[0])
                .withHeaders(
                        Collections.nCopies(1_025, Header.of("", new byte[0])).toArray(Header[]::new));

        assertThatThrownBy(() -> walnut.append("log", record))
                .isInstanceOf(WalnutException.RecordTooLarge.class)
                .hasMessageContaining("1025 headers; the limit for the headers of a record is 1024");
    }

    @Test
    void aStoredRecordWithMoreHeadersThanTheLimitCanStillBeRead() {
        RecordBatch.Builder records = RecordBatch.newBuilder();
        records.addRecordsBuilder()
                .addAllHeaders(Collections.nCopies(5_000, io.walnut.protocol.v1.Header.getDefaultInstance()));
        var bytes = records.build().toByteString();
        StoredBatch.Builder stored = StoredBatch.newBuilder();
        stored.getBatchBuilder().setRecords(bytes).setCount(1).setCrc32C(BatchCodec.crc32c(bytes));

        assertThat(BatchCodec.decode("log", stored.build()).get(0).headers()).hasSize(5_000);
    }
}
