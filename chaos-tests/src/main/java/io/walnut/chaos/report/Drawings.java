package io.walnut.chaos.report;

import io.walnut.chaos.fault.Nemesis;
import io.walnut.chaos.history.Operation;
import java.util.List;
import java.util.Set;

/** Adds timelines of client activity to the page, and the legends of all drawings. */
final class Drawings {
    static final long LONGEST_WINDOW_NANOS = 120_000_000_000L;

    private final Markup html;
    private final List<Nemesis.Injected> injected;

    Drawings(Markup html, List<Nemesis.Injected> injected) {
        this.html = html;
        this.injected = injected;
    }

    void timeline(CallBars window, Set<Operation> marked, String label) {
        html.open("div", "class", "wide");
        html.add(new TimelinePlot(window, injected, marked).draw(label)).close();
        if (window.leftOut() > 0) {
            html.element(
                    "p",
                    ReportText.count(window.leftOut(), "call is", "calls are")
                            + " not shown, because there are too many.",
                    "class",
                    "note");
        }
    }

    void callsLegend() {
        html.open("p");
        legend("append", "append", "read", "read", "mixed", "several of both", "info", "no answer", "fail", "failed");
        html.close();
    }

    void legend(String... classesAndTexts) {
        html.open("span", "class", "legend");
        for (int i = 0; i < classesAndTexts.length; i += 2) {
            html.open("span")
                    .element("i", "", "class", "key " + classesAndTexts[i])
                    .text(classesAndTexts[i + 1])
                    .close();
        }
        html.close();
    }
}
