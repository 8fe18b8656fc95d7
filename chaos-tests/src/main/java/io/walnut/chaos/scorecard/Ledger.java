package io.walnut.chaos.scorecard;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.text.ShellWord;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;

/**
 * The content of a ledger: a directory of four files with one JSON object per line.
 *
 * @param runs {@code runs.jsonl}, to which {@link RunLine} adds the runs. After investigating a run that was not good,
 *     add the field {@code cause} to its line
 * @param bugs {@code bugs.jsonl}, the planted bugs, each with {@code bug}, {@code caught}, {@code seconds}
 * @param suites {@code suites.jsonl}, figures of test suites without a cluster, each with {@code figure}, {@code count} and its
 *     source
 * @param found {@code found.jsonl}, bugs found in Walnut, each with {@code what}, {@code how}, {@code commit}
 */
record Ledger(List<JsonNode> runs, List<JsonNode> bugs, List<JsonNode> suites, List<JsonNode> found) {
    static final String RUNS = "runs.jsonl";

    private static final ObjectMapper JSON = new ObjectMapper();

    Ledger {
        runs = List.copyOf(runs);
        bugs = List.copyOf(bugs);
        suites = List.copyOf(suites);
        found = List.copyOf(found);
    }

    /**
     * Reads a ledger. Files that do not exist count as empty.
     *
     * @throws IOException if the directory does not exist, or a line is not a JSON object; the message has its number
     */
    static Ledger read(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            throw new IOException("no ledger in " + directory + "; to create one, run: walnut chaos run --ledger "
                    + ShellWord.of(directory));
        }
        return new Ledger(
                lines(directory.resolve(RUNS)),
                lines(directory.resolve("bugs.jsonl")),
                lines(directory.resolve("suites.jsonl")),
                lines(directory.resolve("found.jsonl")));
    }

    List<JsonNode> badRuns() {
        return runs.stream().filter(run -> !run.path("good").asBoolean()).toList();
    }

    private static List<JsonNode> lines(Path file) throws IOException {
        List<JsonNode> nodes = new ArrayList<>();
        if (Files.notExists(file)) {
            return nodes;
        }
        int number = 0;
        for (String line : Files.readAllLines(file)) {
            number++;
            if (line.isBlank()) {
                continue;
            }
            try {
                JsonNode node = JSON.readTree(line);
                if (!node.isObject()) {
                    throw new IOException(file + ":" + number + ": expected a JSON object");
                }
                nodes.add(node);
            } catch (JsonProcessingException e) {
                throw new IOException(file + ":" + number + ": " + e.getOriginalMessage(), e);
            }
        }
        return nodes;
    }

    /** Adds a run. Several processes may add to the same ledger, because each line is one write. */
    static void add(Path directory, JsonNode run) throws IOException {
        Files.createDirectories(directory);
        Files.write(
                directory.resolve(RUNS),
                (JSON.writeValueAsString(run) + "\n").getBytes(StandardCharsets.UTF_8),
                StandardOpenOption.CREATE,
                StandardOpenOption.APPEND);
    }
}
