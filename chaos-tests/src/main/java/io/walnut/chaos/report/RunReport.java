package io.walnut.chaos.report;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import io.walnut.chaos.export.Exports;
import io.walnut.chaos.fault.Nemesis;
import io.walnut.chaos.history.Events;
import io.walnut.chaos.run.ChaosRun;
import io.walnut.chaos.run.Outage;
import io.walnut.chaos.run.RunDirectory;
import io.walnut.chaos.run.RunOptions;
import io.walnut.chaos.run.TestedBuild;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Writes the results, the page and the exports of a run.
 *
 * @param impossible names of faults that were not requested and are not possible on this kind of cluster
 * @param started start of the run, by the wall clock
 * @param verdict the fields that {@code walnut chaos check} prints as JSON
 */
public record RunReport(
        RunDirectory directory,
        RunOptions options,
        ChaosRun.Result result,
        List<String> impossible,
        Instant started,
        Map<String, Object> verdict) {
    private static final ObjectMapper JSON = new ObjectMapper().enable(SerializationFeature.INDENT_OUTPUT);

    public RunReport {
        impossible = List.copyOf(impossible);
    }

    /** Writes all files of the run that are derived from the history: the exports, the results and the page. */
    public void write() throws IOException {
        List<Exports.Written> exports = Exports.write(result.history(), directory.path(), Exports.all(), null);
        RunStatistics statistics = new RunStatistics();
        Events.play(result.history(), statistics);
        Files.writeString(directory.results(), JSON.writeValueAsString(fields(statistics, exports)) + "\n");
        Files.writeString(directory.page(), new ReportPage(this, statistics, exports).draw());
    }

    /** Returns how often each fault was injected, by name. Faults that were possible but not drawn have 0. */
    Map<String, Long> injected() {
        Map<String, Long> counts = new TreeMap<>(counted(Nemesis.Injected::fault));
        options.faults().stream()
                .filter(fault -> !result.skipped().contains(fault))
                .forEach(fault -> counts.putIfAbsent(fault, 0L));
        return counts;
    }

    private Map<String, Long> counted(Function<Nemesis.Injected, String> by) {
        return result.injected().stream().collect(Collectors.groupingBy(by, TreeMap::new, Collectors.counting()));
    }

    /** Returns the longest time without an acknowledged append during and after a fault, in nanoseconds. */
    OptionalLong longestSilence() {
        return result.outages().stream().mapToLong(Outage::silence).max();
    }

    /** Returns the longest time from the healing of a fault to the next acknowledged append, in nanoseconds. */
    OptionalLong slowestRecovery() {
        return result.outages().stream()
                .flatMapToLong(outage -> outage.recovery().stream())
                .max();
    }

    private Map<String, Object> fields(RunStatistics statistics, List<Exports.Written> exports) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("good", result.good());
        fields.put("broken_off", result.brokenOff());
        fields.put("started", started.toString());
        fields.put("options", options.fields());
        fields.put("operations", result.operations());
        fields.put("acknowledged", result.acknowledged());
        fields.put("verdict", verdict);
        if (result.program() != null) {
            fields.put("program", result.program().fields());
        }
        fields.put("faults", faults());
        fields.put("liveness", liveness());
        fields.put("latency_us", latencies(statistics));
        fields.put("exports", exports.stream().map(this::fields).toList());
        fields.put("environment", environment());
        return fields;
    }

    private Map<String, Object> faults() {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("injected", injected());
        fields.put("classes", counted(fault -> fault.faultClass().id()));
        fields.put("skipped", result.skipped());
        fields.put("absent", result.absent());
        fields.put("damages", result.damages());
        fields.put("impossible", impossible);
        return fields;
    }

    private Map<String, Object> liveness() {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("longest_silence_ms", millis(longestSilence()));
        fields.put("slowest_recovery_ms", millis(slowestRecovery()));
        List<Map<String, Object>> faults = new ArrayList<>();
        for (Outage outage : result.outages()) {
            Map<String, Object> fault = new LinkedHashMap<>();
            fault.put("fault", outage.fault().fault());
            fault.put("hit", outage.fault().hit());
            fault.put("begun_ms", outage.fault().begun() / 1e6);
            fault.put("healed_ms", outage.fault().healed() / 1e6);
            fault.put("silence_ms", outage.silence() / 1e6);
            fault.put("recovery_ms", millis(outage.recovery()));
            faults.add(fault);
        }
        fields.put("faults", faults);
        fields.put("broken_promises", result.exceededBounds());
        return fields;
    }

    private static Object millis(OptionalLong nanos) {
        return nanos.isPresent() ? (Object) (nanos.getAsLong() / 1e6) : "none";
    }

    private static Map<String, Object> latencies(RunStatistics statistics) {
        Map<String, Object> fields = new LinkedHashMap<>();
        for (RunStatistics.Kind kind : RunStatistics.Kind.values()) {
            Latencies latencies = statistics.all().ok(kind);
            String name = kind.name().toLowerCase(Locale.ROOT);
            fields.put(name + "_p50", latencies.quantile(0.5) / 1e3);
            fields.put(name + "_p99", latencies.quantile(0.99) / 1e3);
            fields.put(name + "_max", latencies.max() / 1e3);
        }
        return fields;
    }

    private Map<String, Object> fields(Exports.Written written) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("form", written.form().name());
        fields.put("files", written.files().stream().map(this::relative).toList());
        fields.put("operations", written.operations());
        fields.put("of", written.of());
        return fields;
    }

    String relative(Path file) {
        return directory.path().relativize(file).toString();
    }

    /** Returns the tested version and the machine. */
    static Map<String, Object> environment() {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("version", TestedBuild.version());
        fields.put("commit", TestedBuild.commit());
        fields.put("jdk", TestedBuild.jdk());
        fields.put("kernel", TestedBuild.kernel());
        fields.put("processors", Runtime.getRuntime().availableProcessors());
        return fields;
    }
}
