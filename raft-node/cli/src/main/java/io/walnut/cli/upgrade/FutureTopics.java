package io.walnut.cli.upgrade;

import io.walnut.cli.options.ClientCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Admin;
import io.walnut.client.Walnut;
import io.walnut.protocol.v1.ListNumberedRequest;
import io.walnut.protocol.v1.ListNumberedResponse;
import io.walnut.protocol.v1.TopicServiceGrpc;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;

/** {@code walnut upgrade topics}. */
@Command(
        name = "topics",
        mixinStandardHelpOptions = true,
        description = {
            "List the numbered logs, and whether version 5 of the state takes them for a topic.",
            "Correct a wrong answer with 'walnut log declare', before the switch or after it."
        })
final class FutureTopics extends ClientCommand {
    private static final int MAX_IN_SUMMARY = 10;

    FutureTopics(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected void run(Walnut walnut) throws IOException {
        List<Map<String, @Nullable Object>> rows = new ArrayList<>();
        for (ListNumberedResponse.Name each : list(walnut.admin())) {
            Map<String, @Nullable Object> row = new LinkedHashMap<>();
            row.put("name", each.getName());
            row.put("kind", each.getIsTopic() ? "topic" : "numbered logs");
            row.put("partitions", each.getPartitions());
            row.put("queues", String.join(",", each.getQueuesList()));
            rows.add(row);
        }
        client.output().print(terminal, List.of("name", "kind", "partitions", "queues"), rows);
    }

    static void summarize(Admin admin, Map<String, @Nullable Object> fields) {
        List<ListNumberedResponse.Name> all = list(admin);
        fields.put(
                "will_be_topics",
                summary(all.stream()
                        .filter(ListNumberedResponse.Name::getIsTopic)
                        .toList()));
        fields.put(
                "stay_numbered_logs",
                summary(all.stream().filter(each -> !each.getIsTopic()).toList()));
    }

    private static @Nullable String summary(List<ListNumberedResponse.Name> names) {
        String first = names.stream()
                .limit(MAX_IN_SUMMARY)
                .map(ListNumberedResponse.Name::getName)
                .collect(Collectors.joining(", "));
        return names.isEmpty()
                ? null
                : first
                        + (names.size() > MAX_IN_SUMMARY
                                ? " and " + (names.size() - MAX_IN_SUMMARY) + " more; see 'walnut upgrade topics'"
                                : "");
    }

    private static List<ListNumberedResponse.Name> list(Admin admin) {
        List<ListNumberedResponse.Name> names = new ArrayList<>();
        var request = ListNumberedRequest.newBuilder();
        do {
            ListNumberedResponse page = admin.call(TopicServiceGrpc.getListNumberedMethod(), request.build());
            names.addAll(page.getNamesList());
            request.setAfter(page.getNextAfter());
        } while (!request.getAfter().isEmpty());
        return names;
    }
}
