package io.walnut.node.service.topic;

import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.RequestMemory;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceInternal;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.TopicPosition;
import io.walnut.node.service.log.WebHook;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.Boundaries;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.state.CursorState;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Creates, grows, describes and lists topics. Unless a method says otherwise, it also takes the name of a single log, and needs its permission on every partition.
 * {@code TopicRouter} appends records, and {@code TopicScan} reads them. Thread-safe.
 */
public final class TopicOperations {
    private static final int LOGS_PER_PAGE = 5_000;

    private final LogReplica replica;
    private final LogCatalog catalog;
    private final LogOperations logs;
    private final LogLookup lookup;
    private final CallRunner calls;

    /** What a name stands for, as far as the caller may see it: a log, partitions, or both. */
    public record Resolved(Optional<LogInfo> log, int partitions, boolean compacted) {}

    /** A part of a listing. {@code nextAfter} is the value of {@code after} for the next page, if there is one. */
    public record Page(List<TopicSummary> topics, Optional<String> nextAfter) {}

    /** The offset of a cursor in each log, and its total lag. */
    public record CursorPosition(List<LogOffset> offsets, long lag) {}

    /** The boundaries of a partition that follow an offset. */
    public record BoundariesAfter(String log, long offset, List<Boundaries.Boundary> ends) {}

    /**
     * The size of a topic, the number of its last boundary, and the boundaries of its partitions.
     *
     * @param partial whether the caller may not read some partition, or may not lease the cursor there
     */
    public record FoundBoundaries(int size, long last, List<BoundariesAfter> partitions, boolean partial) {}

    public TopicOperations(
            LogReplica replica, LogCatalog catalog, LogOperations logs, LogLookup lookup, CallRunner calls) {
        this.replica = replica;
        this.catalog = catalog;
        this.logs = logs;
        this.lookup = lookup;
        this.calls = calls;
    }

    /** Creates all partitions or none. Also succeeds if an earlier attempt with the same {@code requestId}, other than 0, has done so. */
    public void create(CallContext call, String name, int count, Map<Setting, Long> settings, long requestId)
            throws ServiceException {
        call.authorize(ServiceOperation.CREATE, first(name));
        catalog.admit(call);
        ArgumentChecks.checkLogName(name);
        LogOperations.checkSettings(settings);
        checkCount(count, 1);

        try {
            LogInfo _ = catalog.create(
                    call,
                    name,
                    count,
                    settings,
                    catalog.supports(StateVersion.TOPIC_DECLARATIONS)
                            ? LogAttributes.NONE.withRequestId(requestId)
                            : LogAttributes.NONE);
        } catch (ServiceException e) {
            boolean repeated = e.code() == ServiceException.Code.LOG_EXISTS
                    && requestId != 0
                    && catalog.find(first(name))
                            .filter(log ->
                                    catalog.attributes(log.id()).requestId().equals(OptionalLong.of(requestId)))
                            .isPresent();
            if (!repeated) {
                throw e;
            }
        }
    }

    /** Looks up a name. A permission on partition 0 is enough to count all partitions, as it is for Kafka's clients. */
    public Resolved resolve(CallContext call, String name, Consistency consistency) throws ServiceException {
        boolean seesPartitions = call.may(ServiceOperation.DESCRIBE, first(name));
        boolean seesLog = call.may(ServiceOperation.DESCRIBE, name);
        return calls.run(call, ServiceOperation.DESCRIBE, seesPartitions ? first(name) : name, () -> {
            ArgumentChecks.checkLogName(name);
            lookup.barrier(call, consistency);
            Supplier<Optional<Resolved>> applied = () -> Optional.of(new Resolved(
                            catalog.find(name).filter(_ -> seesLog),
                            seesPartitions ? catalog.names().count(name) : 0,
                            seesPartitions
                                    && catalog.find(first(name))
                                            .filter(log -> replica.logs()
                                                    .policy(log.id())
                                                    .compactByKey())
                                            .isPresent()))
                    .filter(found -> found.log().isPresent() || found.partitions() > 0);
            Optional<Resolved> found = applied.get();
            if (found.isEmpty() && consistency == Consistency.COMMITTED) {
                lookup.catchUp(call, "does not know log '" + name + "'");
                found = applied.get();
            }
            return found.orElseThrow(() -> lookup.missing(call, name));
        });
    }

    /** Returns the log or the partitions of a name. Counts as one request. */
    public LogSeries find(CallContext call, ServiceOperation operation, TopicName name, Consistency consistency)
            throws ServiceException {
        admit(call, operation, name);
        return lookup.resolve(call, name, consistency);
    }

    @ServiceInternal
    public LogSeries findAtLeader(CallContext call, ServiceOperation operation, TopicName name)
            throws ServiceException {
        admit(call, operation, name);
        return lookup.resolveAtConfirmedLeader(call, name);
    }

    private void admit(CallContext call, ServiceOperation operation, TopicName name) throws ServiceException {
        call.authorize(operation, name.authorizedAs(call, operation));
        catalog.admit(call);
    }

    /** May read index files. */
    public TopicDescription describe(CallContext call, TopicName name, Consistency consistency)
            throws ServiceException {
        LogSeries series = find(call, ServiceOperation.DESCRIBE, name, consistency);
        List<LogInfo> all = lookup.logs(call, ServiceOperation.DESCRIBE, series);
        long bytes = 0;
        SortedMap<String, Long> lag = new TreeMap<>();
        for (LogInfo log : all) {
            bytes += catalog.sizeBytes(log.name()).orElse(0L);
            replica.cursors(log.name())
                    .forEach((cursor, state) -> lag.merge(cursor, replica.lag(log, state), Long::sum));
        }
        return new TopicDescription(
                TopicSummary.of(series, all, replica),
                List.copyOf(all.subList(0, Math.min(all.size(), TopicDescription.MAX_LOGS))),
                bytes,
                catalog.settings(series),
                WebHook.in(replica.logs().attributes(series.firstLogId())),
                lag,
                series.count() > 0
                        && replica.topics()
                                .find(series.name())
                                .filter(topic -> topic.state().declared())
                                .isPresent(),
                all.stream()
                        .mapToLong(log -> replica.logs().writerEpoch(log.id()))
                        .min()
                        .orElse(0));
    }

    /**
     * Like {@link LogOperations#search}, but lists each topic once, in the place of its partition 0. If the caller may see only some
     * partitions of a topic, these are listed as logs.
     */
    public Page list(CallContext call, String prefix, String contains, String after, int limit, Consistency consistency)
            throws ServiceException {
        Map<String, Boolean> visible = new HashMap<>();
        Function<LogInfo, String> listedAs = log -> {
            String topic = catalog.names().topicOrLog(log.name());
            return !topic.equals(log.name())
                            && topic.startsWith(prefix)
                            && visible.computeIfAbsent(topic, _ -> maySeeAll(call, topic))
                    ? topic
                    : log.name();
        };
        Predicate<LogInfo> isFirst =
                log -> log.name().endsWith("/0") || listedAs.apply(log).equals(log.name());
        LogOperations.Listing page =
                logs.search(call, prefix, LogOperations.containing(contains).and(isFirst), after, limit, consistency);
        List<TopicSummary> topics = new ArrayList<>();
        for (LogInfo log : page.logs()) {
            catalog.names().resolve(listedAs.apply(log)).ifPresent(series -> {
                List<LogInfo> found = IntStream.range(0, Math.max(1, series.count()))
                        .mapToObj(number -> replica.find(series.logName(number)))
                        .flatMap(Optional::stream)
                        .toList();
                if (!found.isEmpty()) {
                    topics.add(TopicSummary.of(series, found, replica));
                }
            });
        }
        return new Page(topics, page.nextAfter());
    }

    private boolean maySeeAll(CallContext call, String topic) {
        return IntStream.range(0, catalog.names().count(topic))
                .allMatch(number -> call.may(ServiceOperation.DESCRIBE, topic + "/" + number));
    }

    /** Adds partitions, until the topic has {@code count}. Succeeds if it has that many already. */
    public void grow(CallContext call, TopicName name, int count) throws ServiceException {
        // The permission to create is needed only on the new partitions. An ACL grants it through 'alter'.
        boolean seesTopic = call.may(ServiceOperation.DESCRIBE, first(name.name()))
                && catalog.find(first(name.name())).isPresent();
        LogSeries series = findAtLeader(
                call,
                seesTopic ? ServiceOperation.DESCRIBE : ServiceOperation.CREATE,
                new TopicName(name.name(), true, name.firstLogId()));
        if (series.count() == 0) {
            String topic = catalog.names().topicOrLog(name.name());
            throw ServiceException.refused(
                    topic.equals(name.name())
                            ? "'" + topic
                                    + "' is a single log, and cannot get partitions; create a topic with another name"
                            : "'" + name.name() + "' is a partition; name its topic, '" + topic + "'");
        }
        checkCount(count, series.count());
        if (count > series.count()) {
            catalog.grow(call, series, count);
        }
    }

    /**
     * Returns the boundaries of the topic of a log, in the partitions that the caller may read. Omits partitions without any.
     *
     * @param cursor the boundaries that this cursor has reached are left out; empty for all
     */
    public FoundBoundaries boundaries(CallContext call, String log, String cursor, Consistency consistency)
            throws ServiceException {
        return calls.run(call, ServiceOperation.READ, log, () -> {
            LogInfo _ = lookup.find(call, log, Command.ANY_LOG, consistency);
            KnownTopic topic = replica.topics().of(log).orElse(null);
            List<BoundariesAfter> found = new ArrayList<>();
            if (topic == null) {
                return new FoundBoundaries(0, 0, found, false);
            }
            call.reserve((long) RequestMemory.PARTITION_BYTES * topic.partitions());
            List<Boundaries> all = replica.topics().boundaries(topic.name());
            boolean partial = false;
            for (int number = 0; number < all.size(); number++) {
                String name = topic.partition(number);
                long offset = cursor.isEmpty() ? 0 : cursorOrStart(name, cursor);
                List<Boundaries.Boundary> ends = all.get(number).ends().stream()
                        .filter(boundary -> boundary.endOffset() > offset)
                        .toList();
                boolean readable = call.may(ServiceOperation.READ, name);
                partial |= !readable || (!cursor.isEmpty() && !call.may(ServiceOperation.LEASE_CURSOR, name));
                if (readable && !ends.isEmpty()) {
                    found.add(new BoundariesAfter(name, offset, ends));
                }
            }
            return new FoundBoundaries(
                    all.size(), all.isEmpty() ? 0 : all.getFirst().last(), found, partial);
        });
    }

    /** A partition that has just been deleted holds back no one. */
    private long cursorOrStart(String log, String cursor) {
        CursorState state = replica.cursors(log).get(cursor);
        return state != null
                ? state.offset()
                : replica.find(log).map(LogInfo::startOffset).orElse(Long.MAX_VALUE);
    }

    /** A part of {@link #numbered}. */
    public record Numbered(List<KnownTopic> topics, Optional<String> nextAfter) {}

    /**
     * Lists the names that have a log {@code NAME/0}. If the state does not store topics yet, the result shows what the switch to a newer
     * version would store.
     */
    public Numbered numbered(CallContext call, String after) throws ServiceException {
        return calls.run(call, ServiceOperation.LIST, "", () -> {
            lookup.barrier(call, Consistency.LINEARIZABLE);
            List<String> next = new ArrayList<>();
            List<KnownTopic> found = replica.topics().preview(after, LOGS_PER_PAGE, next::add).stream()
                    .filter(topic -> !topic.partition(0).startsWith(ServiceOperation.INTERNAL_PREFIX)
                            && call.may(ServiceOperation.DESCRIBE, topic.partition(0)))
                    .toList();
            return new Numbered(found, next.stream().findFirst());
        });
    }

    private static void checkCount(int count, int min) throws ServiceException {
        if (count < min || count > LogSeries.MAX_LOGS) {
            throw ServiceException.invalid(
                    "the number of partitions is " + Integer.toUnsignedString(count) + "; expected " + min + " to "
                            + LogSeries.MAX_LOGS + (min > 1 ? ", because a topic can only grow" : ""));
        }
    }

    @ServiceInternal
    public static void requireOrdinary(LogSeries series) throws ServiceException {
        if (series.logName(0).startsWith(ServiceOperation.INTERNAL_PREFIX)) {
            throw ServiceException.refused(
                    "'" + series.name()
                            + "' holds state of the Kafka port, which would be lost; to delete a consumer group, run 'walnut group rm'");
        }
    }

    /** Returns an offset in each log of a series that {@link #find} has returned. May read index files. */
    public List<LogOffset> offsets(
            CallContext call, ServiceOperation operation, LogSeries series, OffsetSpec spec, Consistency consistency)
            throws ServiceException {
        if (spec instanceof OffsetSpec.Resume(TopicPosition position)) {
            return resume(call, operation, series, position, consistency);
        }
        List<LogOffset> offsets = new ArrayList<>();
        for (LogInfo log : lookup.logs(call, operation, series)) {
            offsets.add(new LogOffset(log, offset(series, log, spec)));
        }
        return offsets;
    }

    long offset(LogSeries series, LogInfo log, OffsetSpec spec) throws ServiceException {
        return switch (spec) {
            case OffsetSpec.Last(long records) -> {
                ArgumentChecks.checkOffset(records);
                yield logs.offsetOfLast(log, records);
            }
            case OffsetSpec.Time(long timestampMs) ->
                Math.min(
                        LogLookup.fromIndex(log.name(), () -> replica.offsetAt(log.id(), timestampMs)),
                        replica.stableOffset(log));
            case OffsetSpec.Exact(long offset) -> {
                ArgumentChecks.checkOffset(offset);
                if (series.count() > 1) {
                    throw ServiceException.invalid(
                            "an offset belongs to one log, but topic '" + series.name() + "' has " + series.count()
                                    + " partitions; give a time or a position instead, or name a partition such as '"
                                    + series.logName(0) + "'");
                }
                yield offset;
            }
            case OffsetSpec.Resume _ ->
                throw ServiceException.invalid("expected the start, the end, a time or an offset");
        };
    }

    private List<LogOffset> resume(
            CallContext call,
            ServiceOperation operation,
            LogSeries series,
            TopicPosition position,
            Consistency consistency)
            throws ServiceException {
        List<LogInfo> all = lookup.logs(call, operation, series);
        int known = position.offsets().size();
        if (all.size() < known
                || all.subList(0, known).stream().mapToLong(LogInfo::id).max().orElse(0) != position.newestLogId()) {
            if (consistency != Consistency.COMMITTED) {
                throw ServiceException.of(
                        ServiceException.Code.LOG_NOT_FOUND,
                        "the position does not belong to '" + series.name()
                                + "', but to another log or topic, or to one of this name that was deleted or has lost a partition; read again without it");
            }
            // The position may come from a node that is ahead of this one.
            lookup.catchUp(call, "does not know the logs of that position");
            return resume(
                    call,
                    operation,
                    lookup.resolve(call, TopicName.of(series.name()), Consistency.LOCAL),
                    position,
                    Consistency.LOCAL);
        }
        return IntStream.range(0, all.size())
                .mapToObj(number -> new LogOffset(
                        all.get(number), number < known ? position.offsets().get(number) : 0))
                .toList();
    }

    /** Returns a cursor of a series that {@link #find} has returned. A partition without that cursor counts from its start. */
    public Optional<CursorPosition> cursor(CallContext call, LogSeries series, String cursor) throws ServiceException {
        List<LogOffset> offsets = new ArrayList<>();
        boolean found = false;
        for (LogInfo log : lookup.logs(call, ServiceOperation.DESCRIBE, series)) {
            CursorState state = replica.cursors(log.name()).get(cursor);
            found |= state != null;
            offsets.add(new LogOffset(log, state == null ? log.startOffset() : state.offset()));
        }
        long lag = offsets.stream()
                .mapToLong(each -> replica.recordsFrom(each.log(), each.offset()))
                .sum();
        return found ? Optional.of(new CursorPosition(offsets, lag)) : Optional.empty();
    }

    /** Returns the settings for web hooks of a log or topic that the caller is about to append to. */
    public WebHook webHook(CallContext call, String name) throws ServiceException {
        call.authorize(ServiceOperation.APPEND, name);
        return WebHook.in(replica.logs()
                .attributes(lookup.resolveAtLeader(call, TopicName.of(name)).firstLogId()));
    }

    /** Returns the settings for web hooks that this node knows, without a check of permissions. */
    public WebHook knownWebHook(String name) {
        return replica.find(name)
                .or(() -> replica.find(first(name)))
                .map(log -> WebHook.in(replica.logs().attributes(log.id())))
                .orElse(WebHook.NONE);
    }

    private static String first(String name) {
        return name + "/0";
    }
}
