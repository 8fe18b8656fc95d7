package io.walnut.chaos.check;

import static io.walnut.chaos.history.Fact.COMPACTED;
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
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;

/** Good and bad histories for each rule, judged from a file with shuffled lines. The cases are in {@code rules.txt}. */
class RulesTest {
    private static final long MILLISECOND = 1_000_000;

    @TempDir
    Path directory;

    @ParameterizedTest(name = "{0}")
    @CsvFileSource(resources = "rules.txt", delimiter = '|')
    void aHistoryHasExactlyTheExpectedViolations(String name, String expected, String calls) throws IOException {
        HistoryVerdict verdict = judge(calls);
        assertThat(verdict.counts().keySet().stream().map(Anomaly::name))
                .as("%s: %s", name, verdict.violations())
                .containsExactlyInAnyOrder(expected.equals("good") ? new String[0] : expected.split(" "));
        assertThat(verdict.violations())
                .allSatisfy(violation -> assertThat(violation.witnesses()).isNotEmpty());
    }

    @Test
    void aLogThatWasNotDescribedAfterTheRunGivesNoVerdict() throws IOException {
        assertThat(judge("create; append at=0").conclusive()).isFalse();
        assertThat(judge("create; append at=0; details end=1 settled=1").conclusive())
                .isTrue();
    }

    private HistoryVerdict judge(String calls) throws IOException {
        List<Operation> history = new ArrayList<>();
        Map<String, NavigableMap<Long, Run>> logs = new TreeMap<>();
        Map<String, Long> starts = new HashMap<>();
        Set<String> read = new HashSet<>();
        for (String text : calls.split("; ", -1)) {
            Map<String, String> words = new HashMap<>();
            for (String word : text.split(" ", -1)) {
                words.put(word.replaceFirst("=.*", ""), word.replaceFirst(".*=", ""));
            }
            Call call = call(words, history.size());
            NavigableMap<Long, Run> log = logs.computeIfAbsent(call.log(), _ -> new TreeMap<>());
            starts.merge(call.log(), number(words, "start", 0), Math::max);
            String action = text.replaceFirst(" .*", "");
            history.add(
                    switch (action) {
                        case "append" -> {
                            long id = Ids.of(history.size(), 0);
                            long offset = number(words, "at", -1);
                            if (offset >= 0) {
                                log.put(offset, new Run(offset, id, 1));
                            }
                            yield new Append(call, id, 1, call.ok() ? offset : -1);
                        }
                        case "read" -> {
                            String sees = words.getOrDefault("sees", "");
                            String node = words.getOrDefault("node", "");
                            read.add(call.log());
                            List<Run> runs = log.headMap((long) sees.length()).values().stream()
                                    .filter(run -> sees.charAt((int) run.offset()) == 'x')
                                    .toList();
                            yield new Read(
                                    call.with(Map.of(COMPACTED, (long) sees.length() - runs.size())),
                                    node.isEmpty() ? Mode.LINEARIZABLE : Mode.FINAL,
                                    node,
                                    0,
                                    runs,
                                    0,
                                    sees.length());
                        }
                        case "get" -> {
                            long offset = number(words, "sees", -1);
                            List<Run> found = offset < 0 ? List.of() : List.of(Objects.requireNonNull(log.get(offset)));
                            yield new Read(call, Mode.LINEARIZABLE, "", Math.max(0, offset), found, -1, -1);
                        }
                        default -> Operation.command(call, Action.valueOf(action.toUpperCase(Locale.ROOT)));
                    });
        }
        logs.keySet().removeAll(read);
        logs.forEach((name, log) -> {
            long start = starts.getOrDefault(name, 0L);
            long late = 1_000_000 * MILLISECOND;
            history.add(new Read(
                    Call.ok(0, name, late, late),
                    Mode.FINAL,
                    "n1",
                    start,
                    List.copyOf(log.tailMap(start).values()),
                    start,
                    log.size()));
        });
        Collections.shuffle(history, new Random(1));
        Path file = directory.resolve("history.jsonl");
        try (HistoryWriter writer = new HistoryWriter(file)) {
            for (Operation operation : history) {
                writer.write(operation);
            }
        }
        return HistoryJudge.judge(file);
    }

    private static Call call(Map<String, String> words, int number) {
        Map<Fact, Long> facts = new EnumMap<>(Fact.class);
        Stream.of(Fact.values())
                .filter(fact ->
                        words.containsKey(fact.toString()) && !fact.toString().equals(words.get(fact.toString())))
                .forEach(fact -> facts.put(fact, number(words, fact.toString(), 0)));
        facts.computeIfPresent(Fact.RECORD, (_, append) -> Ids.of(append.intValue(), 0));
        long invoked = number(words, "t", 10L * number);
        Outcome outcome =
                words.containsKey("unknown") ? Outcome.INFO : words.containsKey("error") ? Outcome.FAIL : Outcome.OK;
        return new Call(
                (int) number(words, "by", 1),
                words.getOrDefault("log", "a"),
                invoked * MILLISECOND,
                number(words, "until", invoked + 5) * MILLISECOND,
                outcome,
                words.getOrDefault("error", ""),
                facts);
    }

    private static long number(Map<String, String> words, String name, long otherwise) {
        return words.containsKey(name) ? Long.parseLong(words.get(name)) : otherwise;
    }
}
