package io.walnut.cli.explain;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.cli.options.ClientCommand;
import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.output.Output;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import io.walnut.node.status.ReportJson;
import io.walnut.node.timeline.Timeline;
import io.walnut.protocol.admin.v1.SupportServiceGrpc;
import io.walnut.protocol.admin.v1.TimelineRequest;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code walnut explain what-happened}. */
@Command(
        name = "what-happened",
        mixinStandardHelpOptions = true,
        description = {
            "List the elections, restarts and alarms of the last three hours, and the peak of the load.",
            "The times are accurate to about five seconds. With --output json, it also prints all figures."
        })
final class WhatHappenedCommand extends ClientCommand implements PrintingCommand {
    @Option(
            names = "--since",
            paramLabel = "TIME",
            defaultValue = "3h",
            converter = ClientOptions.TimeConverter.class,
            description = "How far back to look, such as 20m (default: ${DEFAULT-VALUE}).")
    Duration since;

    WhatHappenedCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected void run(Walnut walnut) throws IOException {
        var request = TimelineRequest.newBuilder().setAgeMs(since.toMillis()).build();
        JsonNode answer = new ObjectMapper()
                .readTree(walnut.admin()
                        .call(SupportServiceGrpc.getGetTimelineMethod(), request)
                        .getJson());
        if (client.output == Output.TABLE) {
            print(
                    ReportJson.MAPPER.treeToValue(answer, Timeline.class),
                    answer.path("time_ms").asLong());
        } else {
            terminal.print(Output.json(answer));
        }
        terminal.flush();
    }

    private void print(Timeline timeline, long nowMs) throws IOException {
        long fromMs = timeline.samples().isEmpty()
                ? nowMs
                : timeline.samples().getFirst().fromMs();
        long elections = timeline.events().stream()
                .filter(event -> event.kind().equals("elected"))
                .count();
        terminal.print("The timeline covers the last " + span(nowMs - fromMs) + ", and has " + elections
                + (elections == 1 ? " election." : " elections."));
        for (Timeline.Event event : timeline.events()) {
            terminal.print("  " + when(event.timeMs(), nowMs) + "  " + event.fullText());
        }
        Optional<Timeline.Sample> peak = timeline.samples().stream()
                .max(Comparator.comparingLong(WhatHappenedCommand::appended))
                .filter(sample -> appended(sample) > 0);
        if (peak.isPresent()) {
            Timeline.Sample sample = peak.get();
            terminal.print("The most appends were " + appended(sample) + " records per second, at "
                    + when(sample.toMs(), nowMs).strip() + ".");
            if (!sample.busiestClient().isEmpty()) {
                terminal.print("The busiest client was then " + sample.busiestClient()
                        + (sample.busiestTopic().isEmpty() ? "" : ", and the busiest topic " + sample.busiestTopic())
                        + ".");
            }
        }
    }

    private static long appended(Timeline.Sample sample) {
        return Math.round(sample.rates().getOrDefault("appended_records", 0.0));
    }

    private static String when(long timeMs, long nowMs) {
        return String.format(
                "%s %-13s",
                Instant.ofEpochMilli(timeMs).truncatedTo(ChronoUnit.SECONDS), "(" + span(nowMs - timeMs) + " ago)");
    }

    private static String span(long ms) {
        long seconds = Math.max(0, ms / 1000);
        return seconds < 120 ? seconds + " s" : seconds / 60 + " min";
    }
}
