package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.AppendOutcome;
import io.walnut.wal.logs.Result.Appended;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.KeyHash;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class KeyStateTest {
    private static final long WINDOW_MS = 1000;
    private LogStateMachine state = new LogStateMachine();
    private long lsn;
    private long nowMs = 5000;

    @BeforeEach
    void createTwoCompactedLogs() {
        apply(new Command.Upgrade(3));
        for (String name : List.of("a", "b")) {
            apply(new Command.Configure(
                    nowMs,
                    name,
                    0,
                    true,
                    Map.of(Setting.COMPACT_BY_KEY, 1L, Setting.IDEMPOTENCY_WINDOW_MS, WINDOW_MS)));
        }
        assertThat(refusal(conditional(7, -1, -1)))
                .as("no write has been recorded before the first condition")
                .isEqualTo(Reason.STALE_LOOKUP);
    }

    private Result apply(Command command) {
        return state.apply(lsn++, command.encode());
    }

    private AppendOutcome append(AppendItem item) {
        return ((Result.Appends) apply(new Command.Append(nowMs, List.of(item))))
                .outcomes()
                .getFirst();
    }

    private Reason refusal(AppendItem item) {
        return ((Result.NotAppended) append(item)).rejection().reason();
    }

    private void restart() throws Exception {
        var image = new ByteArrayOutputStream();
        state.save(image);
        state = LogStateMachine.load(new ByteArrayInputStream(image.toByteArray()));
        var again = new ByteArrayOutputStream();
        state.save(again);
        assertThat(again.toByteArray()).isEqualTo(image.toByteArray());
    }

    private static AppendItem plain(long logId, int count) {
        return new AppendItem(logId, 0, 0, 0, count, 0, ByteBuffer.allocate(1));
    }

    private static AppendItem writing(long logId, int... fingerprints) {
        ByteBuffer all = ByteBuffer.allocate(4 * fingerprints.length).order(ByteOrder.LITTLE_ENDIAN);
        all.asIntBuffer().put(fingerprints);
        return plain(logId, 1).withKeys(new KeyChecks(all, null, null));
    }

    private AppendItem conditional(int fingerprint, long expected, long found) {
        return plain(1, 1)
                .withKeys(new KeyChecks(
                        null,
                        new KeyChecks.Condition(
                                fingerprint, expected, found, state.keys().writeCount()),
                        null));
    }

    private static AppendItem once(long logId, long id, long content, long storedEnd, @Nullable FirstAppend earlier) {
        return plain(logId, 2)
                .withKeys(new KeyChecks(
                        null, null, new KeyChecks.Idempotency(new KeyHash(logId, id), content, storedEnd, earlier)));
    }

    private static AppendItem once(long id) {
        return once(1, id, 0, 0, null);
    }

    @Test
    void checksSurviveTheirEncodingAndNoDamageEscapesAsAnotherException() throws Exception {
        var random = new Random(39);
        for (int i = 0; i < 5000; i++) {
            var id = new KeyHash(random.nextLong(), random.nextLong());
            var earlier = random.nextBoolean() ? null : new FirstAppend(id, 1, 2, 3, 4);
            var checks = new KeyChecks(
                    random.nextBoolean()
                            ? null
                            : writing(1, random.ints(random.nextInt(3)).toArray())
                                    .keys()
                                    .fingerprints(),
                    random.nextBoolean() ? null : new KeyChecks.Condition(random.nextInt(), 5, 6, 7),
                    random.nextBoolean() ? null : new KeyChecks.Idempotency(id, 8, 9, earlier));
            Command command = new Command.Append(1, List.of(plain(1, 1).withKeys(checks)));
            ByteBuffer bytes = command.encode();
            assertThat(Command.decode(bytes)).isEqualTo(command);
            assertThat(command.stateVersion()).isEqualTo(checks.isEmpty() ? 1 : 3);
            bytes.put(random.nextInt(10, bytes.limit()), (byte) random.nextInt());
            assertThat(state.apply(lsn++, bytes)).isInstanceOfAny(Result.Appends.class, Result.Rejected.class);
        }
    }

    @Test
    void aConditionIgnoresOtherKeysAndOtherLogs() throws Exception {
        AppendItem item = conditional(7, -1, -1);
        append(writing(1, 8, 9));
        append(writing(2, 7));
        append(plain(2, 1));
        restart();
        assertThat(append(item)).isEqualTo(new Appended(1, 2, nowMs, false));
        assertThat(refusal(conditional(7, -1, 1))).isEqualTo(Reason.KEY_MISMATCH);
    }

    @Test
    void aLookupIsStaleAfterAnythingThatMayHaveChangedItsKey() throws Exception {
        append(writing(1, 7));
        List<Runnable> changes = List.of(
                () -> append(writing(1, 6, 7)),
                () -> append(plain(1, 1)),
                () -> {
                    append(writing(1, 7));
                    append(writing(2, new int[RecentKeyWrites.CAPACITY]));
                },
                () -> {
                    apply(new Command.Configure(nowMs, "a", 1, false, Map.of(Setting.COMPACT_BY_KEY, 0L)));
                    append(writing(1, 7));
                    apply(new Command.Configure(nowMs, "a", 1, false, Map.of(Setting.COMPACT_BY_KEY, 1L)));
                },
                () -> apply(new Command.Trim("a", 1, 1)));
        for (Runnable change : changes) {
            AppendItem item = conditional(7, 0, 0);
            change.run();
            restart();
            assertThat(refusal(item)).isEqualTo(Reason.STALE_LOOKUP);
        }
    }

    @Test
    void aKeyIsRecognisedUntilTheEndOfItsWindow() throws Exception {
        append(once(1));
        apply(new Command.Trim("a", 1, 2));
        restart();
        nowMs += WINDOW_MS - 1;
        assertThat(append(once(1))).isEqualTo(new Appended(0, 2, 5000, true));
        assertThat(refusal(once(1, 1, 99, 0, null))).isEqualTo(Reason.IDEMPOTENCY_CONFLICT);
        nowMs++;
        assertThat(append(once(1))).isEqualTo(new Appended(2, 4, 6000, false));
        apply(new Command.Seal("a", 1));
        assertThat(append(once(1))).isEqualTo(new Appended(2, 4, 6000, true));
    }

    @Test
    void keysLeaveTheHeapOnlyAfterTheyAreStored() throws Exception {
        for (int id = 0; id < IdempotencyKeys.MAX_IN_HEAP; id++) {
            append(once(id));
        }
        assertThat(refusal(once(-1))).isEqualTo(Reason.TOO_MANY_KEYS);
        assertThat(append(once(0))).isEqualTo(new Appended(0, 2, nowMs, true));

        LogInfo internal = state.keys().idempotencyLog().orElseThrow();
        FirstAppend first = state.keys().firstAppendsToStore(0, 1).getFirst();
        append(plain(internal.id(), 1));
        assertThat(append(once(-1))).isInstanceOf(Appended.class);
        restart();

        assertThat(refusal(once(0))).as("looked up before it was stored").isEqualTo(Reason.STALE_LOOKUP);
        assertThat(append(once(1, 0, 0, 1, first))).isEqualTo(new Appended(0, 2, nowMs, true));
        assertThat(state.keys().firstAppendsToStore(1, 1).getFirst().firstOffset())
                .isEqualTo(2);
        assertThat(state.logs().list("", "", 10)).extracting(LogInfo::name).containsExactly("a", "b");
        assertThat(apply(new Command.Delete(internal.name(), internal.id()))).isInstanceOf(Result.Rejected.class);
        assertThat(state.retention().dueLogs(nowMs + WINDOW_MS)).isEmpty();
        assertThat(state.retention().dueLogs(nowMs + 2 * WINDOW_MS))
                .extracting(Command.Retain.Due::logId)
                .containsExactly(internal.id());
    }

    @Test
    void anAtomicAppendSkipsRepeatsAndFailsAsAWhole() {
        append(once(1));
        var move = List.of(new Command.CursorMove(1, "c", 0, 1, 0));
        apply(new Command.AtomicAppend(nowMs, List.of(plain(2, 1), once(1, 1, 99, 0, null)), move));
        assertThat(state.logs().cursors("a")).isEmpty();
        assertThat(state.logs().describe("b").orElseThrow().endOffset()).isZero();

        var both = new Command.AtomicAppend(
                nowMs, List.of(new AppendItem(2, 5, 1, 0, 1, 0, ByteBuffer.allocate(1)), once(1)), move);
        for (boolean retry : List.of(false, true)) {
            assertThat(apply(both))
                    .isEqualTo(new Result.Appends(
                            List.of(new Appended(0, 1, nowMs, retry), new Appended(0, 2, nowMs, true))));
        }
        assertThat(state.logs().details("a").orElseThrow().cursors()).containsEntry("c", 1L);
    }

    @Test
    void aKeyIsStillInUseAfterAClockThatWasAheadHasBeenCorrected() {
        append(once(1));
        apply(new Command.Append(nowMs + 100 * WINDOW_MS, List.of(plain(2, 1))));
        apply(new Command.Rewind(++nowMs));
        nowMs++;
        assertThat(append(once(1))).isEqualTo(new Appended(0, 2, 5000, true));
    }

    @Test
    void keysFromBeforeARewindAreStoredForTheirWholeWindow() {
        for (int id = 0; id < IdempotencyKeys.MIN_TO_STORE; id++) {
            append(once(id));
        }
        apply(new Command.Append(nowMs + 100 * WINDOW_MS, List.of(plain(2, 1))));
        apply(new Command.Rewind(++nowMs));

        append(plain(state.keys().idempotencyLog().orElseThrow().id(), 1));

        long id = state.keys().idempotencyLog().orElseThrow().id();
        assertThat(state.logs().settings(id).maxAgeMs()).isBetween(WINDOW_MS, 2 * WINDOW_MS);
    }
}
