package io.walnut.node.service.log;

import io.walnut.node.security.Caller;
import io.walnut.node.security.Permission;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceInternal;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.command.LogSeries;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Refuses changes of single logs that would hide records from the readers of a topic. Used at the leader. Thread-safe. */
public final class PartitionGuard {
    private static final String FIRST = "/0";

    private final LogReplica replica;
    private final TopicNames names;

    /** How many commands in flight create each name. Guarded by this. */
    private final Map<String, Integer> creating = new HashMap<>();

    public PartitionGuard(LogReplica replica, TopicNames names) {
        this.replica = replica;
        this.names = names;
    }

    /** Submits the creation of a log, unless it would leave a hole in a topic, or both a log {@code x} and a log {@code x/0}. */
    <T> CompletableFuture<T> createLog(Caller caller, String name, CallRunner.Work<CompletableFuture<T>> submit)
            throws ServiceException {
        return createLog(caller, name, TopicState.SINGLE, submit);
    }

    /** @param returning what a log {@code NAME/0} brings back for the numbered logs behind it */
    <T> CompletableFuture<T> createLog(
            Caller caller, String name, TopicState returning, CallRunner.Work<CompletableFuture<T>> submit)
            throws ServiceException {
        String topic = name.endsWith(FIRST) ? name.substring(0, name.length() - FIRST.length()) : name;
        // Hierarchies such as account/7 and account/7/0 are no topics.
        boolean harmless =
                LogName.partitionNumber(topic) >= 0 || replica.find(name).isPresent();
        String rival = topic.equals(name) ? name + FIRST : topic;
        synchronized (this) { // two logs that are created at once can close a gap that neither closes alone
            checkNumbered(caller, name, returning);
            reserve(name, harmless ? null : rival);
        }
        return submitReserved(name, submit);
    }

    private void checkNumbered(Caller caller, String name, TopicState returning) throws ServiceException {
        int number = LogName.partitionNumber(name);
        if (number >= 0 && replica.find(name).isEmpty()) {
            String parent = LogName.parent(name);
            checkNoHole(parent, number);
            checkHidesNoTopic(name);
            if (replica.find(parent).isEmpty()) {
                checkNoGain(caller, "creating '" + name + "'", parent, number + 1);
            }
            requireOnFollowing(
                    caller,
                    parent,
                    number,
                    number == 0 ? neededToShare(returning) : neededToJoin(caller, parent, number));
        }
    }

    private synchronized boolean existsOrWill(String log) {
        return creating.containsKey(log) || replica.find(log).isPresent();
    }

    /**
     * Refuses a partition number that would leave a hole in a declared topic. Other numbered logs may be unrelated, so any number is
     * allowed.
     */
    private void checkNoHole(String topic, int number) throws ServiceException {
        if (isDeclared(topic) && number > names.count(topic)) {
            throw ServiceException.refused("'" + topic + "/" + number + "' would leave a hole in the topic '" + topic
                    + "', whose next partition is " + names.count(topic) + "; add partitions with 'walnut log grow'");
        }
    }

    /** Throws if one of the partitions {@code from} to {@code to - 1} would have the name of a topic. */
    void checkNewPartitions(String topic, int from, int to) throws ServiceException {
        for (int number = from; number < to; number++) {
            checkHidesNoTopic(topic + "/" + number);
        }
    }

    private void checkHidesNoTopic(String log) throws ServiceException {
        if (isDeclared(log) && replica.find(log).isEmpty()) {
            throw isTopicRefusal(log);
        }
    }

    private static ServiceException isTopicRefusal(String name) {
        return ServiceException.refused(
                "'" + name
                        + "' is a topic, whose readers would not see a log of that name; use the topic, or choose another name");
    }

    /** Throws if the caller would gain a permission on the numbered logs from {@code from} on, once they are partitions. */
    private void checkNoGain(Caller caller, String change, String topic, int from) throws ServiceException {
        for (int number = from; existsOrWill(topic + "/" + number); number++) {
            String log = topic + "/" + number;
            Optional<Permission> gained = caller.gainedAsPartition(topic, log);
            if (gained.isPresent()) {
                throw ServiceException.refused(change + " would make partitions of the numbered logs below '" + topic
                        + "', and give the caller the permission '" + gained.get() + "' on '" + log
                        + "'; ask an admin to do it");
            }
        }
    }

    /**
     * Returns the permissions for what a log that closes a gap would put on the logs after it: a writer epoch, cursors and queues. What the
     * caller could add to the first log before the command is applied counts too.
     */
    private Set<Permission> neededToJoin(Caller caller, String topic, int number) {
        Optional<TopicState> shared = replica.topics().find(topic).map(KnownTopic::state);
        if (!existsOrWill(topic + "/" + (number + 1))
                || !IntStream.range(shared.map(TopicState::partitions).orElse(0), number)
                        .allMatch(before -> existsOrWill(topic + "/" + before))) {
            return Set.of();
        }
        Set<Permission> needed = neededToShare(shared.orElse(TopicState.SINGLE));
        if (caller.may(Permission.APPEND, topic + FIRST)
                || shared.filter(state -> state.writerEpoch() > 0).isPresent()) {
            needed.add(Permission.APPEND);
        }
        if (caller.may(Permission.CONSUME, topic + FIRST)) {
            Stream.of(Permission.CONSUME, Permission.READ, Permission.ALTER)
                    .filter(permission -> caller.may(permission, topic + FIRST))
                    .forEach(needed::add);
        }
        return needed;
    }

    private static Set<Permission> neededToShare(TopicState shared) {
        Set<Permission> needed = EnumSet.noneOf(Permission.class);
        if (!shared.cursors().isEmpty() || !shared.queues().isEmpty()) {
            needed.add(Permission.CONSUME);
        }
        if (!shared.queues().isEmpty()) {
            needed.add(Permission.READ); // dead letters are copies of the records
        }
        if (shared.queues().values().stream().anyMatch(QueueSettings::keepsUnfinished)) {
            needed.add(Permission.ALTER); // it holds back retention
        }
        return needed;
    }

    private void requireOnFollowing(Caller caller, String topic, int number, Set<Permission> needed)
            throws ServiceException {
        for (int next = number + 1; !needed.isEmpty() && existsOrWill(topic + "/" + next); next++) {
            String log = topic + "/" + next;
            for (Permission permission : needed) {
                if (!caller.may(permission, log)) {
                    throw ServiceException.refused("with '" + topic + "/" + number + "', the log '" + log
                            + "' would get the writer epoch, cursors and queues of '" + topic
                            + "', but the caller lacks the permission '" + permission
                            + "' on it; choose another name, or ask an admin to do it");
                }
            }
        }
    }

    /** Submits a command that gives a name to a single log, or to the partitions of a topic, under the rules for creating them. */
    @ServiceInternal
    public <T> CompletableFuture<T> publish(
            Caller caller, LogSeries series, CallRunner.Work<CompletableFuture<T>> submit) throws ServiceException {
        if (series.count() == 0) {
            return createLog(caller, series.name(), submit);
        }
        checkNewPartitions(series.name(), 0, series.count());
        return createSeries(series.name(), submit);
    }

    /** Submits the creation of a series. The state machine itself refuses it if a log of the same name exists. */
    <T> CompletableFuture<T> createSeries(String name, CallRunner.Work<CompletableFuture<T>> submit)
            throws ServiceException {
        reserve(name + FIRST, null);
        return submitReserved(name + FIRST, submit);
    }

    private <T> CompletableFuture<T> submitReserved(String name, CallRunner.Work<CompletableFuture<T>> submit)
            throws ServiceException {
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
                throw rival.startsWith(name)
                        ? isTopicRefusal(name)
                        : ServiceException.refused(
                                "'" + name + "' would be the first partition of a topic, and hide the log '" + rival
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
     * Throws if a log is one of several partitions of a declared topic. Other numbered logs may be deleted, and so may logs after a gap in
     * the numbers.
     *
     * @param force allows deleting the last partition, which leaves no hole
     */
    public void checkDeletion(Caller caller, String name, boolean force) throws ServiceException {
        checkNoGain(caller, "deleting '" + name + "'", name, 0);
        int number = LogName.partitionNumber(name);
        if (number < 0 || !isDeclared(LogName.parent(name))) {
            return;
        }
        String topic = LogName.parent(name);
        int last = names.count(topic) - 1;
        if (number < last || (number == last && last > 0 && !force)) {
            throw ServiceException.refused("log '" + name + "' is a partition of '" + topic
                    + "', whose clients would then miss records; trim it instead, or delete the whole topic with 'walnut log rm "
                    + topic + "'. "
                    + (number == last
                            ? "It is the last partition, so 'walnut log rm --force' deletes it, with the keys whose newest record it has"
                            : "Only the last partition can be deleted on its own, with --force"));
        }
    }

    /** Throws if a series may be unrelated logs that merely have numbers, such as {@code account/0} and {@code account/1}. */
    public void checkDeletion(LogSeries series) throws ServiceException {
        if (series.count() > 0 && !isDeclared(series.name())) {
            throw ServiceException.refused(
                    "the logs '" + series.logName(0) + "' to '" + series.logName(series.count() - 1)
                            + "' may not have been created as a topic; to delete all of them, run 'walnut log rm "
                            + series.name()
                            + " --partitions'");
        }
    }

    private boolean isDeclared(String topic) {
        return replica.topics()
                .find(topic)
                .filter(found -> found.state().declared())
                .isPresent();
    }
}
