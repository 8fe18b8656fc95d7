package io.walnut.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.history.Call;
import io.walnut.chaos.history.HistoryWriter;
import io.walnut.chaos.history.Ids;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.chaos.history.Operation.Mode;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.chaos.history.Operation.Run;
import io.walnut.chaos.history.Outcome;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A tail is silent when it shows nothing and reports nothing while records are acknowledged; nothing else is called so. */
class SilentTailCheckTest {
    private static final long MS = 1_000_000;
    private static final long SECOND = 1_000 * MS;
    private static final long WAIT = 100 * MS;
    private static final int WRITER = 1;
    private static final int TAIL = 2;

    @TempDir
    Path directory;

    private final List<Operation> history = new ArrayList<>();
    private int records;

    @Test
    void aTailThatShowsNothingWhileRecordsAreAcknowledged() throws Exception {
        appends(0, 40);
        waits(0, 40, 3);

        HistoryVerdict verdict = judged();

        assertThat(verdict.counts()).isEqualTo(Map.of(Anomaly.SILENT, 1L));
        Violation silence = verdict.violations().getFirst();
        assertThat(silence.offset()).isEqualTo(3);
        assertThat(silence.witnesses()).hasSize(3);
        assertThat(silence.witnesses().getFirst())
                .isInstanceOfSatisfying(
                        Append.class, append -> assertThat(append.firstOffset()).isEqualTo(3));
        assertThat(silence.witnesses().getLast())
                .isInstanceOfSatisfying(
                        Read.class, read -> assertThat(read.waited()).isEqualTo(WAIT));
    }

    @Test
    void aShortSilenceIsNone() throws Exception {
        appends(0, 40);
        waits(0, 29, 3);
        assertThat(judged().counts()).isEmpty();
    }

    @Test
    void aTailThatReportedAnError() throws Exception {
        appends(0, 40);
        waits(0, 20, 3);
        Call refused = new Call(TAIL, "log", 20 * SECOND, 20 * SECOND + 1, Outcome.FAIL, "UNAVAILABLE");
        history.add(new Read(refused, Mode.TAIL, "", 3, List.of(), Operation.UNKNOWN, Operation.UNKNOWN));
        waits(21, 40, 3);
        assertThat(judged().counts()).isEmpty();
    }

    @Test
    void aTailThatShowedRecordsInBetween() throws Exception {
        appends(0, 40);
        waits(0, 20, 3);
        history.add(new Read(
                Call.ok(TAIL, "log", 20 * SECOND, 20 * SECOND + 1),
                Mode.TAIL,
                "",
                3,
                List.of(new Run(3, Ids.of(WRITER, 3), 1)),
                Operation.UNKNOWN,
                Operation.UNKNOWN));
        waits(21, 40, 3); // resumed where it had been
        assertThat(judged().counts()).isEmpty();
    }

    @Test
    void nothingWasAcknowledgedBeyondTheTail() throws Exception {
        appends(0, 10);
        waits(10, 100, records);
        assertThat(judged().counts()).isEmpty();
    }

    /** The tail gets the record after the outage, as soon as the next one is acknowledged. */
    @Test
    void theWholeClusterStoodStill() throws Exception {
        appends(0, 10);
        waits(10, 80, records - 1);
        appends(80, 90);
        assertThat(judged().counts()).isEmpty();
    }

    @Test
    void theClientOfTheTailWasItselfSuspended() throws Exception {
        appends(0, 100);
        waits(0, 5, 3);
        Call suspended = Call.ok(TAIL, "log", 5 * SECOND, 90 * SECOND);
        history.add(Read.nothing(suspended, "", 3, WAIT));
        waits(90, 95, 3);
        assertThat(judged().counts()).isEmpty();
    }

    /** It is promised what its node has, however old. */
    @Test
    void aTailThatIsPinnedToOneNode() throws Exception {
        appends(0, 40);
        for (long at = 0; at < 40 * SECOND; at += WAIT) {
            history.add(Read.nothing(Call.ok(TAIL, "log", at, at + WAIT), "n1", 3, WAIT));
        }
        assertThat(judged().counts()).isEmpty();
    }

    /** Its tails left nothing behind when nothing came. */
    @Test
    void aHistoryThatDoesNotRecordWaits() throws Exception {
        appends(0, 100);
        history.add(new Read(
                Call.ok(TAIL, "log", 0, 99 * SECOND),
                Mode.TAIL,
                "",
                3,
                List.of(),
                Operation.UNKNOWN,
                Operation.UNKNOWN));
        assertThat(judged().counts()).isEmpty();
    }

    /** Ten a second, in these seconds. */
    private void appends(int from, int to) {
        for (long at = from * SECOND; at < to * SECOND; at += WAIT) {
            history.add(new Append(Call.ok(WRITER, "log", at, at + MS), Ids.of(WRITER, records), 1, records));
            records++;
        }
    }

    private void waits(int from, int to, long offset) {
        for (long at = from * SECOND; at < to * SECOND; at += WAIT) {
            history.add(Read.nothing(Call.ok(TAIL, "log", at, at + WAIT), "", offset, WAIT));
        }
    }

    private HistoryVerdict judged() throws Exception {
        Path file = directory.resolve("history.jsonl");
        try (HistoryWriter writer = new HistoryWriter(file)) {
            for (Operation operation : history) {
                writer.write(operation);
            }
        }
        return HistoryJudge.judge(file);
    }
}
