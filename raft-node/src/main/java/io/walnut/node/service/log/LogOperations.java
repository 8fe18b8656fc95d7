package io.walnut.node.service.log;

import io.walnut.node.batch.BatchCompression;
import io.walnut.node.read.LogDeletedException;
import io.walnut.node.security.Scope;
import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.call.ServiceInternal;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.state.CreatedLog;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.Command;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.ConcurrentModificationException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import java.util.function.LongFunction;
import java.util.function.Predicate;

/**
 * Creates, describes, lists and compacts logs. A {@code logId} of {@link Command#ANY_LOG} matches every log of the name.
 * Thread-safe.
 */
public final class LogOperations {
    /** The largest page of {@link #list} and {@link #search}. */
    public static final int MAX_LISTED = 1_000;

    private static final int MAX_SEARCHED = 50_000;

    private final LogReplica replica;
    private final LogLeader leader;
    private final LongFunction<CompletableFuture<?>> compaction;
    private final LogLookup lookup;
    private final BoundedWait wait;
    private final CallRunner calls;
    private final PartitionGuard guard;

    /**
     * Logs in the order of their names.
     *
     * @param nextAfter the value of {@code after} for the next page; empty if there are no more logs
     */
    public record Listing(List<LogInfo> logs, Optional<String> nextAfter) {}

    public LogOperations(
            LogReplica replica,
            LogLeader leader,
            LongFunction<CompletableFuture<?>> compaction,
            LogLookup lookup,
            BoundedWait wait,
            CallRunner calls,
            PartitionGuard guard) {
        this.replica = replica;
        this.leader = leader;
        this.compaction = compaction;
        this.lookup = lookup;
        this.wait = wait;
        this.calls = calls;
        this.guard = guard;
    }

    /** Creates a log. If it exists, returns the existing one if {@code ifAbsent}, and otherwise fails. */
    public CreatedLog create(CallContext call, String name, Map<Setting, Long> settings, boolean ifAbsent)
            throws ServiceException {
        return create(call, name, settings, ifAbsent, 0);
    }

    /** Creates a log. Also succeeds if an earlier attempt with the same {@code requestId} has created it, unless that id is 0. */
    public CreatedLog create(
            CallContext call, String name, Map<Setting, Long> settings, boolean ifAbsent, long requestId)
            throws ServiceException {
        return calls.run(call, ServiceOperation.CREATE, name, () -> {
            ArgumentChecks.checkLogName(name);
            checkSettings(settings);
            leader.requireLeader();
            try {
                return wait.forChange(
                        call,
                        guard.createLog(
                                call.caller(),
                                name,
                                () -> leader.create(
                                        name, LogCatalog.supported(leader, replica, settings), ifAbsent, requestId)));
            } catch (ServiceException e) {
                if (e.code() != Code.LOG_EXISTS || requestId == 0) {
                    throw e;
                }
                return replica.find(name)
                        .filter(log -> replica.logs().creationRequest(log.id()).orElse(0) == requestId)
                        .map(log -> new CreatedLog(log, true))
                        .orElseThrow(() -> e);
            }
        });
    }

    /** Returns the offsets and times of a log. */
    public LogInfo find(CallContext call, String name, Consistency consistency) throws ServiceException {
        return calls.run(
                call, ServiceOperation.DESCRIBE, name, () -> lookup.find(call, name, Command.ANY_LOG, consistency));
    }

    /** Returns a log with its settings, size and cursors. May read index files. */
    public LogDescription describe(CallContext call, String name, Consistency consistency) throws ServiceException {
        return calls.run(
                call,
                ServiceOperation.DESCRIBE,
                name,
                () -> description(
                        lookup.find(call, name, Command.ANY_LOG, consistency).name(),
                        original -> call.may(ServiceOperation.DESCRIBE, original)));
    }

    /** Returns the number of records in a log that another operation has returned, without trimmed and compacted ones. */
    public long recordCount(LogInfo log) {
        return replica.recordsFrom(log, 0);
    }

    /** Returns the offset of the last {@code count} readable records of a log that another operation has returned, or its start. */
    public long offsetOfLast(LogInfo log, long count) {
        long stable = replica.stableOffset(log); // first, so that the gaps include every abort below it
        return Math.max(
                log.startOffset(), replica.compaction(log.id()).removed().countBack(stable, count));
    }

    /**
     * Lists the logs that the caller may see and whose names start with {@code prefix} and come after {@code after}.
     *
     * @param limit 0 or less for {@link #MAX_LISTED}
     */
    public Listing list(CallContext call, String prefix, String after, int limit, Consistency consistency)
            throws ServiceException {
        return calls.run(call, ServiceOperation.LIST, "", () -> {
            lookup.barrier(call, consistency);
            int size = pageSize(limit);
            List<LogInfo> found = list(call, call.caller().visible(prefix), after, size + 1);
            return found.size() > size
                    ? new Listing(
                            found.subList(0, size),
                            Optional.of(found.get(size - 1).name()))
                    : new Listing(found, Optional.empty());
        });
    }

    /**
     * Like {@link #list} with {@link Consistency#LOCAL}, but only for names that contain a text, in any case. One call examines a
     * limited number of logs, so a page may be empty although more pages follow.
     */
    public Listing search(CallContext call, String prefix, String contains, String after, int limit)
            throws ServiceException {
        return search(call, prefix, containing(contains), after, limit, Consistency.LOCAL);
    }

    /** Returns the version of the state that this node has applied. */
    public int stateVersion() {
        return replica.stateVersion();
    }

    public static Predicate<LogInfo> containing(String text) {
        String wanted = text.toLowerCase(Locale.ROOT);
        return log -> log.name().toLowerCase(Locale.ROOT).contains(wanted);
    }

    @ServiceInternal
    public Listing search(
            CallContext call,
            String prefix,
            Predicate<LogInfo> wanted,
            String after,
            int limit,
            Consistency consistency)
            throws ServiceException {
        return calls.run(call, ServiceOperation.LIST, "", () -> {
            lookup.barrier(call, consistency);
            List<Scope> scopes = call.caller().visible(prefix);
            List<LogInfo> found = new ArrayList<>();
            String last = after;
            for (int searched = 0; searched < MAX_SEARCHED; searched += MAX_LISTED) {
                List<LogInfo> page = list(call, scopes, last, MAX_LISTED);
                for (LogInfo log : page) {
                    if (wanted.test(log)) {
                        if (found.size() == pageSize(limit)) {
                            return new Listing(found, Optional.of(last));
                        }
                        found.add(log);
                    }
                    last = log.name();
                }
                if (page.size() < MAX_LISTED) {
                    return new Listing(found, Optional.empty());
                }
            }
            return new Listing(found, Optional.of(last));
        });
    }

    private static int pageSize(int limit) {
        return limit <= 0 ? MAX_LISTED : Math.min(MAX_LISTED, limit);
    }

    /** The scopes are sorted by name and do not overlap. */
    private List<LogInfo> list(CallContext call, List<Scope> scopes, String after, int limit) {
        List<LogInfo> found = new ArrayList<>();
        for (Scope scope : scopes) {
            String last = after;
            boolean more = true;
            while (more && found.size() < limit) {
                int wanted = scope.isPrefix() ? limit : 1;
                List<LogInfo> page = replica.list(scope.name(), last, wanted);
                page.stream()
                        .filter(log -> scope.contains(log.name()) && call.may(ServiceOperation.DESCRIBE, log.name()))
                        .limit(limit - found.size())
                        .forEach(found::add);
                more = scope.isPrefix() && page.size() == wanted;
                last = more ? page.getLast().name() : last;
            }
        }
        return found;
    }

    /** Compacts a log by key, up to its current end. */
    public LogDescription compact(CallContext call, String name, long logId) throws ServiceException {
        return calls.run(call, ServiceOperation.COMPACT, name, () -> {
            leader.requireLeader();
            LogInfo log = lookup.find(call, name, logId, Consistency.LINEARIZABLE);
            if (!LogLookup.isCompacted(replica, log)) {
                throw ServiceException.invalid("log '" + name
                        + "' keeps all records of a key; to compact it, turn that on first: walnut log alter " + name
                        + " --compact-by-key");
            }
            wait.forCompaction(call, compaction.apply(log.id()).exceptionally(failure -> {
                throw new CompletionException(compactionFailure(name, failure));
            }));
            if (replica.find(log.id()).isEmpty()) { // that ends a compaction, and another log may have the name now
                throw ServiceException.deleted(name);
            }
            return descriptionAfterChange(name);
        });
    }

    private static Throwable compactionFailure(String name, Throwable failure) {
        return switch (failure.getCause()) {
            case UncheckedIOException e
            when e.getCause() instanceof LogDeletedException -> ServiceException.deleted(name);
            case UncheckedIOException e -> ServiceException.of(Code.NODE_FAILED, "this node " + e.getMessage());
            case ConcurrentModificationException e -> ServiceException.unavailable(String.valueOf(e.getMessage()));
            case TimeoutException _ -> ServiceException.of(Code.OUTCOME_UNKNOWN, "no majority answered in time");
            case null, default -> failure;
        };
    }

    /** Applies a command on one log. Checks no permission. */
    @ServiceInternal
    public LogInfo change(CallContext call, String name, Command command) throws ServiceException {
        ArgumentChecks.checkLogName(name);
        leader.requireLeader();
        try {
            return wait.forChange(call, leader.change(command));
        } catch (ServiceException e) {
            throw e.code() == Code.LOG_NOT_FOUND
                            && lookup.notFound(call, name) instanceof ServiceException.IsTopic topic
                    ? topic
                    : e;
        }
    }

    public static void checkSettings(Map<Setting, Long> settings) throws ServiceException {
        long codec = settings.getOrDefault(Setting.COMPRESSION, 0L);
        if (!BatchCompression.isKnown(codec)) {
            throw ServiceException.invalid("compression " + codec + " is unknown; expected NONE, LZ4 or ZSTD");
        }
        for (Map.Entry<Setting, Long> setting : settings.entrySet()) {
            if (setting.getValue() < 0) {
                throw ServiceException.invalid(setting.getKey().key() + " is "
                        + Long.toUnsignedString(setting.getValue()) + "; expected at most " + Long.MAX_VALUE
                        + ", or 0 for no limit");
            }
        }
    }

    private LogDescription description(String name, Predicate<String> visible) throws ServiceException {
        LogDetails details = LogLookup.fromIndex(name, () -> replica.details(name));
        LogInfo log = details.info();
        List<LogDescription.CursorLag> cursors = new ArrayList<>();
        replica.cursors(name)
                .forEach((cursor, state) ->
                        cursors.add(new LogDescription.CursorLag(cursor, state, replica.lag(log, state))));
        return new LogDescription(
                details,
                replica.logs().policy(log.id()),
                replica.compactedRecords(log.id()),
                cursors,
                replica.stableOffset(log),
                replica.archived(log.id()),
                WebHook.in(replica.logs().attributes(log.id())),
                replica.logs().restored(log.id()).showing(visible),
                isInTopic(name));
    }

    private boolean isInTopic(String log) {
        int number = LogName.partitionNumber(log);
        return number >= 0
                && replica.topics()
                        .find(LogName.parent(log))
                        .filter(topic -> topic.state().declared() && number < topic.partitions())
                        .isPresent();
    }

    @ServiceInternal
    public LogDescription descriptionAfterChange(String name) throws ServiceException {
        try {
            return description(name, _ -> false);
        } catch (ServiceException e) {
            throw e.code() == Code.NODE_FAILED
                    ? new ServiceException.Plain(e.code(), String.valueOf(e.getMessage()), true)
                    : e;
        }
    }
}
