package io.walnut.cli.output;

import io.walnut.cli.output.Finding.Verdict;
import io.walnut.text.Printable;
import io.walnut.text.Secrets;
import java.io.IOException;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The checks of one command, and their verdict. */
public record FindingList(List<Finding> all) {
    public Verdict verdict() {
        return all.stream().map(Finding::verdict).max(Comparator.naturalOrder()).orElse(Verdict.OK);
    }

    public boolean ok() {
        return verdict() != Verdict.FAIL;
    }

    public void print(Terminal terminal, Output output) throws IOException {
        List<Map<String, @Nullable Object>> rows =
                all.stream().map(FindingList::row).toList();
        if (output != Output.TABLE) {
            Map<String, @Nullable Object> fields = new LinkedHashMap<>();
            fields.put("ok", ok());
            fields.put("verdict", verdict().toString());
            fields.put("checks", rows);
            output.print(terminal, fields);
            return;
        }
        output.print(terminal, List.of("check", "verdict", "result"), rows);
        terminal.print("");
        terminal.print(
                switch (verdict()) {
                    case OK -> "ok: all checks passed";
                    case WARN -> "warn: usable, but read this first";
                    case FAIL -> "fail: correct this first";
                });
        for (Finding finding : all) {
            if (!finding.advice().isEmpty()) {
                terminal.print(Printable.of("  - " + finding.check() + ": " + Secrets.hide(finding.advice())));
            }
        }
        terminal.flush();
    }

    private static Map<String, @Nullable Object> row(Finding finding) {
        Map<String, @Nullable Object> row = new LinkedHashMap<>();
        row.put("check", finding.check());
        row.put("verdict", finding.verdict().toString());
        row.put("result", Secrets.hide(finding.result()));
        row.put("advice", finding.advice().isEmpty() ? null : Secrets.hide(finding.advice()));
        row.putAll(finding.figures());
        return row;
    }
}
