package io.walnut.node.service.append;

import com.google.common.collect.Lists;
import com.google.common.hash.Hashing;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.call.ArgumentChecks;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.log.PartitionGuard;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.gaps.Compaction;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Restores a log or a topic, for admins. The records go to a working topic below {@link LogName#RESTORE_PREFIX}, which only admins see, and where a high writer epoch
 * keeps other writers out. A single final command gives that topic its state and its name. Each step states where it expects the logs to
 * end, so a failed call can be repeated. Auditing is left to the protocol. Thread-safe. See ADR 51.
 */
public final class RestoreOperations {
    public static final int MAX_KEYS = 4_096;
    private static final long LOWEST_EPOCH = 0x7f00_0000_0000_0000L;
    private static final int ITEM_BYTES =
            Command.ITEM_OVERHEAD_BYTES + Command.CONDITION_BYTES + Command.FLAGS_BYTES + Long.BYTES;

    private final LogReplica replica;
    private final LogLeader leader;
    private final BoundedWait wait;
    private final PartitionGuard guard;
    private final ImportOperations imports;
    private final NodeConfig config;
    private final AppendMeter meter;

    /**
     * What a restore is to create.
     *
     * @param partitions 0 for a single log
     * @param source identifies what is restored
     */
    public record Target(String name, int partitions, long source) {
        public String workingName() {
            return LogName.RESTORE_PREFIX
                    + Hashing.sha256()
                            .hashString(name, StandardCharsets.UTF_8)
                            .toString()
                            .substring(0, 16);
        }

        long epoch() {
            return LOWEST_EPOCH | (source >>> Byte.SIZE);
        }

        int logs() {
            return Math.max(1, partitions);
        }
    }

    /** The start of a log, and the settings that apply while it is filled. */
    public record Start(long offset, Map<Setting, Long> settings) {}

    /**
     * A batch, or only a gap if it has no records.
     *
     * @param fromOffset where the log must end
     * @param entry identifies the entry that had the batch, if the order of keys depends on it. Otherwise 0
     * @param indivisible whether the parts of that entry must get one entry again
     */
    public record Part(long logId, long fromOffset, RecordPage.Run batch, long entry, boolean indivisible) {
        public Part(long logId, long fromOffset, RecordPage.Run batch, long entry) {
            this(logId, fromOffset, batch, entry, false);
        }
    }

    public RestoreOperations(
            LogReplica replica,
            LogLeader leader,
            BoundedWait wait,
            PartitionGuard guard,
            ImportOperations imports,
            NodeConfig config,
            NodeMetrics metrics) {
        this.replica = replica;
        this.leader = leader;
        this.wait = wait;
        this.guard = guard;
        this.imports = imports;
        this.config = config;
        this.meter = new AppendMeter(metrics);
    }

    public String historyId() {
        return replica.historyId();
    }

    public boolean archives() {
        return config.tierStore().isPresent();
    }

    /** Prepares and returns the logs to fill. An earlier attempt may already have filled them in part. */
    public List<LogInfo> begin(CallContext call, Target target, List<Start> starts) throws ServiceException {
        admit(call);
        ArgumentChecks.checkLogName(target.name);
        if (target.partitions < 0 || target.partitions > LogSeries.MAX_LOGS || starts.size() != target.logs()) {
            throw ServiceException.invalid("found " + starts.size() + " logs for " + target.partitions + " partitions");
        }
        requireUnused(target);
        String name = target.workingName();
        if (replica.topics().find(name).isEmpty()) {
            apply(call, new Command.CreateSeries(leader.nowMs(), name, target.logs(), Map.of(), ""));
        }
        KnownTopic topic = replica.topics().find(name).orElseThrow(() -> ServiceException.deleted(name));
        if (topic.state().writerEpoch() == Command.NO_EPOCH && topic.partitions() == target.logs() && isEmpty(topic)) {
            apply(call, new Command.FenceTopic(new LogSeries(name, topic.id(), topic.partitions()), target.epoch()));
        }
        topic = working(target);
        List<LogInfo> logs = new ArrayList<>();
        for (Start start : starts) {
            logs.add(prepare(call, target, log(topic.partition(logs.size())), start));
        }
        return logs;
    }

    private void requireUnused(Target target) throws ServiceException {
        requireNoPartition(target);
        List<String> names = new ArrayList<>(List.of(target.name));
        IntStream.range(0, replica.topics().partitions(target.name))
                .forEach(number -> names.add(target.name + "/" + number));
        if (names.stream()
                .flatMap(name -> replica.find(name).stream())
                .anyMatch(log -> log.endOffset() > 0 || log.sealed())) {
            throw ServiceException.refused(
                    "'" + target.name
                            + "' is in use or already restored, and a restore overwrites nothing; choose another name with --as");
        }
        requireSameKafkaTopic(target);
    }

    /** Kafka's id of a topic is that of its partition 0, and its groups have no offsets under a new id. */
    private void requireSameKafkaTopic(Target target) throws ServiceException {
        KnownTopic topic = replica.topics()
                .of(target.name)
                .filter(found -> found.partition(0).equals(target.name))
                .orElse(null);
        for (int number = 1; topic != null && number < topic.partitions(); number++) {
            for (var cursor : replica.cursors(topic.partition(number)).entrySet()) {
                if (cursor.getKey().startsWith(ConsumerGroup.KAFKA_PREFIX)) {
                    throw ServiceException.refused("a new '" + target.name + "' would make '" + cursor.getKey()
                            + "' lose its offsets in the other partitions; choose another name with --as, and copy the records with"
                            + " 'walnut read NAME --output jsonl | walnut append " + target.name
                            + " --format records'. If that group is gone, remove its cursor from '"
                            + topic.partition(number) + "'");
                }
            }
        }
    }

    /** The state refuses this too, but only from {@link StateVersion#WHOLE_TOPICS} on, and only after all records have been copied. */
    private void requireNoPartition(Target target) throws ServiceException {
        if (target.partitions > 0 && replica.topics().of(target.name).isPresent()) {
            throw ServiceException.refused(
                    "'" + target.name + "' is a partition of '" + LogName.parent(target.name)
                            + "', and a topic cannot replace a partition; choose another name with --as, or restore a single partition");
        }
    }

    /** A restore imports only after its fence, so earlier records come from somebody else. */
    private boolean isEmpty(KnownTopic topic) {
        return IntStream.range(0, topic.partitions())
                .mapToObj(number -> replica.find(topic.partition(number)))
                .allMatch(log -> log.filter(found -> found.endOffset() > 0).isEmpty());
    }

    private LogInfo prepare(CallContext call, Target target, LogInfo log, Start start) throws ServiceException {
        Map<Setting, Long> settings = new EnumMap<>(Setting.class);
        settings.putAll(start.settings);
        LogOperations.checkSettings(settings);
        if (!archives()) {
            settings.keySet().removeAll(List.of(Setting.KEEP_LOCAL_MS, Setting.KEEP_LOCAL_BYTES));
        }
        LogPolicy policy = replica.logs().policy(log.id());
        if (!policy.with(settings).equals(policy)) {
            apply(call, new Command.Configure(0, log.name(), log.id(), false, settings));
        }
        if (log.endOffset() < start.offset) {
            apply(
                    call,
                    new Command.SkipOffsets(log.id(), log.endOffset(), start.offset, target.epoch(), target.epoch()));
        }
        if (log.startOffset() < start.offset) {
            apply(call, new Command.Trim(log.name(), log.id(), start.offset));
        }
        return log(log.name());
    }

    /** Skips the parts that an earlier attempt has imported. Blocks until all others are durable. */
    public void importBatches(CallContext call, Target target, List<Part> parts) throws ServiceException {
        admit(call);
        KnownTopic topic = working(target);
        List<Command> commands = new ArrayList<>();
        List<AppendItem> items = new ArrayList<>();
        List<Long> times = new ArrayList<>();
        long nowMs = leader.nowMs();
        Runnable endCommand = () -> {
            if (!items.isEmpty()) {
                commands.add(new Command.Import(nowMs, items, times));
                items.clear();
                times.clear();
            }
        };
        long commandBytes = 0;
        long records = 0;
        int bytes = 0;
        Part before = null;
        for (Part part : parts) {
            RecordPage.Run batch = part.batch;
            if (part.fromOffset < 0
                    || batch.baseOffset() < part.fromOffset
                    || batch.baseOffset() > Command.SkipOffsets.MAX_OFFSET) {
                throw ServiceException.invalid("found a batch at offset " + batch.baseOffset()
                        + ", expected one between " + part.fromOffset + " and " + Command.SkipOffsets.MAX_OFFSET);
            }
            if (part.fromOffset < log(topic, part.logId).endOffset()) {
                continue;
            }
            if (batch.count() == 0) {
                endCommand.run();
                commands.add(new Command.SkipOffsets(
                        part.logId, part.fromOffset, batch.baseOffset(), target.epoch(), target.epoch()));
                continue;
            }
            AppendItem item =
                    imports.item(part.logId, replica.logs().policy(part.logId), target.epoch(), batch, part.fromOffset);
            int itemBytes = ITEM_BYTES + item.bytes().remaining();
            // Batches with the same time are ordered by their entries, but a different rule applies within one entry.
            // So keep such batches in separate commands if they had separate entries.
            boolean sameEntry = before != null && part.entry != 0 && part.entry == before.entry;
            // The state replaces each time that lies in the future with the present one.
            boolean tie = before != null
                    && part.entry != before.entry
                    && Math.min(batch.timestampMs(), nowMs) == Math.min(before.batch.timestampMs(), nowMs);
            boolean full = commandBytes + itemBytes > config.limits().entryBytes() / (sameEntry ? 1 : 2);
            if (part.indivisible && sameEntry && full) {
                throw ServiceException.tooLarge("the batch at offset " + batch.baseOffset()
                        + " belongs to an atomic append that deletes a key in one partition and writes it in another. Its batches exceed the limit of this cluster, "
                        + config.limits().entryBytes()
                        + " bytes (limits.entry-size): raise the limit on all nodes, and run the restore again");
            }
            if (tie || full || (part.indivisible && !sameEntry)) {
                endCommand.run();
            }
            commandBytes = items.isEmpty() ? itemBytes : commandBytes + itemBytes;
            items.add(item);
            times.add(batch.timestampMs());
            records += batch.count();
            bytes += batch.bytes().remaining();
            before = part;
        }
        endCommand.run();
        boolean _ = meter.measure(bytes, () -> applyInOrder(call, commands));
        meter.appended(records, bytes);
    }

    /** Each command waits for the one before it, so that the logs always hold the oldest batches of all partitions. */
    private boolean applyInOrder(CallContext call, List<Command> commands) throws ServiceException {
        try {
            for (Command command : commands) {
                apply(call, command);
            }
            return true;
        } catch (ServiceException e) {
            throw e.code() == ServiceException.Code.OFFSET_MISMATCH
                    ? ServiceException.unavailable("an earlier attempt is still importing: " + e.getMessage())
                    : e;
        }
    }

    public void importState(CallContext call, Target target, long logId, int position, ByteBuffer state)
            throws ServiceException {
        admit(call);
        LogInfo log = log(working(target), logId);
        for (int done = 0; done < state.remaining(); done += config.limits().entryBytes()) {
            int length = Math.min(state.remaining() - done, config.limits().entryBytes());
            apply(
                    call,
                    new Command.ImportState(log.id(), position + done, state.slice(state.position() + done, length)));
        }
    }

    /** Takes the keys with the ids that they have in the source. */
    public void importKeys(CallContext call, Target target, List<FirstAppend> keys) throws ServiceException {
        admit(call);
        if (keys.size() > MAX_KEYS) {
            throw ServiceException.tooLarge("found " + keys.size() + " idempotency keys; expected at most " + MAX_KEYS);
        }
        long scope = working(target).id();
        List<FirstAppend> own = keys.stream()
                .map(key -> new FirstAppend(
                        key.id().restoredInto(scope),
                        key.contentHash(),
                        key.firstOffset(),
                        key.timestampMs(),
                        key.expiresMs()))
                .toList();
        for (List<FirstAppend> some : Lists.partition(own, config.limits().entryBytes() / FirstAppend.BYTES)) {
            apply(call, new Command.ImportKeys(some));
        }
    }

    public void finish(CallContext call, Target target, long firstLogId) throws ServiceException {
        admit(call);
        var series = new LogSeries(target.name, firstLogId, target.partitions);
        if (replica.find(series.logName(0))
                .filter(log -> log.id() == firstLogId)
                .isPresent()) {
            return; // an earlier attempt has done it
        }
        requireNoPartition(target);
        var finish = new Command.FinishRestore(
                new LogSeries(working(target).name(), firstLogId, target.logs()), target.name, target.partitions == 0);
        LogInfo _ = wait.forChange(call, guard.publish(call.caller(), series, () -> leader.change(finish)));
    }

    /** Stores a {@link BackupMark}. Does nothing if the state's version is too old for that, because a backup must not cause an upgrade. */
    public void markBackup(CallContext call, long location, long index, long fingerprint, long keepMs)
            throws ServiceException {
        call.authorize(ServiceOperation.CHANGE_CLUSTER, "");
        leader.requireLeader();
        if (keepMs < 0) {
            throw ServiceException.invalid("the time to keep entries is " + keepMs + " ms; expected 0 or more");
        }
        if (replica.supports(StateVersion.BACKUP_MARKS)) {
            long untilMs = keepMs == 0 ? 0 : Compaction.after(leader.nowMs(), keepMs);
            apply(call, new Command.MarkBackup(new BackupMark(location, index, fingerprint, untilMs)));
        }
    }

    private void admit(CallContext call) throws ServiceException {
        call.authorize(ServiceOperation.CHANGE_CLUSTER, "");
        leader.requireLeader();
        leader.requireStateVersion(StateVersion.WHOLE_RESTORES);
        wait.forBarrier(call, replica.readBarrier());
    }

    private KnownTopic working(Target target) throws ServiceException {
        String name = target.workingName();
        KnownTopic topic = replica.topics().find(name).orElseThrow(() -> ServiceException.deleted(name));
        if (topic.state().writerEpoch() != target.epoch() || topic.partitions() != target.logs()) {
            throw ServiceException.refused("'" + target.name
                    + "' has an unfinished restore of another log or point; add --id and --to-index with the id and the index that its first run printed, or give that restore up with 'walnut log rm "
                    + name + "'");
        }
        return topic;
    }

    private LogInfo log(String name) throws ServiceException {
        return replica.find(name).orElseThrow(() -> ServiceException.deleted(name));
    }

    private LogInfo log(KnownTopic topic, long logId) throws ServiceException {
        return replica.find(logId)
                .filter(log -> log.name().startsWith(topic.name() + "/"))
                .orElseThrow(() -> ServiceException.deleted(topic.name()));
    }

    private void apply(CallContext call, Command command) throws ServiceException {
        Result _ = wait.forChange(call, leader.apply(command));
    }
}
