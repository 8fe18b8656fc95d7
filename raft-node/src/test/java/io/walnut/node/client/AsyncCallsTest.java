package io.walnut.node.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.Appended;
import io.walnut.client.Appender;
import io.walnut.client.AppenderOptions;
import io.walnut.client.CursorLease;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.WalnutException;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** The asynchronous forms of the client's calls have the effects of the blocking ones. */
class AsyncCallsTest extends WithNode {
    @Test
    void aLogIsAlteredSearchedFencedAndDeleted() {
        walnut.createLog("log");
        walnut.append("log", record("a"), record("b"));

        assertThat(walnut.alterAsync("log", LogSettings.UNCHANGED.withMaxRecords(7))
                        .join()
                        .settings()
                        .maxRecords())
                .isEqualTo(7);
        assertThat(walnut.offsetAtAsync("log", Instant.EPOCH).join()).isZero();
        assertThat(walnut.offsetAtAsync("log", Instant.now().plus(Duration.ofDays(1)))
                        .join())
                .isEqualTo(2);
        assertThat(walnut.fenceAsync("log", 3).join().endOffset()).isEqualTo(2);
        assertThat(walnut.detailsAsync("log").join().writerEpoch()).isEqualTo(3);

        walnut.forceDeleteAsync("log").join();
        assertThatThrownBy(walnut.detailsAsync("log")::join).hasCauseInstanceOf(WalnutException.LogNotFound.class);
    }

    @Test
    void aLogIsCompactedAndReadByKey() {
        byte[] key = {1};
        walnut.createLog("table", LogSettings.UNCHANGED.withCompactByKey(true));
        walnut.append("table", Record.of(key, "old".getBytes(UTF_8)), Record.of(key, "new".getBytes(UTF_8)));

        assertThat(walnut.compactAsync("table").join().compactedRecords()).isOne();
        var found = walnut.getAsync("table", key);
        key[0] = 2; // the caller may reuse the array at once
        assertThat(found.join().orElseThrow().value()).asString(UTF_8).isEqualTo("new");
    }

    @Test
    void aCursorIsReadLeasedAndRemoved() {
        walnut.createLog("jobs");
        walnut.append("jobs", record("a"), record("b"), record("c"));
        walnut.commitCursor("jobs", "worker", 1);
        assertThat(walnut.cursorAsync("jobs", "worker").join()).hasValue(1);
        assertThat(walnut.lagAsync("jobs").join())
                .extracting(lag -> lag.cursor().offset())
                .containsExactly(1L);

        CursorLease lease = walnut.leaseCursor("jobs", "worker", "first", Duration.ofMinutes(1));
        CursorLease extended = walnut.extendAsync(lease, Duration.ofMinutes(5)).join();
        assertThat(extended.expires()).isAfter(lease.expires().plus(Duration.ofMinutes(3)));
        walnut.releaseAsync(extended).join();
        walnut.release(walnut.leaseCursor("jobs", "worker", "second", Duration.ofMinutes(1)));

        walnut.removeCursorAsync("jobs", "worker").join();
        assertThat(walnut.cursor("jobs", "worker")).isEmpty();
    }

    @Test
    void aProducerResumesUntilItIsRemoved() {
        walnut.createLog("events");
        try (Appender first = walnut.resume("events", "source")) {
            first.add(record("a"));
        }
        var acknowledged = new CompletableFuture<Appended>();
        try (Appender second = walnut.resumeAsync(
                        "events", "source", 5, AppenderOptions.defaults(), acknowledged::complete)
                .join()) {
            assertThat(second.resumedAt()).isOne();
            second.add(record("b"));
        }
        assertThat(acknowledged.join().firstOffset()).isOne();

        walnut.removeProducerAsync("events", "source").join();
        try (Appender third = walnut.resume("events", "source")) {
            assertThat(third.resumedAt()).isZero();
        }
    }
}
