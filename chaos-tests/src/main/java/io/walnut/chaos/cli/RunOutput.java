package io.walnut.chaos.cli;

import io.walnut.chaos.fault.Faults;
import io.walnut.chaos.fault.Nemesis;
import io.walnut.chaos.program.ProgramVerdict;
import io.walnut.chaos.run.ChaosRun;
import io.walnut.cli.output.Output;
import io.walnut.text.Printable;
import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Prints the result of {@code run} and {@code replay}. */
final class RunOutput {
    private RunOutput() {}

    static void print(Runner.Ran ran, Output form, PrintWriter to) {
        ChaosRun.Result result = ran.result();
        if (form != Output.TABLE) {
            to.println(Output.json(fields(ran)));
            to.flush();
            return;
        }
        to.printf(
                Locale.ROOT,
                "%s%,d operations, %,d records acknowledged%n",
                result.program() == null ? "" : "the harness's own workload: ",
                result.operations(),
                result.acknowledged());
        injected(result).forEach((fault, times) -> to.printf(Locale.ROOT, "fault %s: %,d times%n", fault, times));
        result.skipped().forEach(fault -> to.println("fault " + fault + ": NOT RUN, not possible on this cluster"));
        result.damages().forEach(line -> to.println("damage that no fault explains: " + line));
        result.exceededBounds().forEach(line -> to.println("promise not kept: " + line));
        result.absent().stream()
                .filter(name -> result.skipped().stream().noneMatch(fault -> Faults.isNamed(fault, name)))
                .forEach(name -> to.println("fault " + name + ": NOT RUN, it was not drawn; run for longer"));
        if (!ran.impossible().isEmpty()) {
            to.println("not possible on this cluster: " + String.join(", ", ran.impossible()));
        }
        if (!result.brokenOff().isEmpty()) {
            to.println(result.brokenOff());
        }
        CheckCommand.print(result.verdict(), to);
        ProgramVerdict program = result.program();
        if (program != null) {
            to.printf(Locale.ROOT, "kills of your program: %,d%n", program.kills());
            to.println((program.outcome() == ProgramVerdict.Outcome.FAILED ? "YOUR PROGRAM FAILED: " : "your program: ")
                    + program.text());
            program.checkOutput().lines().forEach(line -> to.println("  " + Printable.of(line)));
        }
        to.println("open " + ran.directory().page());
        to.flush();
    }

    static Map<String, Object> fields(Runner.Ran ran) {
        ChaosRun.Result result = ran.result();
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("good", result.good());
        fields.put("seed", ran.options().seed());
        fields.put("acknowledged", result.acknowledged());
        fields.put("faults", injected(result));
        fields.put("skipped", result.skipped());
        fields.put("absent", result.absent());
        fields.put("damages", result.damages());
        fields.put("broken_promises", result.exceededBounds());
        fields.put("impossible", ran.impossible());
        fields.put("broken_off", result.brokenOff());
        fields.putAll(CheckCommand.fields(result.verdict()));
        if (result.program() != null) {
            fields.put("program", result.program().fields());
        }
        fields.put("directory", ran.directory().path().toString());
        return fields;
    }

    private static Map<String, Long> injected(ChaosRun.Result result) {
        return new TreeMap<>(result.injected().stream()
                .collect(Collectors.groupingBy(Nemesis.Injected::fault, Collectors.counting())));
    }
}
