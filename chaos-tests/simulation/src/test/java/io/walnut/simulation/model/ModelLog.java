package io.walnut.simulation.model;

import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import java.time.Duration;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/** A log with all the records that it ever had. */
public final class ModelLog {
    public final long id;

    /** The present name, or the last one of a deleted log. */
    public String name;

    public final long createdIndex;
    public final NavigableMap<Long, ModelRecord> records = new TreeMap<>();
    public final Map<String, Long> cursors = new TreeMap<>();

    /** The last entry that has removed each cursor. */
    public final Map<String, Long> cursorRemovals = new TreeMap<>();

    public final ModelProducers producers;
    public long deletedIndex = ModelRecord.NEVER;
    public long start;
    public long end;
    public boolean sealed;
    public long writerEpoch;

    /** The last entry after which the log did not find keys, or -1. */
    public long withoutKeysIndex = -1;

    /** The last entry after which the log kept no history, or -1. */
    public long withoutHistoryIndex = -1;

    /** The queues that it got from its topic when it joined. */
    public final Set<String> inheritedQueues = new HashSet<>();

    /** The last entry that has raised the writer epoch, or -1. */
    public long fencedIndex = -1;

    /** The last entry that changed the settings. */
    public long alteredIndex;

    /** The last entry with which an import has given up its writer epoch, or -1. */
    public long unfencedIndex = -1;

    /** The highest writer epoch that an import has given up. */
    public long importEpoch;

    /** The last entry that has changed whether or how long deletes are kept. */
    public long keepDeletesIndex;

    /** Whether the leader has announced a removal of its records, which may then have failed. */
    boolean removalAnnounced;

    long lagRaisedMs = Long.MIN_VALUE;

    /** Whether it is deleted, but can be brought back with all its records. */
    public boolean recoverable;

    /** Whether its deletion has become final at a time when the leader could have decided that by itself. */
    public boolean purgeWasDue;

    /** How many calls have tried to undelete or purge it. */
    public int recoveries;

    /** How many of those calls are running. */
    public int runningRecoveries;

    /** How many undeletes and purges have begun while another was running. */
    public int overlappingRecoveries;

    /** When it was created or last brought back. */
    public long namedIndex;

    /** The ranges of entries during which the log was deleted, each of which has ended with an undeletion. */
    final RangeSet<Long> absences = TreeRangeSet.create();

    /** By the entry that gave it the name. */
    private final NavigableMap<Long, String> names = new TreeMap<>();

    /** When its deletion became final. */
    long purgedIndex = ModelRecord.NEVER;

    long deletedMs;

    /** Whether it is deleted, but must stay in backups for {@code tier.delete-delay}. */
    public boolean hidden;

    final Map<Setting, Long> settings = new EnumMap<>(Setting.class);
    long activeMs;
    long activeIndex;

    /** The offsets of the records of open transactions. */
    final NavigableSet<Long> undecided = new TreeSet<>();

    /** Whether a commit has made records visible, and the end offset has not moved since. */
    boolean endWasHidden;

    long archivedEnd;

    /** When the last of its idempotency keys expires. */
    long keysExpireMs;

    ModelLog(Model model, LogInfo created) {
        this.id = created.id();
        rename(-1, created.name());
        this.activeMs = created.createdMs();
        this.createdIndex = model.index();
        this.namedIndex = model.index();
        this.activeIndex = model.index();
        this.producers = new ModelProducers(model, this);
    }

    void moveEnd(long offset) {
        endWasHidden &= offset == end;
        end = offset;
    }

    void beginRemoval(long beforeOffset) {
        removalAnnounced = true;
        records.headMap(beforeOffset).values().forEach(record -> record.removalBegun = true);
    }

    /** partitions.md: "An aborted transaction or a failed trim can count as such a loss." */
    boolean mayHaveLostRecords() {
        return removalAnnounced || live().count() < end;
    }

    void endImport(long index, long epoch) {
        unfencedIndex = index;
        importEpoch = Math.max(importEpoch, epoch);
    }

    /** Skips an offset, so that a writer that has seen the end offset during a transaction cannot append at it. */
    void leaveHiddenEnd() {
        if (endWasHidden && exists() && !sealed && stableOffset() == end) {
            moveEnd(end + 1);
        }
    }

    public boolean exists() {
        return deletedIndex == ModelRecord.NEVER;
    }

    public boolean existsAs(String any) {
        return exists() && name.equals(any);
    }

    public boolean existsAt(long index) {
        return createdIndex <= index && index < deletedIndex && !absences.contains(index);
    }

    public boolean existsAt(long index, String under) {
        return existsAt(index) && nameAt(index).equals(under);
    }

    public String nameAt(long index) {
        return names.floorEntry(Math.max(-1, index)).getValue();
    }

    /** Returns whether it has had a name, deleted or not, at an index or later. */
    public boolean hasHadName(String any, long sinceIndex) {
        return nameAt(sinceIndex).equals(any) || names.tailMap(sinceIndex).containsValue(any);
    }

    /** Returns each name that it has had, without the number of a partition. */
    Stream<String> commonNames() {
        return names.values().stream().map(each -> each.replaceFirst("/\\d+$", ""));
    }

    /** Returns the entries that have deleted it. */
    public Stream<Long> deletions() {
        return Stream.concat(
                absences.asRanges().stream().map(absence -> absence.lowerEndpoint()),
                exists() ? Stream.empty() : Stream.of(deletedIndex));
    }

    /** Returns the entries that have changed its name. */
    public SortedSet<Long> renames() {
        return names.navigableKeySet().tailSet(0L);
    }

    void rename(long index, String to) {
        name = to;
        names.put(index, to);
    }

    public boolean isRecoverableAt(long index) {
        return createdIndex <= index && index < purgedIndex && !existsAt(index);
    }

    /** Returns 0 if it is not set. */
    public long setting(Setting setting) {
        return settings.getOrDefault(setting, 0L);
    }

    /** For the settings whose default is a day. */
    public long settingOrDay(Setting setting) {
        return setting(setting) == 0 ? Duration.ofDays(1).toMillis() : setting(setting);
    }

    public boolean hasQuota() {
        return setting(Setting.MAX_APPENDS_PER_SECOND) > 0 || setting(Setting.MAX_BYTES_PER_SECOND) > 0;
    }

    public boolean isCompacted() {
        return setting(Setting.COMPACT_BY_KEY) != 0;
    }

    /** Returns whether the log offers gets and conditions on keys. */
    public boolean findsKeys() {
        return isCompacted() || setting(Setting.INDEX_KEYS) != 0;
    }

    public boolean keepsHistory() {
        return findsKeys() && !isCompacted();
    }

    public Stream<ModelRecord> live() {
        return records.tailMap(start).values().stream().filter(ModelRecord::isLive);
    }

    public long stableOffset() {
        return Math.max(start, undecided.isEmpty() ? end : undecided.first());
    }

    /** Returns the newest record of a key that had become visible at an index, even if it had been removed again. */
    public Optional<ModelRecord> newest(String key, long index) {
        return records.sequencedValues().reversed().stream()
                .filter(record -> record.visibleIndex <= index && key.equals(record.payload.key()))
                .findFirst();
    }
}
