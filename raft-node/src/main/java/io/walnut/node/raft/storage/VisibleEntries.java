package io.walnut.node.raft.storage;

import io.walnut.node.raft.entry.Entry;
import io.walnut.node.raft.entry.RefCount;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalRangeException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.WalTrimmedException;
import io.walnut.wal.logs.command.ReducedEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.LogEntryHeader;
import org.apache.ratis.server.raftlog.RaftLog;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The entries of the WAL that Ratis can see, with the newest of them cached in memory. One thread at a time changes which
 * entries are visible; any thread reads without a lock. If an entry is removed while it is being looked up, the lookup returns
 * nothing.
 */
final class VisibleEntries {
    private static final Logger LOG = LoggerFactory.getLogger(VisibleEntries.class);
    private static final long READER_MEMORY_NANOS = Duration.ofSeconds(2).toNanos();
    private static final int RECENT_TAGS = 1 << 16;
    private static final int RECENT_ENTRIES = 1 << 16;
    private static final long RECENT_BYTES = 32L << 20;
    private static final long RECENT_APPLIED_BYTES =
            Math.min(Runtime.getRuntime().maxMemory() / 32, 256L << 20);

    /**
     * The visible range {@code first..last}, which is empty if {@code first > last}.
     *
     * @param before the entry before the first one, which Ratis needs to check an append at {@code first}
     */
    record Bounds(long first, long last, @Nullable TermIndex before) {
        boolean isEmpty() {
            return first > last;
        }
    }

    private final String name;
    private final Wal wal;
    final Damage damage;
    private final RecentTags tags = new RecentTags(RECENT_TAGS, 0);
    private final RecentEntries recent = new RecentEntries(RECENT_ENTRIES, RECENT_BYTES, RECENT_APPLIED_BYTES, 0);
    final PageCacheBypass bypass;
    private final LongSupplier nanoClock;
    private volatile long readerSeenNanos;
    private volatile Bounds bounds = new Bounds(0, RaftLog.INVALID_LOG_INDEX, null);

    VisibleEntries(String name, Wal wal, Damage damage, LongSupplier nanoClock) {
        this.bypass = new PageCacheBypass(nanoClock);
        this.nanoClock = nanoClock;
        this.readerSeenNanos = nanoClock.getAsLong() - READER_MEMORY_NANOS;
        this.name = name;
        this.wal = wal;
        this.damage = damage;
    }

    // ---- changing

    /** Sets the bounds. The caches forget the entries after the last, or everything if this is more than a truncation. */
    void setBounds(Bounds next) {
        Bounds old = bounds;
        if (next.first == old.first && next.last <= old.last) {
            tags.truncate(next.last + 1);
            recent.truncate(next.last + 1);
        } else {
            tags.reset(next.last + 1);
            recent.reset(next.last + 1);
        }
        bounds = next;
    }

    /** Moves the first visible entry up to {@code first}. The caches stay as they are. */
    void hideBefore(long first, TermIndex before) {
        bounds = new Bounds(first, bounds.last, before);
    }

    /** Hides the entries up to {@code index}. Only logs a failure to read its term, because Ratis closes a division whose log throws. */
    void hideUpTo(long index) {
        try {
            hideBefore(index + 1, EntryTag.termIndex(readTag(index), index));
        } catch (WalException e) {
            LOG.warn("{}: cannot purge up to {}; the next purge retries: {}", name, index, e.getMessage());
        }
    }

    /** Thrown if the WAL has stored an entry at an LSN that differs from the entry's index. */
    static final class MisplacedException extends IllegalStateException {
        private static final long serialVersionUID = 1L;

        MisplacedException(String message) {
            super(message);
        }
    }

    /**
     * Hands the next entry to the WAL and makes it visible.
     *
     * @param batch any batch, which is overwritten
     * @param staged whether the caller syncs it
     */
    void append(Entry entry, Batch batch, boolean staged) throws WalException {
        Bounds old = bounds;
        long index = entry.index();
        if (index != old.last + 1) {
            throw new IllegalStateException(name + ": entry " + index + " does not follow " + old.last);
        }
        long tag = EntryTag.of(entry.term(), entry.kind());
        batch.clear();
        batch.add(tag, entry.bytes());
        long lsn = staged ? wal.stage(batch) : wal.enqueue(batch);
        if (lsn != index) {
            throw new MisplacedException(name + ": entry " + index + " was given LSN " + lsn);
        }
        tags.put(index, tag);
        recent.put(entry);
        bounds = new Bounds(old.first, index, old.before);
    }

    /** Frees the memory of the cache, after the last append. */
    void close() {
        recent.reset(bounds.last + 1);
    }

    /** Loads an entry's tag from the WAL into the cache. Call this for each entry in order, up to the last one, before any append. */
    long cacheTag(long index) throws WalException {
        long tag = damage.isRepairable() ? readableTag(index) : requireEntry(wal.tag(index), index);
        tags.put(index, tag);
        return tag;
    }

    /** Sets the term of the last entry, for which {@link #cacheTag} has found none. */
    void setTermOfLast(long term) {
        tags.truncate(bounds.last);
        tags.put(bounds.last, EntryTag.of(term, LogEntryProto.LogEntryBodyCase.LOGENTRYBODY_NOT_SET));
    }

    /** Caches the tag of the entry that a truncation has made the last one, so that later damage cannot hide where the log ends. */
    void cacheLastTag() {
        Bounds now = bounds;
        try {
            if (!now.isEmpty() && tags.get(now.last) == RecentTags.UNKNOWN) {
                long tag = readTag(now.last);
                tags.truncate(now.last);
                tags.put(now.last, tag);
            }
        } catch (WalException e) {
            LOG.debug("{}: the last entry, {}, waits for its repair", name, now.last, e);
        }
    }

    /** Sets the index from which {@link #cacheTag} will be called. */
    void cacheTagsFrom(long index) {
        tags.reset(index);
    }

    // ---- reading

    Bounds bounds() {
        return bounds;
    }

    long last() {
        return bounds.last;
    }

    /** Returns the entry if it is in memory. The caller must release it. */
    @Nullable
    Entry cached(long index) {
        return recent.get(index);
    }

    private @Nullable Entry cachedForReader(long index) {
        Entry entry = recent.get(index);
        if (entry == null) {
            bypass.missed();
        }
        return entry;
    }

    /** See {@link WalRaftLog#copyIfBypassed}. */
    Optional<ByteBuffer> copyIfBypassed(long index, int position, int maxLength) {
        try (Entry entry = cachedForReader(index)) {
            if (entry != null) {
                readerSeenNanos = nanoClock.getAsLong();
            }
            if (entry == null || (!bypass.isActive() && index < wal.durableLsn()) || position > entry.size()) {
                return Optional.empty();
            }
            // Return a copy. With a view, slow readers could hold any amount of pooled memory.
            byte[] copy = new byte[Math.min(maxLength, entry.size() - position)];
            entry.bytes().get(position, copy);
            return Optional.of(ByteBuffer.wrap(copy));
        }
    }

    boolean hasReaders() {
        return nanoClock.getAsLong() - readerSeenNanos < READER_MEMORY_NANOS;
    }

    /** See {@link RecentEntries#applied}. A leader can apply entries that the WAL cannot read yet, and those must stay. */
    void applied(long index) {
        recent.applied(Math.min(index, wal.durableLsn() - 1));
    }

    /** Returns the entry, or null if there is none. A purged entry is found for as long as the WAL has it. */
    @Nullable
    LogEntryProto get(long index) throws IOException {
        try (Entry entry = recent.get(index)) {
            return entry != null ? entry.parse() : ifStored(index, () -> load(index));
        }
    }

    /**
     * Like {@link #get}, but does not parse. The caller must release the entry.
     *
     * @param committed whether it may refer to a mapped file, which a truncation would unmap
     */
    @Nullable
    Entry serialized(long index, boolean committed) throws IOException {
        Entry entry = cachedForReader(index);
        return entry != null
                ? entry
                : ifStored(index, () -> damage.readOrRecord(index, () -> stored(index, committed)));
    }

    private Entry stored(long index, boolean mapped) throws WalException {
        List<Runnable> releases = new ArrayList<>(1);
        RefCount memory = new RefCount(() -> releases.forEach(Runnable::run));
        ByteBuffer bytes =
                mapped ? wal.borrow(index, releases::add) : wal.read(index).payload();
        try {
            if (!bytes.hasRemaining() || ReducedEntry.isIn(bytes)) {
                throw lost(index);
            }
            return Entry.at(bytes, memory);
        } catch (WalException | RuntimeException e) {
            memory.release();
            throw e;
        }
    }

    private interface Lookup<T> {
        T run() throws IOException;
    }

    private <T> @Nullable T ifStored(long index, Lookup<T> lookup) throws IOException {
        if (index < wal.startLsn() || index > bounds.last) {
            return null;
        }
        try {
            return lookup.run();
        } catch (WalTrimmedException | WalRangeException e) {
            LOG.debug("{}: entry {} was removed while it was being looked up", name, index, e);
            return null;
        }
    }

    /** Reads an entry from the WAL, which must have it. */
    LogEntryProto load(long index) throws IOException {
        return EntryBytes.decode(damage.readOrRecord(index, () -> {
            WalRecord record = wal.read(index);
            long _ = requireEntry(record.tag(), index);
            return record.payload();
        }));
    }

    /** Ratis must never see a reduced entry or an accepted loss. Reporting it as damage makes the repair purge the log beyond it. */
    private static long requireEntry(long tag, long index) throws WalCorruptException {
        if (tag == EntryTag.ACCEPTED_LOSS || EntryTag.isReduced(tag)) {
            throw lost(index);
        }
        return tag;
    }

    private static WalCorruptException lost(long index) {
        return new WalCorruptException("entry " + index + " is lost, or was cleaned");
    }

    @Nullable
    TermIndex termIndex(long index) {
        Bounds now = bounds;
        if (now.before != null && index == now.before.getIndex()) {
            return now.before;
        }
        if (index < now.first || index > now.last) {
            return null;
        }
        long tag = tagUnlessUnreadable(index);
        return tag == RecentTags.UNKNOWN ? null : EntryTag.termIndex(tag, index);
    }

    /** Returns the headers of the visible entries in {@code [start, end)}, without the {@linkplain #isUnreadable unreadable} ones. */
    LogEntryHeader[] headers(long start, long end) {
        while (true) {
            LogEntryHeader[] headers = headers(bounds, start, end);
            if (headers != null) {
                return headers;
            }
        }
    }

    /** Returns null if an entry was removed meanwhile. The bounds have changed then, so the caller can retry with them. */
    private LogEntryHeader @Nullable [] headers(Bounds now, long start, long end) {
        long from = Math.max(start, now.first);
        long to = Math.min(end, now.last + 1);
        if (from >= to) {
            return LogEntryHeader.EMPTY_ARRAY;
        }
        LogEntryHeader[] headers = new LogEntryHeader[Math.toIntExact(to - from)];
        int count = 0;
        for (long index = from; index < to; index++) {
            long tag = tagUnlessUnreadable(index);
            if (tag != RecentTags.UNKNOWN) {
                headers[count++] = EntryTag.header(tag, index);
            } else if (!isUnreadable(index)) {
                return null;
            }
        }
        return count == headers.length ? headers : Arrays.copyOf(headers, count);
    }

    @Nullable
    TermIndex lastTermIndex() {
        while (true) {
            Bounds now = bounds;
            if (now.isEmpty()) {
                return null;
            }
            long tag = tag(now.last);
            if (tag != RecentTags.UNKNOWN) {
                return EntryTag.termIndex(tag, now.last);
            }
            // The entry was truncated meanwhile, so the bounds have changed.
        }
    }

    /** Whether the log has another entry, or none, at that index. Entries before the first visible one always match. */
    boolean contradicts(TermIndex entry) {
        Bounds now = bounds; // those before the first are committed
        return entry.getIndex() > now.last
                || (entry.getIndex() >= now.first
                        && (isUnreadable(entry.getIndex()) || EntryTag.term(tag(entry.getIndex())) != entry.getTerm()));
    }

    /** Returns the entry's tag, or {@link RecentTags#UNKNOWN} if the entry was trimmed or truncated meanwhile. */
    long tag(long index) {
        try {
            return readTag(index);
        } catch (WalException e) {
            throw new IllegalStateException(name + ": cannot read the tag of entry " + index, e);
        }
    }

    /** Like {@link #tag}, but the tag is also unknown if the entry is {@linkplain #isUnreadable unreadable}, or turns out to be. */
    private long tagUnlessUnreadable(long index) {
        try {
            return isUnreadable(index) ? RecentTags.UNKNOWN : tag(index);
        } catch (IllegalStateException e) {
            if (isUnreadable(index)) {
                return RecentTags.UNKNOWN;
            }
            throw e;
        }
    }

    /** Like {@link #tag}, for callers that can handle a failed read. */
    long readTag(long index) throws WalException {
        long tag = tags.get(index);
        if (tag != RecentTags.UNKNOWN) {
            return tag;
        }
        try {
            return damage.readOrRecord(index, () -> requireEntry(wal.tag(index), index));
        } catch (WalTrimmedException | WalRangeException e) {
            LOG.debug("{}: entry {} was removed while its term was being looked up", name, index, e);
            return RecentTags.UNKNOWN;
        }
    }

    /** Returns the tag, or {@link RecentTags#UNKNOWN} if the entry is damaged. */
    long readableTag(long index) throws WalException {
        try {
            return readTag(index);
        } catch (WalCorruptException e) {
            return RecentTags.UNKNOWN;
        }
    }

    /** Whether the term of an entry is unknown until the entry is repaired. */
    boolean isUnreadable(long index) {
        return damage.places() > 0
                && damage.isRepairable()
                && damage.entries().skip(index) > index
                && tags.get(index) == RecentTags.UNKNOWN;
    }

    /** Returns the first index from {@code index} on that is not {@linkplain #isUnreadable unreadable}. Also finds new damage. */
    long skipUnreadable(long index) {
        long at = index;
        while (at >= bounds.first && (isUnreadable(at) || (at <= bounds.last && turnsOutUnreadable(at)))) {
            at = damage.entries().skip(at);
        }
        return at;
    }

    private boolean turnsOutUnreadable(long index) {
        try {
            long _ = readTag(index);
            return false;
        } catch (WalException e) {
            return isUnreadable(index);
        }
    }

    /** Reads the tag of any record of the WAL, and reports no damage. */
    long peekTag(long index) throws WalException {
        long tag = tags.get(index);
        return tag == RecentTags.UNKNOWN ? wal.tag(index) : tag;
    }
}
