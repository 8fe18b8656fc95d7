package io.walnut.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Turns the results of a {@link Worker.Handler} into one atomic append, which has one batch and one condition for each log. */
final class WorkerResults {
    /** Thrown if the appends to a log cannot share a batch. */
    static final class NotJoinable extends Exception {
        private static final long serialVersionUID = 1L;

        /** Whether the topic is the reason, so that another call of the handler will do. */
        final boolean isTransient;

        NotJoinable(String message, boolean isTransient) {
            super(message);
            this.isTransient = isTransient;
        }
    }

    private WorkerResults() {}

    /**
     * Joins the appends to each log. Equal conditions with keys are joined only if they come from one record. Otherwise a repeated id would
     * be stored twice, and the second of two updates of a key would overwrite the first without having seen it.
     *
     * @param inputs the number of records from which the results were made
     */
    static List<LogAppend> join(List<LogAppend> results, int inputs) throws NotJoinable {
        record Batch(AppendCondition condition, List<Record> records) {}
        Map<String, Batch> batches = new LinkedHashMap<>();
        Map<String, Integer> routedBy = routedBy(results);
        requireOneAppendPerGuardedTopic(results, inputs);
        for (LogAppend append : results) {
            if (append.records().isEmpty()) {
                requireNoGuard(append, results, inputs);
                continue;
            }
            Batch batch = batches.get(append.log());
            if (batch == null) {
                batches.put(append.log(), new Batch(append.condition(), new ArrayList<>(append.records())));
            } else if (batch.condition().equals(append.condition())
                    && (inputs == 1 || !batch.condition().hasKeys())) {
                batch.records().addAll(append.records());
            } else {
                throw new NotJoinable(
                        "the handler returned appends to log '" + append.log()
                                + "' that each need their own condition; expected one condition for each log and record: put the results into one append",
                        false);
            }
        }
        List<LogAppend> joined = new ArrayList<>();
        batches.forEach((log, batch) -> {
            Integer partitions = routedBy.get(log);
            List<Record> records =
                    partitions == null ? batch.records() : new RoutedRecords(batch.records(), log, partitions);
            joined.add(new LogAppend(log, batch.condition(), records));
        });
        return joined;
    }

    /** Versions guard keys in all partitions, and are checked before any result is stored, so they would miss the results of other records. */
    private static void requireOneAppendPerGuardedTopic(List<LogAppend> results, int inputs) throws NotJoinable {
        if (inputs == 1
                || results.stream()
                        .allMatch(append -> append.condition().keyVersions().isEmpty())) {
            return;
        }
        Map<String, Integer> appends = new HashMap<>();
        results.forEach(append -> appends.merge(topicOf(append.log()), 1, Integer::sum));
        for (LogAppend append : results) {
            if (!append.condition().keyVersions().isEmpty() && appends.getOrDefault(topicOf(append.log()), 0) > 1) {
                throw new NotJoinable(
                        "the results of several records depend on the keys of '" + topicOf(append.log()) + "'", false);
            }
        }
    }

    private static String topicOf(String log) {
        return log.matches(".+/[0-9]+") ? LogNames.parent(log) : log;
    }

    /**
     * An append without records is not sent, so the other results would be stored whether or not its condition holds. An equal condition on
     * keys in the results of another record does not do: those results may change the keys.
     */
    private static void requireNoGuard(LogAppend empty, List<LogAppend> results, int inputs) throws NotJoinable {
        AppendCondition condition = empty.condition();
        boolean guards = condition.key() != null
                || !condition.keyVersions().isEmpty()
                || condition.endOffset() != AppendCondition.ANYWHERE
                || condition.writerEpoch() != 0;
        List<LogAppend> sent =
                results.stream().filter(other -> !other.records().isEmpty()).toList();
        boolean isChecked = (inputs == 1 || !condition.hasKeys())
                && sent.stream()
                        .anyMatch(other -> other.log().equals(empty.log())
                                && other.condition().equals(condition));
        if (guards && !sent.isEmpty() && !isChecked) {
            throw new NotJoinable(
                    "the handler returned an append to log '" + empty.log()
                            + "' with a condition, but without records; expected at least one, because the condition is not checked otherwise",
                    false);
        }
    }

    /**
     * Returns the number of partitions by which the results were routed, by log. The partitions of one atomic append have no order, so the
     * results for a topic are joined only if they agree on the number.
     */
    private static Map<String, Integer> routedBy(List<LogAppend> results) throws NotJoinable {
        Map<String, Integer> byLog = new HashMap<>();
        Map<String, Integer> byTopic = new HashMap<>();
        for (LogAppend append : results) {
            int partitions = RoutedRecords.routedBy(append);
            if (partitions > 0) {
                String topic = LogNames.parent(append.log());
                if (byTopic.computeIfAbsent(topic, unused -> partitions) != partitions) {
                    throw new NotJoinable(
                            "topic '" + topic + "' has changed its size between two calls of split in the handler",
                            true);
                }
                byLog.put(append.log(), partitions);
            }
        }
        return byLog;
    }
}
