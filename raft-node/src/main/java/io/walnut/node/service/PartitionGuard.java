package io.walnut.node.service;

import io.walnut.wal.logs.LogInfo;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Refuses changes of single logs that would hide records from the readers of a topic. Used at the leader. Thread-safe. */
final class PartitionGuard {
    private static final String FIRST = "/0";
    private static final Pattern NUMBERED = Pattern.compile("(.+)/(0|[1-9][0-9]{0,4})");

    private final LogReplica replica;

    /** How many commands in flight create each name. Guarded by this. */
    private final Map<String, Integer> creating = new HashMap<>();

    PartitionGuard(LogReplica replica) {
        this.replica = replica;
    }

    /** Submits the creation of a log, unless there would then be both a log {@code x} and a log {@code x/0}. */
    <T> CompletableFuture<T> createLog(String name, CallRunner.Work<CompletableFuture<T>> submit)
            throws ServiceException {
        String topic = name.endsWith(FIRST) ? name.substring(0, name.length() - FIRST.length()) : name;
        // Hierarchies such as account/7 and account/7/0 are no topics.
        boolean harmless =
                NUMBERED.matcher(topic).matches() || replica.find(name).isPresent();
        String rival = topic.equals(name) ? name + FIRST : topic;
        return create(name, harmless ? null : rival, submit);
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
                                        + "' is a topic, whose readers would not see a log of that name; use its partitions, such as '"
                                        + rival + "', or choose another name"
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

    /** Throws if a log is one of several partitions of a topic. Logs that merely have numbers pass, as do those behind a missing number. */
    void checkDeletion(String name) throws ServiceException {
        Matcher parts = NUMBERED.matcher(name);
        if (!parts.matches()) {
            return;
        }
        String topic = parts.group(1);
        int number = Integer.parseInt(parts.group(2));
        if (isTopic(topic)
                && partitions(topic).skip(Math.max(1, number)).findFirst().isPresent()) {
            throw ServiceException.refused("log '" + name + "' is a partition of '" + topic
                    + "', whose clients would then miss records of the other partitions; trim it instead, or delete all partitions with"
                    + " 'walnut log rm " + topic
                    + " --partitions'. To replace it from a backup, delete it with --force");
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
