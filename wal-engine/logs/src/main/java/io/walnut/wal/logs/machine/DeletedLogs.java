package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.RecoverableLog;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.state.Deletion;
import io.walnut.wal.logs.state.LogState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The deleted logs that the state still has. Commands and readers do not find them. The applying thread makes changes, and any thread may read.
 *
 * <p>After a {@link Command.SoftDelete}, a log keeps all that it has, and its open transactions end as they would have.
 *
 * <p>After any other deletion, a log stays only if it has archived records. A replay cannot bring such a log back, because archiving has removed
 * its entries. It therefore stays in the images, with its local batches, for as long as unused packs do. Its extents count as dead. Their packs
 * still outlive it, because no sweep finds them unused before one has found the log deleted.
 */
public final class DeletedLogs {
    private final StateClock clock;
    private final Catalog catalog;
    private final IndexState index;
    private final ReturnedLogs returned;
    private final ArchiveIndex archive;
    private final Map<Long, LogState> logs = new ConcurrentHashMap<>();

    /** The logs of each deletion that can be undone, oldest deletion first. */
    private final NavigableMap<Deletion, List<LogState>> recoverable = new ConcurrentSkipListMap<>();

    private final AtomicInteger recoverableLogs = new AtomicInteger();

    /** The same deletions by name, because each call for a missing log asks for them. */
    private final NavigableSet<Named> byName =
            new ConcurrentSkipListSet<>(Comparator.comparing(Named::name).thenComparingLong(Named::id));

    record Named(String name, long id) {}

    /**
     * A deleted log or topic that the state still has.
     *
     * @param id that of the log, or of partition 0
     * @param storedMs the stored time of the deletion, which is known only while the deletion can be undone
     * @param visibleMs that time as users see it, or 0
     * @param hasArchived whether that log or partition has archived records
     */
    public record Kept(long id, OptionalLong storedMs, long visibleMs, boolean hasArchived) {}

    DeletedLogs(StateClock clock, Catalog catalog, IndexState index, ReturnedLogs returned, ArchiveIndex archive) {
        this.clock = clock;
        this.catalog = catalog;
        this.index = index;
        this.returned = returned;
        this.archive = archive;
    }

    /** Hides a log whose name has been released. */
    void keep(LogState log) {
        log.markDeleted(PackUsage.NOT_SWEPT);
        log.openTransactions().forEach(open -> index.abort(log, open.producer().producerId()));
        archive.trimmed(log.archived(), log.endOffset());
        add(log);
    }

    void add(LogState log) {
        Deletion deletion = log.deletion();
        if (deletion == null) {
            logs.put(log.id, log);
        } else { // the log comes from an image that is being loaded, so there are no readers yet
            recoverable.computeIfAbsent(deletion, _ -> new ArrayList<>()).add(log);
            recoverableLogs.incrementAndGet();
            byName.add(named(deletion, log));
        }
    }

    /** Lists the logs of a deletion that can be undone. */
    void add(Deletion deletion, List<LogState> all) {
        recoverable.put(deletion, List.copyOf(all));
        recoverableLogs.addAndGet(all.size());
        byName.add(named(deletion, all.getFirst()));
    }

    /** Takes any log of the deletion. */
    static Named named(Deletion deletion, LogState log) {
        return new Named(deletion.partitions() == 0 ? log.name() : LogName.parent(log.name()), deletion.id());
    }

    /** Returns the logs that an undelete of this id would bring back. */
    List<LogState> logsOf(long id) {
        return Optional.ofNullable(deletionOf(id)).map(recoverable::get).orElse(List.of());
    }

    /** Like {@link #logsOf}, for any thread. */
    public List<LogInfo> describeLogs(long id) {
        return logsOf(id).stream().map(LogState::info).toList();
    }

    @Nullable
    Deletion deletionOf(long id) {
        LogState log = catalog.byId.stored(id);
        Deletion deletion = log == null ? null : log.deletion();
        return deletion != null && deletion.id() == id ? deletion : null;
    }

    /** Removes a deletion, and returns its logs sorted by partition number and ready to be changed. */
    List<LogState> take(Deletion deletion) {
        List<LogState> all = byNumber(Objects.requireNonNull(recoverable.remove(deletion)));
        recoverableLogs.addAndGet(-all.size());
        byName.remove(named(deletion, all.getFirst()));
        all.forEach(catalog.byId::beforeChange);
        return all;
    }

    static List<LogState> byNumber(List<LogState> logs) {
        LogState[] sorted = logs.toArray(LogState[]::new);
        if (sorted.length > 1) {
            logs.forEach(log -> sorted[LogName.partitionNumber(log.name())] = log);
        }
        return List.of(sorted);
    }

    /** Returns the deletions that were made up to {@code timeMs} and can still be undone, lazily and oldest first. */
    public Stream<RecoverableLog> recoverableUpTo(long timeMs) {
        return recoverable.entrySet().stream()
                .takeWhile(entry -> clock.rewinds().visible(entry.getKey().timestampMs()) <= timeMs)
                .map(entry -> describe(entry.getKey(), entry.getValue()));
    }

    /** Returns the deletion of the log or the topic with an id, if it can be undone. */
    public Optional<RecoverableLog> find(long id) {
        return Optional.ofNullable(deletionOf(id))
                .flatMap(deletion ->
                        Optional.ofNullable(recoverable.get(deletion)).map(all -> describe(deletion, all)));
    }

    /** Lazily returns the deletions that can be undone, and that have taken this name from a log, a topic or a partition. */
    public Stream<RecoverableLog> recoverableAs(String name) {
        return idsOfDeletions(name).flatMap(id -> find(id).stream());
    }

    /** Lazily returns the deletions of single logs {@code name/NUMBER} that can be undone. */
    public Stream<RecoverableLog> recoverablePartitionsOf(String name) {
        return byName.subSet(new Named(name + "/0", 0), new Named(name + "/:", 0)).stream() // ':' follows the digits
                .filter(each -> LogName.partitionNumber(each.name) >= 0
                        && LogName.parent(each.name).equals(name))
                .flatMap(each -> find(each.id).stream())
                .filter(deleted -> deleted.partitions() == 0);
    }

    private Stream<Long> idsOfDeletions(String name) {
        int number = LogName.partitionNumber(name);
        Stream<Long> topics = number < 0
                ? Stream.empty()
                : idsNamed(LogName.parent(name))
                        .filter(id -> Optional.ofNullable(deletionOf(id))
                                .filter(deletion -> deletion.partitions() > number)
                                .isPresent());
        return Stream.concat(idsNamed(name), topics);
    }

    private Stream<Long> idsNamed(String name) {
        return byName.subSet(new Named(name, 0), new Named(name, Long.MAX_VALUE)).stream()
                .map(Named::id);
    }

    /** Returns whether the logs of a deletion that can be undone were partitions; see {@link Deletion#inTopic}. */
    public boolean wasInTopic(long id) {
        Deletion deletion = deletionOf(id);
        return deletion != null && deletion.inTopic();
    }

    /** Returns what would come back with the records of a deleted log or topic. */
    public Optional<DeletedContents> contents(long id) {
        return Optional.ofNullable(deletionOf(id))
                .flatMap(deletion ->
                        Optional.ofNullable(recoverable.get(deletion)).map(all -> DeletedContents.of(deletion, all)));
    }

    public boolean isRecoverable(long id) {
        return deletionOf(id) != null;
    }

    /**
     * Returns the name of a log that exists or can be brought back. Other look-ups may find it neither among the logs nor among the
     * deletions while a command moves it from one to the other.
     */
    public Optional<String> keptName(long id) {
        return Optional.ofNullable(catalog.byId.stored(id))
                .filter(_ -> !logs.containsKey(id))
                .map(LogState::name);
    }

    /** Returns the time of the oldest deletion that can be undone. Takes constant time. */
    public OptionalLong oldestMs() {
        var oldest = recoverable.firstEntry();
        return oldest == null
                ? OptionalLong.empty()
                : OptionalLong.of(clock.rewinds().visible(oldest.getKey().timestampMs()));
    }

    private RecoverableLog describe(Deletion deletion, List<LogState> all) {
        long records = 0;
        long bytes = 0;
        boolean archived = false;
        long expiresMs = 0;
        long sealsMs = Long.MAX_VALUE;
        for (LogState log : all) {
            records += log.endOffset()
                    - log.startOffset()
                    - log.compaction().removed().offsets();
            bytes += log.mostLocalBytes();
            archived |= !log.archived().isEmpty();
            LogInfo info = clock.rewinds().visible(log.info());
            LogSettings settings = log.settings();
            if (info.endOffset() > info.startOffset()) {
                expiresMs = Math.max(
                        expiresMs,
                        settings.maxAgeMs() == 0
                                ? Long.MAX_VALUE
                                : Compaction.after(info.lastAppendMs(), settings.maxAgeMs()));
            }
            if (settings.idleSealMs() > 0 && !info.sealed()) {
                sealsMs = Math.min(
                        sealsMs,
                        Compaction.after(Math.max(info.createdMs(), info.lastAppendMs()), settings.idleSealMs()));
            }
        }
        return new RecoverableLog(
                deletion.id(),
                named(deletion, all.getFirst()).name(),
                deletion.partitions(),
                clock.rewinds().visible(deletion.timestampMs()),
                records,
                bytes,
                archived,
                expiresMs == 0 ? Long.MAX_VALUE : expiresMs,
                sealsMs);
    }

    void checkInvariants(Violations violations, LogState log) {
        Deletion deletion = log.deletion();
        if (deletion != null) {
            violations.checkEqual(
                    recoverable.getOrDefault(deletion, List.of()).size(),
                    Math.max(1, deletion.partitions()),
                    "a deleted topic has all its partitions");
        }
    }

    /** Returns whether a sweep would change a log that stays only for the sake of backups. */
    public boolean needsSweep(long nowMs, long delayMs) {
        return logs.values().stream().anyMatch(log -> lacksTime(log, nowMs) || nowMs - log.deletedMs() >= delayMs);
    }

    void sweep(long nowMs, long delayMs) {
        for (LogState log : logs.values()) {
            if (lacksTime(log, nowMs)) {
                catalog.byId.beforeChange(log);
                log.markDeleted(nowMs);
            } else if (nowMs - log.deletedMs() >= delayMs) {
                forget(log);
            }
        }
    }

    /** A time in the future comes from a clock that was ahead. */
    private static boolean lacksTime(LogState log, long nowMs) {
        return log.deletedMs() == PackUsage.NOT_SWEPT || log.deletedMs() > nowMs;
    }

    Result forgetAll() {
        logs.values().forEach(this::forget);
        return Result.applied();
    }

    private void forget(LogState log) {
        logs.remove(log.id);
        catalog.byId.beforeChange(log);
        catalog.byId.remove(log);
        returned.forget(log);
        archive.pages.removeUnused(log.archived().list());
        index.afterRemoval(log, log.trim(log.endOffset(), index::dropped));
    }

    public int size() {
        return logs.size() + recoverableLogs.get();
    }

    /** Returns whether some logs stay only for the sake of backups. */
    public boolean hasUnrecoverable() {
        return !logs.isEmpty();
    }

    /** Returns the sorted names {@code topic/NUMBER} of the logs that stay only for the sake of backups. They no longer form a topic. */
    public List<String> unrecoverablePartitions(String topic) {
        return logs.values().stream()
                .map(LogState::name)
                .filter(name -> LogName.partitionNumber(name) >= 0
                        && LogName.parent(name).equals(topic))
                .distinct()
                .sorted(Comparator.comparingInt(LogName::partitionNumber))
                .toList();
    }

    /** Returns the deleted logs, partitions and topics of this name, sorted by id. For a state that no command changes meanwhile. */
    public List<Kept> keptAs(String name) {
        Stream<LogState> soft = idsOfDeletions(name).map(id -> {
            List<LogState> all =
                    byNumber(Objects.requireNonNull(recoverable.get(Objects.requireNonNull(deletionOf(id)))));
            return all.stream().filter(log -> log.name().equals(name)).findAny().orElse(all.getFirst());
        });
        return Stream.concat(
                        soft, logs.values().stream().filter(log -> log.name().equals(name)))
                .map(this::kept)
                .sorted(Comparator.comparingLong(Kept::id))
                .toList();
    }

    private Kept kept(LogState log) {
        Deletion deletion = log.deletion();
        return new Kept(
                log.id,
                deletion == null ? OptionalLong.empty() : OptionalLong.of(deletion.timestampMs()),
                deletion == null ? 0 : clock.rewinds().visible(deletion.timestampMs()),
                !log.archived().isEmpty());
    }

    /**
     * Lets readers find one of {@link #keptAs}, and the other partitions of its topic, in place of any others. This is not a command: it is for
     * a state that was loaded from a backup, and that is only read afterwards.
     */
    public void reveal(String name, long id) {
        LogState found = Objects.requireNonNull(catalog.byId.stored(id));
        Deletion deletion = found.deletion();
        logs.remove(id);
        Optional.ofNullable(catalog.log(name)).ifPresent(catalog.byName::remove);
        for (LogState log : deletion == null ? List.of(found) : take(deletion)) {
            log.setDeletion(null);
            catalog.giveName(log);
        }
    }
}
