package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.common.collect.Maps;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.machine.ArchiveIndex;
import io.walnut.wal.logs.machine.Batches;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Tracks the records that the committed entries have added, made visible and removed. The rules come from the manual. The model applies each
 * command to a replica that never restarts and has no files, and judges the result and the changes. Where the manual leaves the leader a
 * choice, as in retention, the model reads the outcome from that replica, and requires a reason for it.
 */
public final class Model {
    public final Promises promises = new Promises(this);
    public final ModelTransactions transactions = new ModelTransactions(this);

    public final ModelQueues queues = new ModelQueues(this);
    public final ModelTopics topics = new ModelTopics(this);
    public final ModelLimits limits = new ModelLimits(this);

    public final ModelDeletions deletions = new ModelDeletions(this);
    public final ModelReturns returns = new ModelReturns(this);
    public final WrongClocks clocks = new WrongClocks();
    public final Situations situations;

    /** The producers that have had a pinned transaction. */
    public final Set<Long> pinnedProducers = new HashSet<>();

    /** The entry that has switched to stored topics. */
    public long storedTopicsIndex = ModelRecord.NEVER;

    final ModelCursors cursors = new ModelCursors(this);
    public final ModelRedeliveries redeliveries = new ModelRedeliveries(this);

    final LogStateMachine replica = new LogStateMachine();
    long nowMs;

    /** When the current term began. */
    long electedMs;

    /** When the version of the state last changed. */
    long upgradedMs = Long.MIN_VALUE;

    private final NavigableMap<Long, ModelLog> logs = new TreeMap<>();
    private final NavigableMap<Long, SortedMap<String, String>> access = new TreeMap<>(Map.of(-1L, new TreeMap<>()));
    private final RemovalRules removals = new RemovalRules(this);
    private final LogRules logRules = new LogRules(this);
    private final ModelAppends appends = new ModelAppends(this);
    private final Map<Result.Reason, Long> lastRefusals = new EnumMap<>(Result.Reason.class);
    private final Set<Runnable> watchers = new LinkedHashSet<>();
    private final Set<ModelLog> createdAsTopics = new HashSet<>();
    private final Consumer<String> trace;
    private long index = -1;
    private long term;
    private int versionAtElection;
    private int versionBefore;
    private final NavigableMap<Long, Integer> versions = new TreeMap<>(Map.of(Long.MIN_VALUE, 1));
    private long replayedEntries;

    /** The records whose loss the operator had accepted before the replay, as the id of the log and the offset. No entry says so. */
    private final Set<List<Long>> lostBeforeReplay = new HashSet<>();

    public Model(Situations situations, Consumer<String> trace) {
        this.situations = situations;
        this.trace = trace;
    }

    /** Returns an empty model that keeps its first entries out of the trace. */
    public Model forReplayOf(long entries) {
        var other = new Model(situations, trace);
        other.clocks.inherit(clocks, entries, nowMs);
        other.replayedEntries = entries;
        other.lostBeforeReplay.addAll(lostBeforeReplay);
        logs.values().stream()
                .flatMap(log -> log.records.values().stream())
                .filter(record -> record.lost)
                .forEach(record -> other.lostBeforeReplay.add(List.of(record.log.id, record.offset)));
        return other;
    }

    /** Returns whether the loss of a record had been accepted in the cluster that wrote the current entry. */
    boolean isLost(ModelRecord record) {
        return record.lost
                || (index < replayedEntries && lostBeforeReplay.contains(List.of(record.log.id, record.offset)));
    }

    public ArchiveIndex archive() {
        return replica.archive();
    }

    /** Returns the users and ACLs after the entry with an index. */
    public SortedMap<String, String> accessAt(long entryIndex) {
        return access.floorEntry(entryIndex).getValue();
    }

    /** Also returns the deleted logs. */
    public List<ModelLog> allLogs() {
        return List.copyOf(logs.values());
    }

    /** Returns the index of the last committed entry. */
    public long index() {
        return index;
    }

    /** Returns the term of the last committed entry. */
    long term() {
        return term;
    }

    /** Returns the version that the state had when that term began. */
    int versionAtElection() {
        return versionAtElection;
    }

    public int versionAt(long index) {
        return versions.floorEntry(index).getValue();
    }

    public int version() {
        return replica.version();
    }

    /** Also finds a deleted log. */
    public ModelLog log(long id) {
        return logs.get(id);
    }

    public Optional<ModelLog> find(String name) {
        return logs.values().stream().filter(log -> log.existsAs(name)).findAny();
    }

    /** Returns the log that has a name after the entry with an index. */
    public Optional<ModelLog> find(String name, long entryIndex) {
        return logs.values().stream()
                .filter(log -> log.existsAt(entryIndex, name))
                .findAny();
    }

    /** Returns the logs that a name may have referred to since an index. */
    public Stream<ModelLog> named(String name, long sinceIndex) {
        return logs.values().stream().filter(log -> log.deletedIndex > sinceIndex && log.hasHadName(name, sinceIndex));
    }

    /** Like {@link #named(String, long)}, but for Kafka's clients, to which a single log is partition 0. */
    public Stream<ModelLog> partitionSince(String name, long sinceIndex) {
        return Stream.of(name, name.replaceFirst("/0$", "")).distinct().flatMap(each -> named(each, sinceIndex));
    }

    /** Returns all logs that ever had a name, oldest first. */
    public Stream<ModelLog> named(String name) {
        return logs.values().stream().filter(log -> log.hasHadName(name, -1));
    }

    /** Returns the log of this name, or else the partitions of the topic. */
    public List<ModelLog> logsOf(String name) {
        return find(name)
                .map(List::of)
                .orElseGet(() -> IntStream.iterate(0, number -> number + 1)
                        .mapToObj(number -> find(name + "/" + number))
                        .takeWhile(Optional::isPresent)
                        .map(Optional::orElseThrow)
                        .toList());
    }

    public List<ModelLog> logs() {
        return logs.values().stream().filter(ModelLog::exists).toList();
    }

    /** Returns the logs that exist, or that can be undeleted. */
    public List<ModelLog> keptLogs() {
        return logs.values().stream()
                .filter(log -> log.exists() || log.recoverable)
                .toList();
    }

    public Set<Trait> traits(ModelLog log) {
        return Trait.of(this, List.of(log));
    }

    /** Counts an operation on the whole cluster. */
    public void arose(Operation operation) {
        situations.arose(operation, Trait.of(this, keptLogs()));
    }

    /** Judges the next entry, and returns its result. Both are null for an entry without a command. */
    public ByteBuffer apply(long entryIndex, long entryTerm, long timeMs, ByteBuffer encoded) {
        if (entryTerm != term) {
            term = entryTerm;
            versionAtElection = version();
            electedMs = timeMs;
        }
        index = entryIndex;
        nowMs = timeMs;
        clocks.committed(index, nowMs);
        if (encoded == null) {
            arose(Operation.ELECTION);
            return null;
        }
        Command command = null;
        Result result = null;
        try {
            command = Command.decode(encoded.duplicate());
            versionBefore = replica.version();
            if (command instanceof Command.Rewind) {
                clocks.rewinding(replica.timeMs() - nowMs, nowMs, index);
            }
            Map<Operation, Set<Trait>> situation =
                    Map.copyOf(Maps.transformValues(Operation.of(command, this), subjects -> Trait.of(this, subjects)));
            result = replica.apply(index, encoded.duplicate());
            if (!(result instanceof Result.Rejected)) {
                situation.forEach(situations::arose);
            }
            returns.applied(versionBefore);
            judge(command, result);
            Command accepted = result instanceof Result.Rejected ? null : command;
            logs().forEach(log -> compare(log, accepted));
            queues.compare();
            topics.compare();
            deletions.compare();
            transactions.compare();
            limits.judge(accepted, result);
            StateRules.checkInvariants("the replica", replica);
        } catch (MalformedException | IOException e) {
            throw new BrokenRule("commands are well-formed", e.toString());
        } catch (BrokenRule | RuntimeException e) {
            trace.accept("Entry " + index + " is " + EntryText.of(this, command) + ". Its result is " + result + ".");
            throw e;
        }
        List.copyOf(watchers).forEach(Runnable::run);
        return result.encode();
    }

    public boolean isWithinBytes(ModelLog log) {
        return removals.isWithinBytes(log);
    }

    /** Checks that the settings of all logs have taken effect, after the leader has had days for that. */
    public void requireSettingsApplied(long timeMs) {
        logs().forEach(log -> removals.requireApplied(log, timeMs));
    }

    /** Runs an action after each command. Running the returned object stops that. */
    public Runnable watch(Runnable action) {
        watchers.add(action);
        return () -> watchers.remove(action);
    }

    /** Returns whether the state has refused something for this reason after an index. The model has judged that refusal. */
    public boolean hasRefused(Result.Reason reason, long afterIndex) {
        return lastRefusals.getOrDefault(reason, -1L) > afterIndex;
    }

    /** Returns its argument, which may be null. */
    Result.Rejection noteRefusal(Result.Rejection rejection) {
        if (rejection != null) {
            lastRefusals.put(rejection.reason(), index);
        }
        return rejection;
    }

    /** The command that switches the version can be lost with its leader, while a later command that needs the version is committed. */
    Grounds ofOlderState() {
        return new Grounds().may(versionBefore < StateVersion.latest(), Result.Reason.MALFORMED);
    }

    private void judge(Command command, Result result) throws IOException {
        Result.Rejection rejection = result instanceof Result.Rejected(Result.Rejection why) ? noteRefusal(why) : null;
        grounds(command).ifPresent(grounds -> grounds.and(ofOlderState()).judge(rejection, "the command"));
        if (rejection == null) {
            situations.accepted(command);
        }
        switch (command) {
            case Command.Append append -> appends.append(append, result);
            case Command.AtomicAppend atomic -> appends.appendAll(atomic, result);
            case Command.ResolveProducer resolve ->
                log(resolve.logId()).producers.resolve(resolve, rejection == null ? (Result.Opened) result : null);
            default -> {
                if (rejection == null) {
                    accept(command, result);
                }
            }
        }
    }

    /** Empty for the commands whose parts are judged one by one, and for the leader's own commands, which only have to take effect eventually. */
    private Optional<Grounds> grounds(Command command) {
        return Optional.ofNullable(
                switch (command) {
                    case Command.Create create ->
                        logRules.create(create.name(), Map.of()).and(topics.creation(create.name(), Map.of()));
                    case Command.Configure change ->
                        change.create()
                                ? logRules.create(change.name(), change.changes())
                                        .and(topics.creation(change.name(), change.changes()))
                                : logRules.alter(change.name(), change.logId(), change.changes());
                    case Command.Alter alter -> logRules.change(alter.name(), alter.logId());
                    case Command.Seal seal -> logRules.change(seal.name(), seal.logId());
                    case Command.Delete delete ->
                        logRules.change(
                                delete.name(), delete.logId(), (log, grounds) -> grounds.and(topics.deletion(log)));
                    case Command.Trim trim ->
                        logRules.change(
                                trim.name(),
                                trim.logId(),
                                (log, grounds) ->
                                        grounds.must(trim.beforeOffset() > log.end, Result.Reason.OFFSET_BEYOND_END));
                    case Command.Fence fence ->
                        logRules.change(
                                fence.name(),
                                fence.logId(),
                                (log, grounds) -> grounds.must(fence.epoch() < log.writerEpoch, Result.Reason.FENCED));
                    case Command.CommitCursor commit ->
                        logRules.change(
                                commit.name(),
                                commit.logId(),
                                (log, grounds) -> grounds.and(cursors.grounds(moveOf(commit, log), nowMs)));
                    case Command.CreateSeries create -> logRules.create(create);
                    case Command.GrowSeries grow -> logRules.grow(grow);
                    case Command.ConfigureSeries alter -> logRules.alter(alter);
                    case Command.DeleteSeries delete ->
                        onTopic(
                                delete.series(),
                                logs -> delete.series().count() == 0
                                        ? topics.deletion(logs.getFirst())
                                        : new Grounds());
                    case Command.DeclareTopic declare -> logRules.change(declare.series());
                    case Command.SoftDelete delete ->
                        onTopic(
                                delete.series(),
                                logs -> delete.series().count() > 0
                                        ? new Grounds()
                                        : topics.deletion(logs.getFirst())
                                                .must(
                                                        delete.expectedEnd() != Command.ANY_OFFSET
                                                                && delete.expectedEnd() != logs.getFirst().end,
                                                        Result.Reason.SERIES_CHANGED));
                    case Command.Undelete undelete -> deletions.grounds(undelete);
                    case Command.TrimSeries trim ->
                        onTopic(
                                trim.series(),
                                logs -> new Grounds()
                                        .must(
                                                IntStream.range(0, logs.size())
                                                        .anyMatch(number ->
                                                                trim.offsets().get(number) > logs.get(number).end),
                                                Result.Reason.OFFSET_BEYOND_END));
                    case Command.FenceTopic fence ->
                        onTopic(fence.series(), logs -> topics.fencing(logs, fence.epoch()));
                    case Command.ConfigureTopicQueue queue ->
                        onTopic(queue.series(), logs -> topics.grounds(logs, queue));
                    case Command.MoveTopicCursor move -> onTopic(move.series(), logs -> topics.grounds(logs, move));
                    case Command.SkipOffsets skip -> logRules.skip(skip);
                    case Command.Lease lease -> cursors.grounds(lease);
                    case Command.Redeliver redeliver -> redeliveries.grounds(redeliver);
                    case Command.OpenProducer open ->
                        log(open.logId()).producers.grounds(open);
                    case Command.ResolveProducer resolve ->
                        log(resolve.logId()).producers.grounds(resolve);
                    case Command.InitTransactions init -> transactions.grounds(init);
                    case Command.JoinTransaction join -> transactions.grounds(join);
                    case Command.EndTransaction end -> transactions.grounds(end);
                    case Command.UseQueues _, Command.ChangeAccess _, Command.Upgrade _, Command.PinTransaction _ ->
                        new Grounds();
                    default -> null;
                });
    }

    private Grounds onTopic(LogSeries series, Function<List<ModelLog>, Grounds> further) {
        Grounds grounds = logRules.change(series);
        return IntStream.range(0, Math.max(1, series.count()))
                        .allMatch(number -> find(series.logName(number)).isPresent())
                ? grounds.and(further.apply(partitions(series)))
                : grounds;
    }

    private static Command.CursorMove moveOf(Command.CommitCursor commit, ModelLog log) {
        return new Command.CursorMove(log.id, commit.cursor(), Command.ANY_OFFSET, commit.offset(), Command.NO_EPOCH);
    }

    /** Has no default, so that a new command does not compile before the model knows it. */
    private void accept(Command command, Result result) {
        switch (command) {
            case Command.Create create -> {
                configure(created(create.name()), create.settings());
                topics.created(existing(create.name()));
            }
            case Command.Configure change
            when change.create() -> {
                configure(created(change.name()), change.changes());
                topics.created(existing(change.name()));
            }
            case Command.Alter alter -> configure(existing(alter.name()), alter.settings());
            case Command.Configure change -> configure(existing(change.name()), change.changes());
            case Command.Seal seal -> existing(seal.name()).sealed = true;
            case Command.Trim trim -> trim(existing(trim.name()), trim.beforeOffset());
            case Command.Delete delete -> delete(existing(delete.name()));
            case Command.Fence fence -> fence(existing(fence.name()), fence.epoch());
            case Command.CreateSeries create -> {
                addPartitions(create.name(), 0, create.count(), create.settings());
                if (topics.areStored()) {
                    topics.declare(existing(create.name() + "/0"), true);
                } else if (!create.attributes().isEmpty()) {
                    createdAsTopics.add(existing(create.name() + "/0"));
                }
            }
            case Command.GrowSeries(long _, LogSeries series, int count) -> {
                List<ModelLog> before = partitions(series);
                topics.adoptQueues(before.getFirst());
                addPartitions(series.name(), series.count(), count, topics.inherited(before));
                IntStream.range(series.count(), count)
                        .forEach(number -> topics.grown(before, existing(series.logName(number))));
            }
            case Command.ConfigureSeries change -> {
                partitions(change.series()).forEach(log -> configure(log, change.changes()));
                if (change.series().count() > 0) {
                    topics.altered(partitions(change.series()).getFirst(), change.changes());
                }
            }
            case Command.DeclareTopic declare ->
                topics.declareByHand(partitions(declare.series()).getFirst(), declare.declared());
            case Command.FenceTopic fence -> topics.fence(partitions(fence.series()), fence.epoch());
            case Command.ConfigureTopicQueue queue -> topics.configure(partitions(queue.series()), queue);
            case Command.MoveTopicCursor move -> topics.move(partitions(move.series()), move);
            case Command.DeleteSeries delete -> partitions(delete.series()).forEach(this::delete);
            case Command.TrimSeries(LogSeries series, List<Long> offsets, long _) ->
                IntStream.range(0, offsets.size())
                        .forEach(number -> trim(existing(series.logName(number)), offsets.get(number)));
            case Command.UseQueues use -> queues.apply(use, (Result.Queues) result);
            case Command.CommitCursor commit -> cursors.move(moveOf(commit, existing(commit.name())));
            case Command.Lease lease -> cursors.lease(lease, (Result.Leased) result);
            case Command.Redeliver redeliver -> redeliveries.add(redeliver);
            case Command.SkipOffsets skip -> {
                log(skip.logId()).moveEnd(skip.toOffset());
                log(skip.logId()).writerEpoch = skip.newEpoch();
                if (skip.newEpoch() < skip.expectedEpoch()) {
                    log(skip.logId()).endImport(index, skip.expectedEpoch());
                }
                topics.imported(log(skip.logId()));
            }
            case Command.InitTransactions init -> transactions.init(init, ((Result.Initialized) result).producer());
            case Command.JoinTransaction join -> transactions.join(join);
            case Command.PinTransaction pin ->
                pinnedProducers.add(pin.producer().producerId());
            case Command.EndTransaction end -> transactions.end(end, result);
            case Command.ExpireTransactions expire -> transactions.expire(expire);
            case Command.OpenProducer open -> log(open.logId()).producers.open(open, (Result.Opened) result);
            case Command.ForgetProducers forget ->
                logs().stream()
                        .filter(log -> forget.logIds().contains(log.id))
                        .forEach(log -> log.producers.forget(forget));
            case Command.Archive archive ->
                archive.extents().forEach(extent -> {
                    say("The leader archives offsets " + extent.fromOffset() + " to " + (extent.toOffset() - 1) + " of "
                            + log(extent.logId()).name + ".");
                });
            case Command.Upgrade upgrade -> {
                upgradedMs = nowMs;
                if (versionBefore < StateVersion.STORED_TOPICS && topics.areStored()) {
                    storedTopicsIndex = index;
                    topics.switched(createdAsTopics);
                }
                versions.put(index(), version());
                say("The state switches to version " + upgrade.version() + ".");
            }
            case Command.ChangeAccess change -> {
                SortedMap<String, String> next = new TreeMap<>(accessAt(index));
                next.putAll(change.changes());
                next.values().removeIf(String::isEmpty);
                access.put(index, next);
            }
            case Command.Rewind _ -> say("The leader sets the time of the logs back.");
            // These have been judged together with their refusals.
            case Command.Append _, Command.AtomicAppend _, Command.ResolveProducer _ -> {}
            // RemovalRules judges these.
            case Command.Expire _, Command.Retain _, Command.Compact _ -> {}
            case Command.SoftDelete delete -> deletions.delete(partitions(delete.series()), delete);
            case Command.Undelete undelete -> deletions.undelete(undelete);
            case Command.Purge purge -> deletions.purge(purge);
            case Command.Import _, Command.ImportState _, Command.ImportKeys _, Command.FinishRestore _ ->
                throw new IllegalStateException("RestoredCopy gives these to a cluster of its own");
            // KeyMap judges what gets return, and TopicTables what readers get.
            case Command.Supersede marks -> log(marks.trimmedId()).beginRemoval(marks.trimOffset());
            // These must not change any record.
            case Command.SweepPacks _, Command.AdoptPacks _, Command.ChangePages _, Command.MarkBackup _ -> {}
            case Command.ForgetDeletedLogs _ -> logs.values().forEach(log -> log.hidden = false);
        }
    }

    private ModelLog created(String name) {
        LogInfo info = replica.logs().describe(name).orElseThrow();
        check(
                find(name).isEmpty() && !logs.containsKey(info.id()),
                "a new log has a free name and a new id",
                () -> name);
        return logs.computeIfAbsent(info.id(), _ -> new ModelLog(this, info));
    }

    private ModelLog existing(String name) {
        return find(name).orElseThrow();
    }

    private List<ModelLog> partitions(LogSeries series) {
        return IntStream.range(0, Math.max(1, series.count()))
                .mapToObj(number -> existing(series.count() == 0 ? series.name() : series.name() + "/" + number))
                .toList();
    }

    private void addPartitions(String name, int from, int to, Map<Setting, Long> settings) {
        for (int number = from; number < to; number++) {
            ModelLog log = created(name + "/" + number);
            configure(log, settings);
        }
    }

    private void configure(ModelLog log, LogSettings limits) {
        configure(
                log,
                Map.of(
                        Setting.MAX_AGE_MS,
                        limits.maxAgeMs(),
                        Setting.MAX_RECORDS,
                        limits.maxRecords(),
                        Setting.MAX_BYTES,
                        limits.maxBytes(),
                        Setting.IDLE_SEAL_MS,
                        limits.idleSealMs()));
    }

    private void configure(ModelLog log, Map<Setting, Long> changes) {
        if (changes.getOrDefault(Setting.MIN_COMPACTION_LAG_MS, 0L) > log.setting(Setting.MIN_COMPACTION_LAG_MS)) {
            log.lagRaisedMs = nowMs;
        }
        if (changes.containsKey(Setting.KEEP_DELETES_MS) || changes.containsKey(Setting.COMPACT_BY_KEY)) {
            log.keepDeletesIndex = index;
        }
        log.settings.putAll(changes);
        log.alteredIndex = index;
    }

    private void trim(ModelLog log, long beforeOffset) {
        log.live().filter(record -> record.offset < beforeOffset).forEach(record -> {
            record.remove(ModelRecord.Removal.TRIMMED, index);
        });
    }

    private void delete(ModelLog log) {
        deletions.leavesItsName(log);
        log.live().forEach(record -> record.remove(ModelRecord.Removal.DELETED, index));
        log.deletedIndex = index;
        log.purgedIndex = index;
        log.hidden = log.archivedEnd > log.start && version() >= StateVersion.DELETED_LOGS;
        check(replica.logs().describe(log.name).isEmpty(), "a deleted log is gone", () -> log.name);
    }

    void fence(ModelLog log, long epoch) {
        if (log.writerEpoch == Command.NO_EPOCH && epoch != Command.NO_EPOCH) {
            transactions.fence(log);
        }
        log.fencedIndex = epoch > log.writerEpoch ? index : log.fencedIndex;
        log.writerEpoch = epoch;
    }

    /** The command is null if it was rejected. */
    private void compare(ModelLog log, Command command) {
        log.withoutKeysIndex = log.findsKeys() ? log.withoutKeysIndex : index;
        log.withoutHistoryIndex = log.keepsHistory() ? log.withoutHistoryIndex : index;
        Batches.Span span = replica.batches()
                .span(log.id, 0, 0)
                .orElseThrow(() -> new BrokenRule("a log stays until it is deleted", log.name));
        check(span.log().startOffset() >= log.start, "offsets never go back", () -> log.name);
        check(
                span.log().endOffset() == log.end,
                "only its commands move the end of a log",
                () -> span.log() + ", expected " + log.end);
        log.archivedEnd = archive().extents(log.id).endOffset();
        removals.judge(log, command, span.log(), span.compaction().removed());
        log.producers.compare();
        redeliveries.compare(log);
        replica.logs()
                .cursors(log.name)
                .forEach((name, found) -> check(
                        queues.of(log).contains(name)
                                || Long.valueOf(found.offset()).equals(log.cursors.get(name)),
                        "a cursor is where it was moved",
                        () -> log.name + " has " + name + " at " + found.offset() + ", expected " + log.cursors));
        long stable = log.stableOffset();
        check(
                replica.transactions().stableOffset(log.id).orElseThrow() == stable,
                "readers stop at the oldest open transaction",
                () -> log.name + " should be stable at " + stable);
        log.live()
                .filter(record -> record.offset < stable)
                .forEach(record -> record.visibleIndex = Math.min(record.visibleIndex, index));
    }

    void say(String sentence) {
        if (index >= replayedEntries) {
            trace.accept(sentence);
        }
    }

    /** Returns whether the cluster's clock may have reached a time, allowing for wrong clocks since the entry with this index. */
    public boolean mayHaveReached(long timeMs, long sinceIndex) {
        return nowMs + clocks.slackSince(sinceIndex) >= timeMs;
    }
}
