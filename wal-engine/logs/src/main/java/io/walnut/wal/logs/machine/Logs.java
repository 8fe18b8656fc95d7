package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.Boundaries;
import io.walnut.wal.logs.LogAncestry;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.RestoredRecords;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.index.IndexFiles;
import io.walnut.wal.logs.index.LogBatches;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.Deletion;
import io.walnut.wal.logs.state.LogOrigin;
import io.walnut.wal.logs.state.LogState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/** Reads the names, offsets, settings and cursors of the logs of a state. Thread-safe. */
public final class Logs implements LogSeries.Logs {
    private static final int CACHED_ATTRIBUTES = 256;

    /** By the hash of the text, so it is no part of any state. The Kafka port needs a topic's attributes for each batch. */
    private static final AtomicReferenceArray<@Nullable Decoded> DECODED =
            new AtomicReferenceArray<>(CACHED_ATTRIBUTES);

    private final StateClock clock;
    private final Catalog catalog;
    private final IndexState index;
    private final KeyState keyState;
    private final ArchiveIndex archive;
    private final DeletedLogs deletedLogs;

    private record Decoded(String text, LogAttributes attributes) {}

    Logs(
            StateClock clock,
            Catalog catalog,
            IndexState index,
            KeyState keyState,
            ArchiveIndex archive,
            DeletedLogs deletedLogs) {
        this.clock = clock;
        this.catalog = catalog;
        this.index = index;
        this.keyState = keyState;
        this.archive = archive;
        this.deletedLogs = deletedLogs;
    }

    /** Returns the id of the request that created a log, or 0 if it had none. Empty unless the log was created recently, and on its own. */
    public OptionalLong creationRequest(long logId) {
        return catalog.creations.requestOf(logId);
    }

    /** Returns the log of that name, if it exists. */
    @Override
    public Optional<LogInfo> describe(String name) {
        return describe(catalog.byName.get(name));
    }

    /** Returns the log with that id, if it exists. */
    public Optional<LogInfo> describe(long logId) {
        return describe(catalog.byId.get(logId));
    }

    private Optional<LogInfo> describe(@Nullable LogState log) {
        return log == null ? Optional.empty() : Optional.of(clock.rewinds().visible(log.info()));
    }

    /** Returns the number of creations and deletions of logs so far. It rises when such a command has been applied completely. */
    public long catalogVersion() {
        return catalog.catalogVersion();
    }

    /** Returns the same as {@link #describe}, with details that take longer to compute. */
    public Optional<LogDetails> details(String name) {
        LogState log = catalog.byName.get(name);
        if (log == null) {
            return Optional.empty();
        }
        while (true) {
            try (IndexFiles pinned = index.pinFiles()) {
                LogDetails details;
                LogBatches view;
                synchronized (log) {
                    details = log.details(0);
                    view = log.batches(pinned);
                }
                if (catalog.byId.get(log.id) == null) {
                    return Optional.empty();
                }
                if (pinned == index.files()) {
                    return Optional.of(clock.rewinds()
                            .visible(new LogDetails(
                                    details.info(),
                                    details.settings(),
                                    view.bytes(),
                                    details.writerEpoch(),
                                    details.cursors())));
                }
            }
        }
    }

    /** Returns the cursors of a log, sorted by name. Empty if there is no such log. */
    public Map<String, CursorState> cursors(String name) {
        LogState log = catalog.byName.get(name);
        return log == null ? Map.of() : log.cursors();
    }

    /**
     * Returns up to {@code limit} logs, sorted by name, whose names start with {@code prefix} and sort strictly after
     * {@code after}.
     */
    public List<LogInfo> list(String prefix, String after, int limit) {
        return catalog.byName.list(prefix, after, limit).stream()
                .map(LogState::info)
                .map(info -> clock.rewinds().visible(info))
                .toList();
    }

    /** Returns the number of logs that clients can see. */
    public int namedLogs() {
        return size() - (keyState.idempotency.logId() == 0 ? 0 : 1) - (archive.pages.logId == 0 ? 0 : 1);
    }

    /** Returns the number of logs, including the internal ones. */
    public int size() {
        return catalog.byId.size() - deletedLogs.size();
    }

    /** Returns the writer epoch of a log; none if the log does not exist. */
    public long writerEpoch(long logId) {
        LogState log = catalog.byId.get(logId);
        return log == null ? Command.NO_EPOCH : log.writerEpoch();
    }

    /** Returns whether a log, or the topic whose first log it is, has another name than at its creation. */
    public boolean isRenamed(long logId) {
        LogState log = catalog.byId.stored(logId);
        return log != null && !log.originalName().isEmpty();
    }

    /**
     * Returns the end that a log had when it was last undeleted or restored, or 0. Only the records below it can have been under another
     * name. The log may be a deleted one. Undeletes before version 6 of the state are not known.
     */
    public long returnedEnd(long logId) {
        LogState log = catalog.byId.stored(logId);
        return log == null ? 0 : log.returnedEnd();
    }

    /** Describes the records that a log has got from a backup. */
    public RestoredRecords restored(long logId) {
        LogState copy = catalog.byId.get(logId);
        if (copy == null) {
            return new RestoredRecords(0, List.of());
        }
        LogOrigin origin = copy.origin();
        List<RestoredRecords.Original> originals = new ArrayList<>();
        for (long id : origin.logIds()) {
            LogState log = catalog.byId.stored(id);
            // The backup may be that of another cluster, whose ids mean other logs here. A copy keeps the time of
            // creation.
            if (log != null && id != logId && createdMs(log) == createdMs(copy)) {
                Deletion deletion = log.deletion();
                deletedLogs
                        .keptName(id)
                        .ifPresent(name -> originals.add(
                                deletion == null
                                        ? new RestoredRecords.Original(name, 0)
                                        : new RestoredRecords.Original(
                                                DeletedLogs.named(deletion, log).name(), deletion.id())));
            }
        }
        return new RestoredRecords(origin.endOffset(), originals);
    }

    public Optional<LogAncestry> ancestry(long logId) {
        return Optional.ofNullable(catalog.byId.stored(logId)).map(LogState::ancestry);
    }

    /** Returns the offset below which two logs have the same records, or {@code Long.MAX_VALUE} if they are one log. */
    public long sharedEnd(LogAncestry log, LogAncestry other) {
        if (log.logId() != other.logId()
                && clock.rewinds().visible(log.storedCreatedMs())
                        != clock.rewinds().visible(other.storedCreatedMs())) {
            return 0;
        }
        long end = log.sharedEnd(other.logId());
        for (var source : other.sharedEnds().entrySet()) {
            end = Math.max(end, Math.min(source.getValue(), log.sharedEnd(source.getKey())));
        }
        return end;
    }

    private long createdMs(LogState log) {
        return clock.rewinds().visible(log.createdMs());
    }

    /** Returns the boundaries of a partition; none if the log does not exist. */
    public Boundaries boundaries(long logId) {
        LogState log = catalog.byId.get(logId);
        return log == null ? Boundaries.NONE : log.boundaries();
    }

    /** Returns the policy of a log; none if the log does not exist. */
    public LogPolicy policy(long logId) {
        return catalog.policy(logId);
    }

    /** Returns the retention settings of a log; no limits if the log does not exist. */
    public LogSettings settings(long logId) {
        LogState log = catalog.byId.get(logId);
        return log == null ? LogSettings.KEEP_ALL : log.settings();
    }

    /** Returns what protocols have stored with a log, or with the topic whose partition 0 it is. */
    public LogAttributes attributes(long logId) {
        LogState log = catalog.byId.get(logId);
        String text = log == null ? "" : log.attributes();
        int slot = Math.floorMod(text.hashCode(), CACHED_ATTRIBUTES);
        Decoded known = DECODED.get(slot);
        if (known == null || !known.text.equals(text)) {
            known = new Decoded(text, LogAttributes.decode(text));
            DECODED.set(slot, known);
        }
        return known.attributes;
    }

    /** Returns the ids of all logs, in ascending order. */
    public List<Long> ids() {
        List<Long> ids = new ArrayList<>();
        catalog.byId.inOrder().forEachRemaining(log -> ids.add(log.id));
        return ids;
    }
}
