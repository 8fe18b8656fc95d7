package io.walnut.cli.backup;

import com.google.common.hash.Hashing;
import io.walnut.client.WalnutException;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.grpc.admin.ClusterCalls;
import io.walnut.node.keys.IdempotencyLog;
import io.walnut.node.service.append.RestoreOperations;
import io.walnut.protocol.admin.v1.BeginRestoreRequest;
import io.walnut.protocol.admin.v1.BeginRestoreResponse;
import io.walnut.protocol.admin.v1.FinishRestoreRequest;
import io.walnut.protocol.admin.v1.ImportKeysRequest;
import io.walnut.protocol.admin.v1.RecoveryServiceGrpc;
import io.walnut.protocol.admin.v1.RestoreTarget;
import io.walnut.protocol.v1.CreateLogRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.text.Printable;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.machine.LogExport;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.stream.IntStream;

/** Copies a log, or all partitions of a topic, from a backup into a running cluster, with all that they had. See ADR 51. For one thread. */
final class WholeRestore {
    /** How many bytes of an archived log stay on local disk during the restore, unless the log's own settings give a limit. */
    private static final long LOCAL_BYTES = 64 << 20;

    private static final String DEAD_LETTER_SUFFIX = ".dead-letters";

    private final BackupState backup;
    private final LogStateMachine state;
    private final String oldName;
    private final List<LogInfo> sources;

    private final ClusterCalls cluster;
    private final IntSupplier targetVersion;
    private final RestoreTarget target;
    private final PrintWriter err;

    /**
     * What the operator has chosen.
     *
     * @param skipTo the records of a single log below this offset that are not copied yet become a gap
     * @param keepExpired whether to leave out the limit on age
     */
    record Choices(long skipTo, boolean skipLost, boolean keepExpired, long nowMs) {}

    /** @param targetVersion asks the cluster for the version of its state */
    WholeRestore(
            BackupState backup,
            String oldName,
            ClusterCalls cluster,
            IntSupplier targetVersion,
            String newName,
            PrintWriter err) {
        backup.upgrade();
        this.backup = backup;
        this.state = backup.state();
        this.oldName = oldName;
        this.sources = backup.logsOf(oldName);
        this.cluster = cluster;
        this.targetVersion = targetVersion;
        this.err = err;
        String identity = backup.backup().cluster() + "/" + backup.backup().history() + "/" + backup.index() + "/"
                + sources.getFirst().id();
        this.target = RestoreTarget.newBuilder()
                .setName(newName)
                .setPartitions(sources.getFirst().name().equals(oldName) ? 0 : sources.size())
                .setSource(Hashing.sha256()
                        .hashString(identity, StandardCharsets.UTF_8)
                        .asLong())
                .build();
    }

    /** Returns the number of records that this run has copied. */
    long run(Choices choices) throws IOException {
        if (choices.skipTo != 0 && sources.size() > 1) {
            throw new IOException("--skip-to applies to one log, but the topic has " + sources.size()
                    + " partitions; use --skip-lost");
        }
        if (choices.skipTo < 0 || choices.skipTo > sources.getFirst().endOffset()) {
            throw new IOException("--skip-to is " + choices.skipTo + "; expected an offset up to the end of the log, "
                    + sources.getFirst().endOffset());
        }
        if (target.getPartitions() == 0 && LogName.partitionNumber(target.getName()) >= 0) {
            new SimultaneousWrites(backup).refuse(sources.getFirst());
        }
        warnOfOtherLogs();
        BeginRestoreResponse begun = begin();
        List<RecordCopy.Progress> logs = IntStream.range(0, sources.size())
                .mapToObj(number -> new RecordCopy.Progress(
                        backup, sources.get(number), begun.getLogIds(number), begun.getEndOffsets(number)))
                .toList();
        if (choices.skipTo > logs.getFirst().read) {
            say("leaving out the offsets from " + logs.getFirst().read + " to " + (choices.skipTo - 1));
            logs.getFirst().read = choices.skipTo;
        }
        int version = targetVersion.getAsInt(); // only now, because a new cluster switches with its first log
        long records = new RecordCopy(
                        backup,
                        new ImportRequests(cluster, target),
                        order(version, begun.getArchives()),
                        choices.skipLost ? lost -> say("leaving out " + lost) : null)
                .run(logs);
        copyKeys(choices.nowMs);
        Map<Setting, Long> changes = changes(choices, begun.getArchives());
        Set<String> deadLetterLogs = new TreeSet<>();
        for (RecordCopy.Progress log : logs) {
            boolean renames = !target.getName().equals(oldName);
            cluster.importState(
                    target,
                    log.targetId,
                    new LogExport(state, backup.backup().precedes(begun.getHistory()))
                            .stateOf(log.source.id(), version, renames, changes, old -> {
                                deadLetterLogs.add(deadLetterLog(old));
                                return deadLetterLog(old);
                            }));
        }
        deadLetterLogs.forEach(this::createIfAbsent);
        var _ = cluster.call(
                RecoveryServiceGrpc.getFinishRestoreMethod(),
                FinishRestoreRequest.newBuilder()
                        .setTarget(target)
                        .setFirstLogId(begun.getLogIds(0))
                        .build());
        return records;
    }

    private RecordCopy.Order order(int version, boolean archives) {
        if (sources.size() == 1
                || sources.stream()
                        .noneMatch(log -> state.logs().policy(log.id()).findsKeys())) {
            return RecordCopy.Order.NONE;
        }
        boolean losesSlots = archives
                && version < StateVersion.ARCHIVED_SLOTS
                && sources.stream()
                        .anyMatch(log ->
                                isArchived(log) || state.logs().policy(log.id()).archives());
        return losesSlots ? RecordCopy.Order.BY_ENTRIES : RecordCopy.Order.BY_SLOTS;
    }

    private void warnOfOtherLogs() {
        if (target.getPartitions() > 0) {
            state.logs().list(oldName + "/", "", sources.size() + 1).stream()
                    .filter(log -> LogName.parent(log.name()).equals(oldName)
                            && LogName.partitionNumber(log.name()) >= sources.size())
                    .findFirst()
                    .ifPresent(log -> say("warning: '" + oldName + "/" + sources.size()
                            + "' does not exist, so logs with higher numbers, such as '" + log.name()
                            + "', are left out; restore each on its own"));
        }
    }

    /** The settings for storage come first, because the logs may not fit on the disks without them. */
    private BeginRestoreResponse begin() throws IOException {
        var request = BeginRestoreRequest.newBuilder().setTarget(target);
        for (LogInfo log : sources) {
            LogPolicy policy = state.logs().policy(log.id());
            request.addLogsBuilder()
                    .setStartOffset(log.startOffset())
                    .setCompression(policy.codec())
                    .setKeepLocalMs(policy.keepLocalMs())
                    .setKeepLocalBytes(
                            policy.keepLocalBytes() == 0 && policy.keepLocalMs() == 0 && isArchived(log)
                                    ? LOCAL_BYTES
                                    : policy.keepLocalBytes());
        }
        try {
            return cluster.call(RecoveryServiceGrpc.getBeginRestoreMethod(), request.build());
        } catch (WalnutException.Refused e) {
            // Exit with code 1, as a restore into a cluster with an older state version does.
            throw new IOException(e.getMessage(), e);
        }
    }

    private boolean isArchived(LogInfo log) {
        return !state.archive().extents(log.id()).isEmpty();
    }

    /** Returns the settings that the new logs cannot keep. */
    private Map<Setting, Long> changes(Choices choices, boolean archives) {
        Map<Setting, Long> changes = new EnumMap<>(Setting.class);
        if (!archives
                && sources.stream()
                        .anyMatch(log -> state.logs().policy(log.id()).archives())) {
            say("all records of '" + target.getName() + "' stay local, because the cluster has no tier.location");
            changes.putAll(Map.of(Setting.KEEP_LOCAL_MS, 0L, Setting.KEEP_LOCAL_BYTES, 0L));
        }
        if (sources.stream().anyMatch(log -> isIdle(log, choices.nowMs))) {
            changes.put(Setting.IDLE_SEAL_MS, 0L);
            say("'" + target.getName()
                    + "' gets no --idle-seal, which would seal it at once; set one with 'walnut log alter'");
        }
        long all = 0;
        long expired = 0;
        for (LogInfo log : sources) {
            long ageMs = state.logs().settings(log.id()).maxAgeMs();
            // A gap at the start has no records that could expire.
            long first = state.batches().offsetAt(log.id(), 0).orElseThrow();
            all += log.endOffset() - first;
            expired += ageMs == 0
                    ? 0
                    : state.batches()
                                    .offsetAt(log.id(), Math.max(0, choices.nowMs - ageMs))
                                    .orElseThrow()
                            - first;
        }
        if (choices.keepExpired || (expired > 0 && expired == all)) {
            changes.put(Setting.MAX_AGE_MS, 0L);
            say("'" + target.getName() + "' gets no --max-age"
                    + (choices.keepExpired ? "" : ", because all its records are older than that")
                    + "; set one with 'walnut log alter'");
        } else if (expired > 0) {
            say("warning: about " + expired + " of " + all + " records are older than the --max-age of '"
                    + target.getName() + "', and expire at once; to keep them, restore with --keep-expired");
        }
        return changes;
    }

    private boolean isIdle(LogInfo log, long nowMs) {
        long idleMs = state.logs().settings(log.id()).idleSealMs();
        return idleMs > 0 && !log.sealed() && nowMs - Math.max(log.createdMs(), log.lastAppendMs()) >= idleMs;
    }

    /** Under another name, the dead letters go to a new log, because the old one belongs to the source, which may still exist. */
    private String deadLetterLog(String old) {
        return target.getName().equals(oldName) ? old : target.getName() + DEAD_LETTER_SUFFIX;
    }

    private void createIfAbsent(String log) {
        try {
            var _ = cluster.call(
                    LogServiceGrpc.getCreateLogMethod(),
                    CreateLogRequest.newBuilder().setName(log).setIfAbsent(true).build());
        } catch (WalnutException.Refused e) {
            // A topic with this name already exists.
        }
    }

    /**
     * Copies the idempotency keys. Only the hash of a key is stored, not its log, so this copies the keys of all logs from the period in
     * which the restored logs received records or keys.
     */
    private void copyKeys(long nowMs) throws IOException {
        long fromMs = sources.stream().mapToLong(LogInfo::createdMs).min().orElseThrow();
        var export = new LogExport(state);
        var request = ImportKeysRequest.newBuilder().setTarget(target);
        // Appends store their keys in the order of time, so an older key is the copy that an earlier restore has made.
        // Only a log that was itself restored needs those. Copying them for all would double the keys each time.
        boolean needsCopies = sources.stream().anyMatch(log -> state.keys().hasRestoredKeys(log.id()));
        // The last key of a topic may belong to a partition that has been deleted.
        long toMs = target.getPartitions() > 0 ? Long.MAX_VALUE : export.lastKeyMs(sources.getFirst());
        long[] latestMs = {0};
        Consumer<FirstAppend> copy = stored -> {
            if (stored.timestampMs() < latestMs[0] && !needsCopies) {
                return;
            }
            latestMs[0] = Math.max(latestMs[0], stored.timestampMs());
            FirstAppend key = export.visible(stored);
            if (key.timestampMs() >= fromMs && key.timestampMs() <= toMs && key.expiresMs() > nowMs) {
                request.addKeysBuilder()
                        .setIdHigh(key.id().high())
                        .setIdLow(key.id().low())
                        .setContentHash(key.contentHash())
                        .setFirstOffset(key.firstOffset())
                        .setTimestampMs(key.timestampMs())
                        .setExpiresMs(key.expiresMs());
            }
            if (request.getKeysCount() == RestoreOperations.MAX_KEYS) {
                sendKeys(request);
            }
        };
        LogInfo stored = state.keys().idempotencyLog().orElse(null);
        if (stored != null) {
            // The heap has all later keys, also those that the log has lost.
            long end = export.firstRecentKey();
            for (long offset = state.batches().offsetAt(stored.id(), fromMs).orElseThrow(); offset < end; ) {
                RecordPage page = backup.read(stored, offset, end, true);
                page.runs().forEach(run -> IdempotencyLog.decodeAll(run).forEach(copy));
                offset = page.nextOffset();
            }
        }
        export.recentKeys().forEach(copy);
        sendKeys(request);
    }

    private void sendKeys(ImportKeysRequest.Builder request) {
        if (request.getKeysCount() > 0) {
            var _ = cluster.call(RecoveryServiceGrpc.getImportKeysMethod(), request.build());
            request.clearKeys();
        }
    }

    private void say(String text) {
        err.println(Printable.of("walnut: " + text));
        err.flush();
    }
}
