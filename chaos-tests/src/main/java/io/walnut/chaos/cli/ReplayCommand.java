package io.walnut.chaos.cli;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.chaos.check.HistoryVerdict;
import io.walnut.chaos.run.RunDirectory;
import io.walnut.chaos.run.RunOptions;
import io.walnut.cli.options.OutputOption;
import io.walnut.cli.output.Output;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut chaos replay}: repeats a run, and compares the verdicts. */
@Command(
        name = "replay",
        mixinStandardHelpOptions = true,
        description = {
            "Repeat the run of a directory with the same seed and options.",
            "Reports whether the verdict is the same. The exit codes are those of 'run'."
        })
final class ReplayCommand implements Callable<Integer> {
    private static final String EXCEEDED_BOUND = "promise not kept";

    @Parameters(paramLabel = "DIR", description = "Directory that 'run' has written.")
    Path directory;

    @Option(
            names = "--out",
            paramLabel = "DIR",
            defaultValue = "store",
            description = "Write the files of the run to DIR/NAME/TIME (default: ${DEFAULT-VALUE}).")
    Path out;

    @Mixin
    OutputOption form;

    @Spec
    CommandSpec spec;

    @Override
    public Integer call() throws Exception {
        Path file = new RunDirectory(directory).results();
        JsonNode results = read(file);
        RunOptions options = RunOptions.of(results.path("options"), file);
        if (results.has("program")) {
            throw new ParameterException(
                    spec.commandLine(),
                    "that run has a program of its own; read " + new RunDirectory(directory).repro()
                            + ", and run it in the program's working directory");
        }
        String before = verdict(results);
        try {
            Runner.Ran ran = new Runner(options, null, 0, null)
                    .run(out, spec.commandLine().getErr(), now -> print(before, now));
            return CheckCommand.code(ran.result().broken(), ran.result().good());
        } catch (IllegalArgumentException e) {
            throw new ParameterException(spec.commandLine(), e.getMessage(), e);
        }
    }

    private void print(String before, Runner.Ran ran) {
        String now = verdict(ran);
        PrintWriter to = spec.commandLine().getOut();
        if (form.output() == Output.TABLE) {
            RunOutput.print(ran, Output.TABLE, to);
            to.println(
                    before.equals(now)
                            ? "the same verdict: " + now
                            : "a different verdict: " + now + "; before: " + before);
        } else {
            Map<String, Object> fields = new LinkedHashMap<>();
            fields.put("same", before.equals(now));
            fields.put("before", before);
            fields.put("now", now);
            fields.putAll(RunOutput.fields(ran));
            to.println(Output.json(fields));
        }
        to.flush();
    }

    private static JsonNode read(Path file) throws IOException {
        if (Files.notExists(file)) {
            throw new NoSuchFileException(file + "; name a directory that 'walnut chaos run' has written completely");
        }
        try {
            return new ObjectMapper().readTree(file.toFile());
        } catch (JsonProcessingException e) {
            throw new IOException(file + " is damaged: " + e.getOriginalMessage(), e);
        }
    }

    private static String verdict(JsonNode results) {
        JsonNode verdict = results.path("verdict");
        Set<String> kinds = new TreeSet<>();
        verdict.path("anomalies").fieldNames().forEachRemaining(kinds::add);
        if (!results.at("/liveness/broken_promises").isEmpty()) {
            kinds.add(EXCEEDED_BOUND);
        }
        return text(
                kinds,
                verdict.path("conclusive").asBoolean()
                        && results.path("broken_off").asText().isEmpty());
    }

    private static String verdict(Runner.Ran ran) {
        HistoryVerdict verdict = ran.result().verdict();
        Set<String> kinds = new TreeSet<>();
        verdict.counts().keySet().forEach(kind -> kinds.add(kind.name()));
        if (!ran.result().exceededBounds().isEmpty()) {
            kinds.add(EXCEEDED_BOUND);
        }
        return text(kinds, verdict.conclusive() && ran.result().brokenOff().isEmpty());
    }

    /** Returns a verdict without numbers and offsets, which differ from run to run. */
    private static String text(Set<String> kinds, boolean finished) {
        return (kinds.isEmpty() ? "nothing violated" : "violations: " + String.join(", ", kinds))
                + (finished ? "" : " (the logs were not read to their end)");
    }
}
