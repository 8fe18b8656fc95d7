package io.walnut.chaos.program;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * What became of the user's program.
 *
 * @param text one sentence without a full stop
 * @param checkOutput the end of what the check has printed
 */
public record ProgramVerdict(Outcome outcome, String text, List<Exit> exits, String checkOutput) {
    /** Whether the program passed the user's check. */
    public enum Outcome {
        PASSED,
        FAILED,
        /** The check did not run, or found that the run proves nothing. */
        NOT_CHECKED
    }

    /**
     * One exit of the program during the run.
     *
     * @param nanos the time of the exit, on the run's clock
     * @param killed whether the harness killed the program
     */
    public record Exit(long nanos, boolean killed, int code) {
        boolean isCrash() {
            return !killed && code != 0;
        }

        public String text() {
            return killed ? "killed by the harness" : "exited with " + code;
        }
    }

    public ProgramVerdict {
        exits = List.copyOf(exits);
    }

    public long kills() {
        return exits.stream().filter(Exit::killed).count();
    }

    /** Returns the fields for JSON. */
    public Map<String, Object> fields() {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("outcome", outcome.name().toLowerCase(Locale.ROOT));
        fields.put("text", text);
        fields.put("kills", kills());
        fields.put("crashes", exits.stream().filter(Exit::isCrash).count());
        fields.put("check_output", checkOutput);
        return fields;
    }
}
