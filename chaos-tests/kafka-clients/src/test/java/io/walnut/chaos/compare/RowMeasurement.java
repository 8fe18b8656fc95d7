package io.walnut.chaos.compare;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One row of one system, and one line in a file of results.
 *
 * @param offeredRate records per second; 0 for a row without a fixed rate
 * @param setup the machine and the settings
 * @param rounds empty if the row failed
 * @param time the sum over the rounds; null if the row failed
 * @param problem why the row failed or is doubtful; otherwise empty
 * @param warmUp null if the row has none
 * @param work of the client, the leader and the followers, for each append; null if it was not counted
 */
record RowMeasurement(
        Contender system,
        ComparisonRow row,
        int offeredRate,
        String setup,
        List<RoundResult> rounds,
        @Nullable ProcessorTime time,
        String problem,
        @Nullable WarmUpCurve warmUp,
        @Nullable List<WorkCounts> work) {
    private static final ObjectMapper JSON = new ObjectMapper();

    RowMeasurement(
            Contender system,
            ComparisonRow row,
            int offeredRate,
            String setup,
            List<RoundResult> rounds,
            @Nullable ProcessorTime time,
            String problem) {
        this(system, row, offeredRate, setup, rounds, time, problem, null, null);
    }

    static List<RowMeasurement> readAll(Path file) throws IOException {
        try (var lines = JSON.readerFor(RowMeasurement.class).<RowMeasurement>readValues(file.toFile())) {
            return lines.readAll();
        }
    }

    void appendTo(Path file) throws IOException {
        Files.writeString(
                file, JSON.writeValueAsString(this) + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    }

    String title() {
        return row.title(offeredRate);
    }

    /** Returns the reasons not to trust the figures. */
    List<String> warnings() {
        List<String> warnings = new ArrayList<>();
        if (!problem.isEmpty()) {
            warnings.add(problem);
        }
        if (time != null && row.isSteady() && !time.settled()) {
            warnings.add("did not settle (compilers used " + Spread.text(100 * time.compilerShare())
                    + " % of the processor time)");
        }
        if (time != null && time.disturbed()) {
            warnings.add("other processes used " + Spread.text(time.otherCores()) + " cores");
        }
        if (rounds.stream().anyMatch(RoundResult::overloaded)) {
            warnings.add("fell behind the offered rate");
        }
        return warnings;
    }
}
