package io.walnut.node.service;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.LogSeries;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Refuses changes of single logs that would hide records from the readers of a topic. Used at the leader. Thread-safe. */
final class PartitionGuard {
    private static final String FIRST = "/0";

    private final LogReplica replica;
    private final TopicNames names;

    /** How many commands in flight create each name. Guarded by this. */
    private final Map<String, Integer> creating = new HashMap<>();

    PartitionGuard(LogReplica replica, TopicNames names) {
        this.replica = replica;
        this.names = names;
    }

    /** Submits the creation of a log, unless it would leave a hole in a topic, or both a log {@code x} and a log {@code x/0}. */
    <T> CompletableFuture<T> createLog(String name, CallRunner.Work<CompletableFuture<T>> submit)
            throws ServiceException {
        checkNoHole(name);
        String topic = name.endsWith(FIRST) ? name.substring(0, name.length() - FIRST.length()) : name;
        // Hierarchies such as account/7 and account/7/0 are no topics.
        boolean harmless =
                TopicNames.partitionNumber(topic) >= 0 || replica.find(name).isPresent();
        String rival = topic.equals(name) ? name + FIRST : topic;
        return create(name, harmless ? null : rival, submit);
    }

    /** Only a topic with attributes is sure to be one. Logs that merely have numbers may have any. */
    private void checkNoHole(String name) throws ServiceException {
        int number = TopicNames.partitionNumber(name);
        if (number <= 0 || replica.find(name).isPresent()) {
            return;
        }
        String topic = TopicNames.parent(name);
        boolean declared = replica.find(topic + FIRST)
                .filter(first -> !replica.attributes(first.id()).isEmpty())
                .isPresent();
        if (declared && number > names.count(topic)) {
            throw ServiceException.refused("'" + name + "' would leave a hole in the topic '" + topic
                    + "', whose next partition is " + names.count(topic) + "; add partitions with 'walnut log grow'");
        }
    }

    /** Submits the creation of a series. The state itself refuses that if a log has its name. */
    <T> CompletableFuture<T> createSeries(String name, CallRunner.Work<CompletableFuture<T>> submit)
            throws ServiceException {
        return create(name + FIRST, null, submit);
    }

    private <T> CompletableFuture<T> create(
            String name, @Nullable String rival, CallRunner.Work<CompletableFuture<T>> submit) throws ServiceException {
        reserve(name, rival);
        try {
            return submit.run().whenComplete((_, _) -> release(name));
        } catch (ServiceException | RuntimeException e) {
            release(name);
            throw e;
        }
    }

    private synchronized void reserve(String name, @Nullable String rival) throws ServiceException {
        if (rival != null) {
            if (replica.find(rival).isPresent()) {
                throw ServiceException.refused(
                        rival.startsWith(name)
                                ? "'" + name
                                        + "' is a topic, whose readers would not see a log of that name; use the topic, or choose another name"
                                : "'" + name + "' would be the first partition of a topic, and hide the log '" + rival
                                        + "' from workers and Kafka's clients; choose another name");
            }
            if (creating.containsKey(rival)) {
                throw ServiceException.unavailable(
                        "log '" + rival + "' is being created, which would rule out '" + name + "'; try again");
            }
        }
        creating.merge(name, 1, Integer::sum);
    }

    private synchronized void release(String name) {
        creating.computeIfPresent(name, (_, count) -> count == 1 ? null : count - 1);
    }

    /**
     * Throws if a log is one of several partitions of a topic. Logs that merely have numbers pass, as do those behind a missing number.
     *
     * @param force allows it for the last partition, which leaves no hole
     */
    void checkDeletion(String name, boolean force) throws ServiceException {
        int number = TopicNames.partitionNumber(name);
        if (number < 0 || !isTopic(TopicNames.parent(name))) {
            return;
        }
        String topic = TopicNames.parent(name);
        int last = names.count(topic) - 1;
        if (number < last || (number == last && last > 0 && !force)) {
            throw ServiceException.refused("log '" + name + "' is a partition of '" + topic
                    + "', whose clients would then miss records; trim it instead, or delete the whole topic with 'walnut log rm "
                    + topic + " --partitions'. Only the last partition can be deleted on its own, with --force");
        }
    }

    /** Throws if a series may be unrelated logs that merely have numbers, such as {@code account/0} and {@code account/1}. */
    void checkDeletion(LogSeries series) throws ServiceException {
        if (series.count() > 0
                && replica.attributes(series.firstLogId()).isEmpty()
                && (series.count() == 1 || !isTopic(series.name()))) {
            throw ServiceException.refused(
                    "the logs '" + series.logName(0) + "' to '" + series.logName(series.count() - 1)
                            + "' may not have been created as a topic; to delete all of them, run 'walnut log rm "
                            + series.name()
                            + " --partitions'");
        }
    }

    /** A topic of state version 3 may have no attributes. Its logs then have the ids and the time that one command gives them. */
    private boolean isTopic(String name) {
        LogInfo first = replica.find(name + FIRST).orElse(null);
        if (first == null) {
            return false;
        }
        return !replica.attributes(first.id()).isEmpty()
                || (replica.creationRequest(first.id()).isEmpty()
                        && partitions(name)
                                .allMatch(log -> log.createdMs() == first.createdMs()
                                        && log.name().equals(name + "/" + (log.id() - first.id()))));
    }

    private Stream<LogInfo> partitions(String topic) {
        return IntStream.iterate(0, number -> number + 1)
                .mapToObj(number -> replica.find(topic + "/" + number))
                .takeWhile(Optional::isPresent)
                .map(Optional::orElseThrow);
    }
}
