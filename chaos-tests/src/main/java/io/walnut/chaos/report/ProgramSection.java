package io.walnut.chaos.report;

import io.walnut.chaos.fault.Nemesis;
import io.walnut.chaos.program.ProgramVerdict;
import java.util.List;
import java.util.stream.Collectors;

/** Shows the verdict on the user's program, and each of its exits beside the faults at that time. */
record ProgramSection(Markup html, ProgramVerdict program, List<Nemesis.Injected> faults) {
    private static final int MOST_ROWS = 500;

    void add() {
        html.open("section").element("h2", "Your program").element("p", "Result: " + program.text() + ".");
        if (!program.checkOutput().isEmpty()) {
            html.open("div", "class", "wide")
                    .element("pre", program.checkOutput())
                    .close();
        }
        if (!program.exits().isEmpty()) {
            html.open("div", "class", "wide").open("table").open("tr");
            List.of("time", "program", "faults at that time").forEach(column -> html.element("th", column));
            html.close();
            program.exits().stream()
                    .limit(MOST_ROWS)
                    .forEach(exit -> html.open("tr")
                            .element("td", ReportText.at(exit.nanos()), "class", "number")
                            .element("td", exit.text())
                            .element("td", faultsAt(exit.nanos()))
                            .close());
            html.close().close();
        }
        html.close().line();
    }

    private String faultsAt(long nanos) {
        return faults.stream()
                .filter(fault -> fault.begun() <= nanos && nanos <= fault.healed())
                .map(Nemesis.Injected::fault)
                .collect(Collectors.joining(", "));
    }
}
