package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.LogSeries;
import java.io.ByteArrayInputStream;
import java.nio.ByteBuffer;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A producer appends one record to the log {@code a}. After some steps, it sends a batch with the same stamp. */
class ReturnedLogsTest {
    private static final long LOG = 1;
    private static final long PRODUCER = 7;

    private LogStateMachine state = new LogStateMachine();
    private long nowMs = 1;

    private Result apply(Command command) {
        return state.apply(state.nextLsn(), command.encode());
    }

    private String append(long sequence, int count) {
        var item = new AppendItem(LOG, PRODUCER, 1, sequence, count, 0, ByteBuffer.allocate(1));
        Result.AppendOutcome outcome = ((Result.Appends) apply(new Command.Append(++nowMs, List.of(item))))
                .outcomes()
                .getFirst();
        if (state.producers().isAmbiguous(item, outcome)) {
            return "ambiguous";
        }
        return switch (outcome) {
            case Result.Appended appended -> appended.duplicate() ? "retry" : "stored";
            case Result.NotAppended(Result.Rejection why) -> why.reason().name();
        };
    }

    private void run(String step) throws Exception {
        switch (step) {
            case "restart" ->
                state = LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(state)));
            case "switch" -> apply(new Command.Upgrade(StateVersion.RETURNED_LOGS));
            case "open" -> apply(new Command.OpenProducer(LOG, PRODUCER, 1, false));
            case "resolve" -> apply(new Command.ResolveProducer(LOG, PRODUCER, 1, 0));
            case "first" -> assertThat(append(0, 1)).isEqualTo("stored");
            case "next" -> assertThat(append(1, 1)).isEqualTo("stored");
            case "undelete-another" -> {
                apply(new Command.Create(++nowMs, "other"));
                apply(new Command.SoftDelete(++nowMs, new LogSeries("other", LOG + 1, 0), Command.ANY_OFFSET));
                assertThat(apply(new Command.Undelete(LOG + 1, "other", false, false)))
                        .isInstanceOf(Result.Done.class);
            }
            default -> {
                String name = state.logs().describe(LOG).orElseThrow().name();
                apply(new Command.SoftDelete(++nowMs, new LogSeries(name, LOG, 0), Command.ANY_OFFSET));
                assertThat(apply(new Command.Undelete(LOG, step.substring("as-".length()), false, false)))
                        .isInstanceOf(Result.Done.class);
            }
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # version | steps                             | sequence | records | outcome
              6       | first restart                     | 0        | 1       | retry
              6       | first as-b                        | 0        | 1       | stored
              6       | first as-b restart                | 0        | 1       | stored
              6       | first as-b first                  | 0        | 1       | retry
              6       | first as-b first as-a             | 0        | 1       | ambiguous
              6       | first next as-b as-a              | 1        | 1       | ambiguous
              6       | first next as-b first as-a        | 1        | 1       | ambiguous
              6       | first as-b as-a as-b              | 0        | 1       | ambiguous
              6       | first as-a                        | 0        | 1       | ambiguous
              6       | first as-a restart                | 0        | 1       | ambiguous
              6       | first as-a                        | 0        | 2       | ambiguous
              6       | first as-a next                   | 0        | 1       | ambiguous
              6       | first as-a next                   | 1        | 1       | retry
              6       | first as-a                        | 5        | 1       | OUT_OF_SEQUENCE
              6       | first as-a resolve                | 1        | 1       | FENCED
              6       | first resolve as-a                | 1        | 1       | FENCED
              6       | open first as-b                   | 0        | 1       | ambiguous
              5       | first                             | 0        | 1       | retry
              5       | first switch                      | 0        | 1       | retry
              5       | first as-b                        | 0        | 1       | ambiguous
              5       | first undelete-another            | 0        | 1       | retry
              5       | first as-b restart                | 0        | 1       | ambiguous
              5       | first as-b restart switch         | 0        | 1       | ambiguous
              5       | first as-b switch restart         | 0        | 1       | ambiguous
              5       | first as-b switch as-a            | 0        | 1       | ambiguous
              5       | switch first as-b                 | 0        | 1       | stored
              5       | first restart next                | 1        | 1       | retry
              5       | first switch next restart         | 1        | 1       | retry
              4       | first restart switch restart      | 0        | 1       | retry
            """)
    void aBatchPassesForARetryOnlyIfTheLogCannotHaveReturnedSince(
            int version, String steps, long sequence, int records, String outcome) throws Exception {
        apply(new Command.Upgrade(version));
        apply(new Command.Create(nowMs, "a"));
        for (String step : steps.split(" ", -1)) {
            run(step);
        }

        assertThat(append(sequence, records)).isEqualTo(outcome);
        assertThat(state.check()).isEmpty();
    }
}
