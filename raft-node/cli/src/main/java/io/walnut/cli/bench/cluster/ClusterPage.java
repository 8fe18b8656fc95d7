package io.walnut.cli.bench.cluster;

import static com.google.common.html.HtmlEscapers.htmlEscaper;

import io.walnut.cli.bench.report.Plot;
import java.io.IOException;
import java.util.Base64;
import java.util.List;

/** The report of {@code bench cluster} as an HTML page that loads nothing else. */
final class ClusterPage {
    private static final String HEAD = """
            <!DOCTYPE html>
            <html lang="en">
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <title>Walnut cluster benchmark</title>
            <style>
            body { font: 15px/1.4 system-ui, sans-serif; color: #222; background: #fff; max-width: 72rem; margin: 2rem auto; padding: 0 1rem }
            p { margin: .3rem 0 }
            table { border-collapse: collapse; width: 100%; margin-top: 1.5rem }
            th, td { text-align: left; padding: .4rem .5rem; border-bottom: 1px solid #ddd }
            img { width: 100% }
            .median { text-align: right; font-weight: bold }
            .note { color: #a33 }
            .bar { height: 5px; margin: 2px 0; background: #37a }
            </style>
            <h1>Walnut cluster benchmark</h1>
            """;

    private ClusterPage() {}

    static String render(List<String> conditions, List<String> notes, List<Figure> figures, List<Plot.Series> latencies)
            throws IOException {
        StringBuilder page = new StringBuilder(HEAD);
        conditions.forEach(line -> page.append("<p>" + htmlEscaper().escape(line) + "</p>\n"));
        notes.forEach(line -> page.append("<p class=note>Note: " + htmlEscaper().escape(line) + "</p>\n"));
        page.append("<table>\n<tr><th>Row<th>Workload<th class=median>Median<th><th>Spread<th>The three windows\n");
        figures.forEach(figure -> page.append(line(figure)));
        page.append("</table>\n");
        if (!latencies.isEmpty()) {
            page.append("<h2>Time until the acknowledgement</h2>\n");
        }
        for (Plot.Series series : latencies) {
            page.append("<img alt=\"%s: latency by percentile and over time\" src=\"data:image/png;base64,%s\">\n"
                    .formatted(
                            htmlEscaper().escape(series.workload()),
                            Base64.getEncoder().encodeToString(Plot.png(List.of(series)))));
        }
        return page.append("</html>\n").toString();
    }

    private static String line(Figure figure) {
        StringBuilder bars = new StringBuilder();
        for (double value : figure.windows()) {
            long percent = value == 0 ? 0 : Math.round(100 * value / figure.max());
            bars.append(
                    "<div class=bar style=\"width:%s%%\" title=\"%s\"></div>".formatted(percent, Figure.text(value)));
        }
        return "<tr><td>%s<td>%s<td class=median>%s<td>%s<td>%s<td>%s\n"
                .formatted(
                        figure.row().id(),
                        htmlEscaper().escape(figure.workload()),
                        Figure.text(figure.median()),
                        figure.unit(),
                        figure.spread(),
                        bars);
    }
}
