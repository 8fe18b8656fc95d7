package io.walnut.chaos.check;

import static io.walnut.chaos.history.Fact.COMPACTED;
import static io.walnut.chaos.history.Fact.CONSUMER_GROUP;
import static io.walnut.chaos.history.Fact.FROM;
import static io.walnut.chaos.history.Fact.PARTITION;
import static io.walnut.chaos.history.Fact.POSITION;
import static io.walnut.chaos.history.Fact.SETTLED;
import static io.walnut.chaos.history.Fact.SOURCE;
import static io.walnut.chaos.history.Fact.TRANSACTION;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.chaos.history.Call;
import io.walnut.chaos.history.Fact;
import io.walnut.chaos.history.HistoryWriter;
import io.walnut.chaos.history.Ids;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.chaos.history.Operation.Mode;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.chaos.history.Operation.Run;
import io.walnut.chaos.history.Outcome;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;

/** Good and bad histories of Kafka clients, judged from a file with shuffled lines. The cases are in {@code kafka-rules.txt}. */
class KafkaRulesTest {
    private static final Map<String, Fact> FACTS = Map.of(
            "txn",
            TRANSACTION,
            "group",
            CONSUMER_GROUP,
            "position",
            POSITION,
            "source",
            SOURCE,
            "input",
            FROM,
            "settled",
            SETTLED);

    @TempDir
    Path directory;

    @ParameterizedTest(name = "{0}")
    @CsvFileSource(resources = "kafka-rules.txt", delimiter = '|')
    void aHistoryHasExactlyTheExpectedViolations(String name, String expected, String calls) throws IOException {
        HistoryVerdict verdict = judge(calls);

        assertThat(verdict.counts().keySet().stream().map(Anomaly::name))
                .as("%s: %s", name, verdict.violations())
                .containsExactlyInAnyOrder(expected.equals("good") ? new String[0] : expected.split(" "));
        assertThat(verdict.violations())
                .allSatisfy(violation -> assertThat(violation.witnesses()).isNotEmpty());
    }

    @Test
    void aVerdictNeedsFinalReadsAndFinalOffsets() throws IOException {
        String offset = "; fetch_offset position=0 settled=1";

        assertThat(judge("send a at=0; final a" + offset).conclusive()).isTrue();
        assertThat(judge("send a at=0; final a").conclusive()).isFalse();
        assertThat(judge("send a at=0" + offset).conclusive()).isFalse();
    }

    private HistoryVerdict judge(String calls) throws IOException {
        List<Operation> history = new ArrayList<>();
        for (String text : calls.split("; ", -1)) {
            history.add(parse(text, history.size()));
        }
        for (long partition : history.stream()
                .map(operation -> operation.get(PARTITION))
                .distinct()
                .toList()) {
            history.add(parse("create p=" + partition, -1));
        }
        Collections.shuffle(history, new Random(1));
        Path file = directory.resolve("history.jsonl");
        try (HistoryWriter writer = new HistoryWriter(file)) {
            for (Operation operation : history) {
                writer.write(operation);
            }
        }
        return HistoryJudge.judge(file);
    }

    private static Operation parse(String text, int index) {
        List<String> words = List.of(text.split(" ", -1));
        Map<String, Long> values = new HashMap<>(Map.of("group", 0L));
        words.stream()
                .filter(word -> word.contains("="))
                .map(word -> word.split("=", -1))
                .forEach(pair -> values.put(pair[0], Long.valueOf(pair[1])));
        long partition = values.getOrDefault("p", 0L);
        Map<Fact, Long> facts = new HashMap<>(Map.of(PARTITION, partition));
        FACTS.forEach((name, fact) -> facts.compute(fact, (_, _) -> values.get(name)));
        long invoked = 10L * index;
        int process = values.getOrDefault("by", 1L).intValue();
        Call call = new Call(
                process,
                "t/" + partition,
                invoked,
                values.getOrDefault("until", invoked + 5),
                words.contains("unknown") ? Outcome.INFO : Outcome.OK,
                "",
                facts);
        return switch (words.getFirst()) {
            case "send" -> new Append(call, id(words.get(1).charAt(0)), 1, values.getOrDefault("at", -1L), true);
            case "poll" -> read(call, Mode.COMMITTED, values.getOrDefault("from", 0L), words.get(1));
            case "final" -> read(call.with(Map.of(PARTITION, partition)), Mode.FINAL, 0, words.get(1));
            default -> Operation.command(call, Action.valueOf(words.getFirst().toUpperCase(Locale.ROOT)));
        };
    }

    private static Read read(Call call, Mode mode, long from, String records) {
        List<Run> runs = IntStream.range(0, records.length())
                .filter(i -> records.charAt(i) != '-')
                .mapToObj(i -> new Run(from + i, id(records.charAt(i)), 1))
                .toList();
        Map<Fact, Long> facts = new HashMap<>(call.facts());
        facts.put(COMPACTED, (long) records.length() - runs.size());
        return mode == Mode.FINAL
                ? new Read(call.with(facts), mode, "n" + call.process(), from, runs, 0, records.length())
                : new Read(call.with(facts), mode, "", from, runs, Operation.UNKNOWN, Operation.UNKNOWN);
    }

    private static long id(char letter) {
        return letter == '?' ? Ids.ALTERED : Ids.of(Character.isUpperCase(letter) ? 2 : 1, letter);
    }
}
