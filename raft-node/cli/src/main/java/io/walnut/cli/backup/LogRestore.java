package io.walnut.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.Hashing;
import io.walnut.client.LogSettings;
import io.walnut.client.OffsetSelector;
import io.walnut.client.QueueSettings;
import io.walnut.client.TopicDetails;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.grpc.admin.RemoteImport;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.text.Printable;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.List;

/**
 * Copies one log from a backup into a cluster whose state is too old for a {@link WholeRestore}.
 *
 * <p>Until the last step, the new log has a very high writer epoch that is derived from the source. That keeps other writers out, and
 * lets a later run recognise its unfinished work and continue at the end of the log.
 */
final class LogRestore {
    private static final long LOWEST_EPOCH = 0x7f00_0000_0000_0000L;
    private static final long LOCAL_BYTES = 64 << 20;
    /** By their numbers in the state. */
    private static final List<LogSettings.Compression> CODECS =
            List.of(LogSettings.Compression.NONE, LogSettings.Compression.LZ4, LogSettings.Compression.ZSTD);

    private final BackupState backup;
    private final LogDetails source;
    private final LogPolicy policy;
    private final Walnut walnut;
    private final String name;
    private final PrintWriter err;
    private boolean archives;

    LogRestore(BackupState backup, String log, Walnut walnut, String newName, PrintWriter err) {
        this.backup = backup;
        this.source = backup.state().logs().details(log).orElseThrow();
        this.policy = backup.state().logs().policy(source.info().id());
        this.walnut = walnut;
        this.name = newName;
        this.err = err;
    }

    /** Returns the number of records that this run has copied. Those below {@code skipTo} that are not copied yet become a gap. */
    long run(long skipTo) throws IOException {
        LogInfo log = source.info();
        if (skipTo < 0 || skipTo > log.endOffset()) {
            throw new IOException(
                    "--skip-to is " + skipTo + "; expected an offset up to the end of the log, " + log.endOffset());
        }
        for (var setting : policy.values(source.settings()).entrySet()) {
            if (setting.getValue() != 0 && setting.getKey().stateVersion() >= StateVersion.WHOLE_RESTORES) {
                throw new IOException("log '" + log.name() + "' has the setting "
                        + setting.getKey().key()
                        + ", which the state of this cluster cannot store; run 'walnut upgrade finalize' first");
            }
        }
        RemoteImport target = reserve();
        applyStorageSettings();
        target.add(0, RecordPage.empty(log.startOffset()));
        long offset = walnut.trim(name, log.startOffset()).endOffset();
        if (skipTo > offset) {
            err.println("walnut: leaving out the offsets from " + offset + " to " + (skipTo - 1));
            target.add(offset, RecordPage.empty(skipTo));
            offset = skipTo;
        }
        long records = 0;
        while (offset < log.endOffset()) {
            RecordPage page = backup.read(log, offset);
            target.add(offset, page);
            records += page.recordsFrom(offset);
            offset = page.nextOffset();
        }
        source.cursors()
                .forEach((cursor, position) -> backup.state()
                        .queues()
                        .info(log.id(), cursor, 0)
                        .ifPresentOrElse(
                                queue -> restoreQueue(target, cursor, queue),
                                () -> walnut.commitCursor(name, cursor, position)));
        walnut.alter(name, otherSettings());
        if (log.sealed()) {
            walnut.seal(name);
        }
        target.finish(log.endOffset(), source.writerEpoch());
        return records;
    }

    /** The dead letters go to a new log, because the old one belongs to the source, which may still exist. */
    private void restoreQueue(RemoteImport target, String queue, QueueInfo info) {
        var old = info.settings();
        QueueSettings settings = QueueSettings.DEFAULTS
                .withBackoff(Duration.ofMillis(old.backoffMs()))
                .withDelay(Duration.ofMillis(old.delayMs()));
        if (!queue.startsWith(ConsumerGroup.SHARE_PREFIX)) { // a share group has these settings itself
            settings = settings.withLock(Duration.ofMillis(old.lockMs())).withMaxAttempts(old.maxAttempts());
        }
        walnut.queue(name, queue)
                .create(old.deadLetterLog().isEmpty() ? settings.withoutDeadLetters() : settings, OffsetSelector.END);
        target.addJobs(
                queue,
                info.nextOffset(),
                backup.state().queues().unfinished(source.info().id(), queue));
    }

    private RemoteImport reserve() throws IOException {
        String identity = backup.backup().cluster() + "/" + backup.backup().history() + "/" + backup.index() + "/"
                + source.info().id();
        long epoch =
                LOWEST_EPOCH | (Hashing.sha256().hashString(identity, UTF_8).asLong() >>> Byte.SIZE);
        walnut.createLogIfAbsent(name);
        var found = walnut.details(name);
        RemoteImport target = new RemoteImport(walnut.admin(), name, found.log().id(), epoch);
        if (found.writerEpoch() == epoch) {
            return target;
        }
        if (found.writerEpoch() >= LOWEST_EPOCH) {
            throw new IOException(
                    "log '" + name
                            + "' is an unfinished restore of another log or point; choose the same point with --to-index, or remove the log");
        }
        if ((found.writerEpoch() != 0 && !hasEpochOfItsTopic(found.writerEpoch()))
                || found.log().endOffset() > 0
                || found.log().sealed()) {
            throw new IOException(
                    "log '" + name
                            + "' is in use or already restored, and a restore overwrites nothing; choose another name with --as");
        }
        target.begin(found.writerEpoch());
        return target;
    }

    /** A new partition gets the lowest writer epoch of the others. */
    private boolean hasEpochOfItsTopic(long epoch) {
        if (LogName.partitionNumber(name) < 1
                || walnut.list(LogName.parent(name) + "/0").isEmpty()) {
            return false;
        }
        TopicDetails topic = walnut.partitioned(LogName.parent(name)).describe();
        return topic.declared() && topic.writerEpoch() == epoch;
    }

    /** These come first, because the log may not fit on the disks without them. */
    private void applyStorageSettings() {
        walnut.alter(name, LogSettings.KEEP_ALL.withCompression(CODECS.get((int) policy.codec())));
        if (policy.archives()) {
            try {
                // An age would count from now, and keep the whole log local.
                walnut.alter(
                        name,
                        LogSettings.UNCHANGED.withKeepLocalBytes(
                                policy.keepLocalBytes() > 0 ? policy.keepLocalBytes() : LOCAL_BYTES));
                archives = true;
            } catch (WalnutException.InvalidRequest e) {
                err.println(Printable.of("walnut: all records of '" + name + "' stay local: " + e.getMessage()));
            }
        }
    }

    /** These come last, because they would remove or refuse records, or slow the copy down. */
    private LogSettings otherSettings() {
        LogSettings settings = LogSettings.UNCHANGED
                .withMaxAge(Duration.ofMillis(source.settings().maxAgeMs()))
                .withMaxRecords(source.settings().maxRecords())
                .withMaxBytes(source.settings().maxBytes())
                .withIdleSeal(Duration.ofMillis(source.settings().idleSealMs()))
                .withCompactByKey(policy.compactByKey())
                .withIndexKeys(policy.indexKeys())
                .withKeepDeletes(Duration.ofMillis(policy.keepDeletesMs()))
                .withMinCompactionLag(Duration.ofMillis(policy.minCompactionLagMs()))
                .withIdempotencyWindow(Duration.ofMillis(policy.idempotencyWindowMs()))
                .withMaxRecordBytes(policy.maxRecordBytes())
                .withMaxBytesPerSecond(policy.maxBytesPerSecond())
                .withMaxAppendsPerSecond(policy.maxAppendsPerSecond());
        return archives
                ? settings.withKeepLocal(Duration.ofMillis(policy.keepLocalMs()))
                        .withKeepLocalBytes(policy.keepLocalBytes())
                : settings;
    }
}
