package io.walnut.node.service.append;

import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceInternal;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.change.AlterOperations;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.state.CursorState;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Knows where the dead letters of a group are. A queue has its dead-letter log in its settings. For workers, the leader stores it with the
 * group's roster when they write their first letter. Thread-safe.
 */
public final class LetterLogs {
    /** Each worker of a group leases a cursor of its own in the empty log with this prefix and the group's name. */
    public static final String ROSTER_PREFIX = "workers/";

    /** {@code walnut group redeliver} and {@code replay} move the cursor with this prefix and the group's name. */
    private static final String REPLAY_PREFIX = "replay/";

    private static final int MAX_LOGS = 8;
    private static final Logger LOG = LoggerFactory.getLogger(LetterLogs.class);

    private final LogReplica replica;
    private final LogCatalog catalog;
    private final AlterOperations alters;

    /**
     * The dead letters of a group.
     *
     * @param logs its dead-letter logs and topics
     * @param toReplay the records in them that no replay of the group has passed. In a shared log, some may belong to other groups
     */
    public record Letters(List<String> logs, long toReplay) {}

    public LetterLogs(LogReplica replica, LogCatalog catalog, AlterOperations alters) {
        this.alters = alters;
        this.replica = replica;
        this.catalog = catalog;
    }

    /** Notes that a worker has written a letter. After a failure, the next letter tries again. */
    @ServiceInternal
    public void remember(CallContext call, String group, String log) {
        String topic = catalog.names().topicOrLog(log);
        LogInfo roster = replica.find(ROSTER_PREFIX + group).orElse(null);
        if (roster == null
                || !replica.supports(StateVersion.QUEUE_CONTROLS)
                || !call.may(ServiceOperation.LEASE_CURSOR, roster.name())
                || catalog.attributes(roster.id()).deadLetterLogs().contains(topic)) {
            return;
        }
        try {
            alters.alter(
                    call.authorizedFor(ServiceOperation.LEASE_CURSOR, roster.name()),
                    new LogSeries(roster.name(), roster.id(), 0),
                    Map.of(),
                    before ->
                            before.withDeadLetterLogs(Stream.concat(Stream.of(topic), before.deadLetterLogs().stream())
                                    .distinct()
                                    .limit(MAX_LOGS)
                                    .toList()));
        } catch (ServiceException e) {
            LOG.debug("group={}: cannot store its dead-letter log", group, e);
        }
    }

    /**
     * Returns the letters in the logs that the caller may describe. Reads no file.
     *
     * @param queues the group's queues. It can have workers in other logs
     */
    public Letters of(CallContext call, String group, List<QueueInfo> queues) {
        List<String> ofWorkers = replica.find(ROSTER_PREFIX + group).stream()
                .flatMap(roster -> catalog.attributes(roster.id()).deadLetterLogs().stream())
                .toList();
        List<String> logs = Stream.concat(
                        queues.stream().map(queue -> queue.settings().deadLetterLog()), ofWorkers.stream())
                .distinct()
                .filter(log -> !log.isEmpty() && call.may(ServiceOperation.DESCRIBE, log))
                .limit(MAX_LOGS)
                .toList();
        long writtenByQueues =
                queues.stream().mapToLong(queue -> queue.totals().deadLetters()).sum();
        return new Letters(
                logs,
                toReplay(logs.stream().filter(ofWorkers::contains), group)
                        + Math.min(
                                writtenByQueues,
                                toReplay(logs.stream().filter(log -> !ofWorkers.contains(log)), group)));
    }

    private long toReplay(Stream<String> names, String group) {
        return names.flatMap(this::partitions)
                .mapToLong(log -> toReplay(log, group))
                .sum();
    }

    private Stream<LogInfo> partitions(String name) {
        return Stream.concat(
                        Stream.of(name),
                        IntStream.range(0, catalog.names().partitions(name)).mapToObj(number -> name + "/" + number))
                .flatMap(log -> replica.find(log).stream());
    }

    private long toReplay(LogInfo log, String group) {
        CursorState replayed = replica.cursors(log.name()).get(REPLAY_PREFIX + group);
        return replica.recordsFrom(log, Math.max(log.startOffset(), replayed == null ? 0 : replayed.offset()));
    }
}
