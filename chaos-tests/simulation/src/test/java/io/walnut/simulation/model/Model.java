package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.batch.BatchCompression;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.logs.machine.ArchiveIndex;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The records that the committed entries have added, shown and removed. The model does not predict what a command does, which would copy
 * the state machine and its mistakes. It applies the command to a replica that never restarts and has no files, and demands a reason from
 * the manual for each change.
 */
public final class Model {
    public final Promises promises = new Promises(this);
    public final ModelTransactions transactions = new ModelTransactions(this);

    public final ModelQueues queues = new ModelQueues(this);

    /** How far wrong clocks may have moved a time. */
    public long clockSlackMs;

    final LogStateMachine replica = new LogStateMachine();
    long nowMs;

    /** When the version of the state last changed. */
    long upgradedMs = Long.MIN_VALUE;

    private final NavigableMap<Long, ModelLog> logs = new TreeMap<>();
    private final NavigableMap<Long, SortedMap<String, String>> access = new TreeMap<>(Map.of(-1L, new TreeMap<>()));
    private final RemovalRules removals = new RemovalRules(this);
    private final Coverage coverage;
    private final Consumer<String> trace;
    private long index = -1;
    private long term;
    private int versionAtElection;
    private long replayedEntries;

    public Model(Coverage coverage, Consumer<String> trace) {
        this.coverage = coverage;
        this.trace = trace;
    }

    /** Returns an empty model that keeps its first entries out of the trace. */
    public Model forReplayOf(long entries) {
        var other = new Model(coverage, trace);
        other.clockSlackMs = clockSlackMs;
        other.replayedEntries = entries;
        return other;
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

    public int version() {
        return replica.version();
    }

    /** Also finds a deleted log. */
    public ModelLog log(long id) {
        return logs.get(id);
    }

    public Optional<ModelLog> find(String name) {
        return named(name).filter(ModelLog::exists).findAny();
    }

    /** Returns all logs that ever had a name, oldest first. */
    public Stream<ModelLog> named(String name) {
        return logs.values().stream().filter(log -> log.name.equals(name));
    }

    public List<ModelLog> logs() {
        return logs.values().stream().filter(ModelLog::exists).toList();
    }

    /** Judges the next entry, and returns its result. Both are null for an entry without a command. */
    public ByteBuffer apply(long entryIndex, long entryTerm, long timeMs, ByteBuffer encoded) {
        if (entryTerm != term) {
            term = entryTerm;
            versionAtElection = version();
        }
        index = entryIndex;
        nowMs = timeMs;
        if (encoded == null) {
            return null;
        }
        Result result = replica.apply(index, encoded.duplicate());
        try {
            Command command = Command.decode(encoded.duplicate());
            boolean accepted = !(result instanceof Result.Rejected);
            if (accepted) {
                coverage.committed(command);
                accept(command, result);
            }
            transactions.judge(accepted ? command : null);
            logs().forEach(log -> compare(log, accepted ? command : null));
            queues.compare();
        } catch (MalformedException | IOException e) {
            throw new BrokenRule("commands are well-formed", e.toString());
        }
        return result.encode();
    }

    /** Has no default, so that a new command does not compile before the model knows it. */
    private void accept(Command command, Result result) throws IOException {
        switch (command) {
            case Command.Create create -> configure(created(create.name()), create.settings());
            case Command.Alter alter -> configure(addressed(alter.name(), alter.logId()), alter.settings());
            case Command.Configure change ->
                configure(
                        change.create() ? created(change.name()) : addressed(change.name(), change.logId()),
                        change.changes());
            case Command.Seal seal -> addressed(seal.name(), seal.logId()).sealed = true;
            case Command.Trim trim -> trim(addressed(trim.name(), trim.logId()), trim.beforeOffset());
            case Command.Delete delete -> delete(addressed(delete.name(), delete.logId()));
            case Command.Fence fence -> fence(addressed(fence.name(), fence.logId()), fence.epoch());
            case Command.CreateSeries create -> addPartitions(create.name(), 0, create.count(), create.settings());
            case Command.GrowSeries(long _, LogSeries series, int count) ->
                addPartitions(
                        series.name(), series.count(), count, partitions(series).getFirst().settings);
            case Command.ConfigureSeries change ->
                partitions(change.series()).forEach(log -> configure(log, change.changes()));
            case Command.DeleteSeries delete -> partitions(delete.series()).forEach(this::delete);
            case Command.Append append -> append(append.items(), (Result.Appends) result, append.allOrNone(), null);
            case Command.Transaction atomic -> append(atomic.items(), (Result.Appends) result, true, atomic);
            case Command.UseQueues use -> queues.apply(use, (Result.Queues) result);
            case Command.CommitCursor commit ->
                move(new Command.CursorMove(
                        addressed(commit.name(), commit.logId()).id,
                        commit.cursor(),
                        Command.ANY_OFFSET,
                        commit.offset(),
                        0));
            case Command.Lease lease -> {
                log(lease.logId()).cursors.putIfAbsent(lease.cursor(), ((Result.Leased) result).offset());
                mark(lease.logId(), Feature.LEASE);
            }
            case Command.SkipOffsets skip -> {
                log(skip.logId()).writerEpoch = skip.newEpoch();
                mark(skip.logId(), Feature.IMPORT);
            }
            case Command.JoinTransaction join -> transactions.join(join);
            case Command.OpenProducer open -> mark(open.logId(), Feature.NAMED_PRODUCER);
            case Command.ForgetProducers forget -> forget.logIds().forEach(id -> mark(id, Feature.IDLE_PRODUCER));
            case Command.Archive archive ->
                archive.extents().forEach(extent -> {
                    mark(extent.logId(), Feature.ARCHIVE);
                    say("The leader archives offsets " + extent.fromOffset() + " to " + (extent.toOffset() - 1) + " of "
                            + log(extent.logId()).name + ".");
                });
            case Command.Upgrade upgrade -> {
                upgradedMs = nowMs;
                markAll(Feature.UPGRADE, "The state switches to version " + upgrade.version() + ".");
            }
            case Command.ChangeAccess change -> {
                SortedMap<String, String> next = new TreeMap<>(accessAt(index));
                next.putAll(change.changes());
                next.values().removeIf(String::isEmpty);
                access.put(index, next);
            }
            case Command.Rewind _ -> markAll(Feature.REWIND, "The leader sets the time of the logs back.");
            // ModelTransactions judges these.
            case Command.InitTransactions _, Command.EndTransaction _, Command.ExpireTransactions _ -> {}
            // RemovalRules judges these.
            case Command.Expire _, Command.Retain _, Command.Compact _ -> {}
            // These must not change any record.
            case Command.PinTransaction _,
                    Command.ResolveProducer _,
                    Command.SweepPacks _,
                    Command.AdoptPacks _,
                    Command.ChangePages _ -> {}
            case Command.ForgetDeletedLogs _ -> logs.values().forEach(log -> log.hidden = false);
        }
    }

    private ModelLog created(String name) {
        LogInfo info = replica.describe(name).orElseThrow();
        check(
                find(name).isEmpty() && !logs.containsKey(info.id()),
                "a new log has a free name and a new id",
                () -> name);
        return logs.computeIfAbsent(info.id(), _ -> new ModelLog(info, index, coverage));
    }

    private ModelLog addressed(String name, long id) {
        return find(name)
                .filter(log -> id == Command.ANY_LOG || log.id == id)
                .orElseThrow(() -> new BrokenRule("a late request spares a new log of the same name", name));
    }

    private List<ModelLog> partitions(LogSeries series) {
        return IntStream.range(0, Math.max(1, series.count()))
                .mapToObj(number -> addressed(
                        series.count() == 0 ? series.name() : series.name() + "/" + number,
                        number == 0 ? series.firstLogId() : Command.ANY_LOG))
                .toList();
    }

    private void addPartitions(String name, int from, int to, Map<Setting, Long> settings) {
        for (int number = from; number < to; number++) {
            ModelLog log = created(name + "/" + number);
            configure(log, settings);
            log.mark(Feature.PARTITIONS);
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
        log.settings.putAll(changes);
        log.alteredIndex = index;
    }

    private void trim(ModelLog log, long beforeOffset) {
        log.live().filter(record -> record.offset < beforeOffset).forEach(record -> {
            record.remove(ModelRecord.Removal.TRIMMED, index);
            log.mark(Feature.TRIM);
        });
    }

    private void delete(ModelLog log) {
        log.live().forEach(record -> record.remove(ModelRecord.Removal.DELETED, index));
        log.deletedIndex = index;
        log.hidden = log.archivedEnd > log.start && version() >= StateVersion.DELETED_LOGS;
        check(replica.describe(log.name).isEmpty(), "a deleted log is gone", () -> log.name);
    }

    private void fence(ModelLog log, long epoch) {
        check(epoch >= log.writerEpoch, "an older writer is fenced", () -> log.name + " has accepted epoch " + epoch);
        if (log.writerEpoch == Command.NO_EPOCH && epoch != Command.NO_EPOCH) {
            transactions.fence(log);
            log.mark(Feature.WRITER_EPOCH);
        }
        log.writerEpoch = epoch;
    }

    /** The transaction is null for a plain append. */
    private void append(
            List<Command.AppendItem> items, Result.Appends result, boolean atomic, Command.Transaction transaction)
            throws IOException {
        List<Settlement> settlements = transaction == null ? List.of() : transaction.settlements();
        boolean letters = settlements.stream().anyMatch(each -> each.outcome() == Settlement.Outcome.DEAD_LETTER);
        List<WrittenRecord> records = new ArrayList<>();
        for (Command.AppendItem item : settlements.isEmpty() ? List.<Command.AppendItem>of() : items) {
            records.addAll(payloads(item));
        }
        if (!settlements.isEmpty()
                && result.outcomes().stream()
                        .allMatch(outcome -> outcome instanceof Result.Appended batch && !batch.duplicate())) {
            queues.settle(
                    settlements, records, transaction.timestampMs()); // first, so that the checks of the results see it
        }
        int accepted = 0;
        boolean retried = false;
        boolean stored = false;
        for (int slot = 0; slot < items.size(); slot++) {
            Command.AppendItem item = items.get(slot);
            if (result.outcomes().get(slot) instanceof Result.Appended batch) {
                accepted++;
                stored |= !batch.duplicate();
                retried |= batch.duplicate() && item.keys().idempotency() == null;
                if (!batch.duplicate() && logs.containsKey(item.logId())) { // the log of idempotency keys is internal
                    append(log(item.logId()), item, batch, letters);
                }
            }
        }
        check(!atomic || !stored || accepted == items.size(), "an atomic append is whole", result::toString);
        if (transaction != null && accepted == items.size() && !retried) {
            transaction.moves().forEach(this::move);
        }
    }

    private static List<WrittenRecord> payloads(Command.AppendItem item) throws IOException {
        return WrittenRecord.decode(
                BatchCompression.expand(item.bytes().duplicate(), item.crc32c()).records());
    }

    /** Dead letters are copies, about which the writers of the originals were promised nothing. */
    private void append(ModelLog log, Command.AppendItem item, Result.Appended batch, boolean letters)
            throws IOException {
        check(log.exists() && !log.sealed, "a sealed or deleted log accepts nothing", () -> log.name);
        check(batch.firstOffset() >= log.end, "an offset is used once", () -> log.name + " " + batch);
        check(
                item.expectedOffset() < 0 || item.expectedOffset() == batch.firstOffset(),
                "an expected offset holds",
                () -> log.name + " " + batch);
        check(
                batch.timestampMs() >= log.activeMs - clockSlackMs,
                "timestamps never decrease",
                () -> log.name + " " + batch);
        List<WrittenRecord> payloads = payloads(item);
        for (int i = 0; i < payloads.size(); i++) {
            var record =
                    new ModelRecord(log, i, payloads.get(i), batch, item.bytes().remaining(), index);
            if (!letters) {
                promises.appending(record);
            }
            log.records.put(record.offset, record);
            if (item.transactional()) {
                transactions.add(item.producerId(), record);
            }
        }
        log.end = batch.nextOffset();
        log.activeMs = batch.timestampMs();
        fence(log, item.writerEpoch());
        Map.of(
                        Feature.EXPECTED_OFFSET,
                        item.expectedOffset() >= 0,
                        Feature.KEY_CONDITION,
                        item.keys().condition() != null,
                        Feature.IDEMPOTENCY_KEY,
                        item.keys().idempotency() != null,
                        Feature.COMPRESSION,
                        log.setting(Setting.COMPRESSION) != 0,
                        Feature.TIME_TO_LIVE,
                        payloads.stream().anyMatch(WrittenRecord::expires))
                .forEach((feature, used) -> {
                    if (used) {
                        log.mark(feature);
                    }
                });
    }

    private void move(Command.CursorMove move) {
        ModelLog log = log(move.logId());
        check(
                move.expectedOffset() == Command.ANY_OFFSET
                        || move.expectedOffset() == log.cursors.getOrDefault(move.cursor(), 0L),
                "a cursor moves by compare-and-set",
                () -> move + " at " + log.cursors);
        queues.moved(move);
        log.cursors.compute(move.cursor(), (_, _) -> move.offset() == Command.NO_CURSOR ? null : move.offset());
        log.mark(Feature.CURSOR);
    }

    /** The command is null if it was rejected. */
    private void compare(ModelLog log, Command command) {
        LogStateMachine.Span span = replica.span(log.id, 0, 0)
                .orElseThrow(() -> new BrokenRule("a log stays until it is deleted", log.name));
        check(
                span.log().startOffset() >= log.start && span.log().endOffset() >= log.end,
                "offsets never go back",
                () -> log.name);
        log.end = span.log().endOffset();
        log.archivedEnd = archive().extents(log.id).endOffset();
        removals.judge(log, command, span.log(), span.compaction().removed());
        long stable = log.stableOffset();
        check(
                replica.stableOffset(log.id).orElseThrow() == stable,
                "readers stop at the oldest open transaction",
                () -> log.name + " should be stable at " + stable);
        log.live()
                .filter(record -> record.offset < stable)
                .forEach(record -> record.visibleIndex = Math.min(record.visibleIndex, index));
    }

    private void mark(long logId, Feature feature) {
        Optional.ofNullable(log(logId)).ifPresent(log -> log.mark(feature));
    }

    private void markAll(Feature feature, String sentence) {
        say(sentence);
        logs().stream().filter(log -> log.end > 0).forEach(log -> log.mark(feature));
    }

    void say(String sentence) {
        if (index >= replayedEntries) {
            trace.accept(sentence);
        }
    }

    /** Returns whether some clock of the cluster may have reached a time when the current entry was written. */
    boolean mayHaveReached(long timeMs) {
        return nowMs + clockSlackMs >= timeMs;
    }
}
