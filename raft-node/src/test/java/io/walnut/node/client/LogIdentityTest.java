package io.walnut.node.client;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.walnut.client.AppendCondition;
import io.walnut.client.Appender;
import io.walnut.client.AppenderOptions;
import io.walnut.client.CursorMove;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.LogInfo;
import io.walnut.client.QueueSettings;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a client has learned about one log does not apply to a new log of the same name, and still applies after an undelete. */
@Tag("full")
class LogIdentityTest extends WithNode {
    private void replace(String log) {
        walnut.delete(log);
        walnut.createLog(log);
    }

    private void undelete(String log) {
        walnut.undelete(
                walnut.listDeleted(log).stream()
                        .filter(deleted -> deleted.recordCount() > 0)
                        .findAny()
                        .orElseThrow(),
                log);
    }

    private static void assertOtherLog(ThrowingCallable call) {
        assertThatExceptionOfType(WalnutException.LogNotFound.class)
                .isThrownBy(call)
                .withMessageContaining("walnut log ls --deleted");
    }

    @Test
    void anExpectedOffsetAndACursorMoveHoldOnlyInTheirLog() {
        walnut.createLog("account");
        walnut.append("account", record("old"));
        LogInfo seen = walnut.describe("account");
        AppendCondition unchanged = AppendCondition.endsAt(seen);
        CursorMove move = CursorMove.of(seen, "reader", 0, 1);
        replace("account");
        walnut.append("account", record("new"));

        assertOtherLog(() -> walnut.append("account", unchanged, record("x")));
        assertOtherLog(
                () -> walnut.append("account", unchanged.withIdempotencyKey("k").withWriterEpoch(1), record("x")));
        assertOtherLog(() ->
                walnut.appendAll(List.of(LogAppend.to("account", record("x")).onlyIf(unchanged))));
        assertOtherLog(() -> walnut.commitCursor(move));
        assertOtherLog(() -> walnut.appendAll(List.of(), move));
        assertThat(values("account")).containsExactly("new");
        assertThat(walnut.cursors("account")).isEmpty();

        walnut.append("account", AppendCondition.endsAt(1), record("by name"));
        walnut.delete("account");
        walnut.undelete(
                walnut.listDeleted("account").stream()
                        .filter(log -> log.id() == seen.id())
                        .findAny()
                        .orElseThrow(),
                "account");
        walnut.appendAll(List.of(LogAppend.to("account", record("next")).onlyIf(unchanged)), move);
        assertThat(values("account")).containsExactly("old", "next");
    }

    @Test
    void appendsByNameGoOnInANewLog() {
        walnut.createLog("events");
        try (Appender appender = walnut.appender("events")) {
            for (int round = 0; round < 2; round++) {
                replace("events");
                walnut.append("events", record("single"));
                walnut.appendAll(List.of(LogAppend.to("events", record("atomic"))));
                appender.add(record("streamed"));
                appender.flush();
                assertThat(values("events")).containsExactly("single", "atomic", "streamed");
            }
        }
    }

    @Test
    void anAppenderThatExpectsOffsetsStopsAtANewLog() {
        walnut.createLog("ledger");
        Appender appender = walnut.appender("ledger", AppenderOptions.defaults().onlyIf(AppendCondition.endsAt(0)));
        appender.add(record("old"));
        appender.flush();
        replace("ledger");
        walnut.append("ledger", record("new"));

        appender.add(record("x"));
        assertThatExceptionOfType(WalnutException.OutOfSequence.class).isThrownBy(appender::close);
        assertThat(values("ledger")).containsExactly("new");
    }

    @Test
    void aResumedProducerDoesNotSkipItsInputForANewLog() {
        walnut.createLog("import");
        try (Appender first = walnut.resume("import", "importer")) {
            first.add(record("line 1"));
        }
        Appender second = walnut.resume("import", "importer");
        replace("import");

        second.add(record("line 2"));
        assertThatExceptionOfType(WalnutException.OutOfSequence.class).isThrownBy(second::close);
        assertThat(values("import")).isEmpty();
    }

    /** A client that has had no acknowledgement sends no id, like the clients of older releases. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aNewLogDoesNotResolveTheAppendsToADeletedOne(boolean knowsId) {
        String log = "unanswered-" + knowsId;
        walnut.createLog(log);
        var detour = new Detour();
        try (Walnut hasty = Walnut.builder()
                .endpoints(endpoint)
                .deadline(Duration.ofSeconds(2))
                .interceptor(detour)
                .build()) {
            hasty.describe(log);
            if (knowsId) {
                appendBothWays(hasty, log).forEach(CompletableFuture::join);
            }
            detour.loseAnswers();
            List<WalnutException> failures = appendBothWays(hasty, log).stream()
                    .map(call -> (WalnutException)
                            Objects.requireNonNull(catchThrowableOfType(ExecutionException.class, call::get)
                                    .getCause()))
                    .toList();
            detour.release();
            await("the records have arrived", () -> walnut.describe(log).endOffset() == (knowsId ? 4 : 2));
            replace(log);
            if (knowsId) {
                walnut.purge(walnut.listDeleted(log).getFirst());
            }
            failures.forEach(failure -> assertOtherLog(() -> hasty.resolve(failure)));

            if (!knowsId) {
                walnut.delete(log);
                undelete(log);
                assertThat(failures).allMatch(hasty::resolve);
            }
        }
    }

    private static List<CompletableFuture<?>> appendBothWays(Walnut client, String log) {
        return List.of(
                client.appendAsync(log, record("single")),
                client.appendAllAsync(List.of(LogAppend.to(log, record("atomic")))));
    }

    @Test
    void aDeletionCostsAJobNoAttempt() {
        walnut.createLog("mails");
        JobQueue queue = walnut.queue("mails", "send");
        queue.create(QueueSettings.DEFAULTS.withLock(Duration.ofSeconds(1)));
        walnut.append("mails", record("hello"));
        assertThat(queue.take(1, Duration.ofSeconds(30))).hasSize(1);
        walnut.delete("mails");
        undelete("mails");

        assertThat(queue.take(1, Duration.ofSeconds(30)))
                .extracting(Job::attempt)
                .containsExactly(1);
    }
}
