package io.walnut.node.raft.repair;

import com.google.common.collect.ArrayListMultimap;
import com.google.common.collect.ListMultimap;
import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.storage.TermHistory;
import io.walnut.wal.LsnRange;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalGapException;
import io.walnut.wal.WalRangeException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.WalTrimmedException;
import io.walnut.wal.logs.command.ReducedEntry;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.jspecify.annotations.Nullable;

/**
 * A member's response to a request for entries. Big endian:
 *
 * <pre>
 *  request   from u64 | to u64 | id of the history, if known
 *  response  end u64 | committed u64 | snapshot u64 | count u32, each: term u64, index u64
 *            | count u32, each: index u64, tag u64, CRC32C u32, length u32, payload
 *            | terms, like the samples | entries that are set aside, like the others
 * </pre>
 *
 * Older versions neither send nor read the last two lists.
 *
 * @param end the response covers the entries before this one
 * @param samples entries of its log, from the last one that was asked for
 * @param terms committed entries in and around the range, from its {@link TermHistory}
 * @param setAside copies from its {@link SetAsideFiles} of entries that its log lacks, by index
 */
record RepairResponse(
        long end,
        long committed,
        long snapshot,
        List<TermIndex> samples,
        Map<Long, WalRecord> entries,
        List<TermIndex> terms,
        ListMultimap<Long, WalRecord> setAside) {
    /** The name of the request, with its version. */
    static final String NAME = "entries-1";

    private static final int MAX_BYTES = 2 << 20;
    private static final int MAX_ENTRIES = 4096;

    static ByteString request(long from, long to, String history) {
        return ByteString.copyFrom(ByteBuffer.allocate(2 * Long.BYTES)
                        .putLong(from)
                        .putLong(to)
                        .flip())
                .concat(ByteString.copyFromUtf8(history));
    }

    /** Answers a request. Fails if the disk does, because an entry that is left out counts as one that this member does not have. */
    static RepairResponse of(MemberStore store, ByteString request) throws IOException {
        ByteBuffer range = request.asReadOnlyByteBuffer();
        long from = range.getLong();
        long to = range.getLong();
        requireHistory(store, StandardCharsets.UTF_8.decode(range).toString());
        return of(store, from, to);
    }

    /** Refuses a member that is known to hold another history. */
    static void requireHistory(MemberStore store, String history) throws IOException {
        // An empty member has only the id that it would give to a new Raft group.
        // It must answer, or its leader sends no snapshot.
        String own = store.wal().endLsn() == 0 ? "" : store.history().get();
        if (!history.isEmpty() && !own.isEmpty() && !history.equals(own)) {
            throw new IOException("this node holds another history, in which equal indexes and terms prove nothing");
        }
    }

    /** Returns this member's copies of the first entries in {@code [from, to)}. */
    static RepairResponse of(MemberStore store, long from, long to) throws IOException {
        long shrinks = store.log().shrinks();
        long committed = store.log().getLastCommittedIndex();
        Map<Long, WalRecord> entries = new HashMap<>();
        ListMultimap<Long, WalRecord> setAside = ArrayListMultimap.create();
        long limit = from + Math.clamp(to - from, 0, MAX_ENTRIES);
        long end = from;
        try (SetAsideFiles files = new SetAsideFiles(store.directory(), new LsnRange(from, limit))) {
            for (long bytes = 0; end < limit && bytes < MAX_BYTES; end++) {
                WalRecord entry = read(store, end);
                if (entry != null) {
                    entries.put(end, entry);
                    bytes += entry.payload().remaining();
                    continue;
                }
                for (WalRecord copy : files.find(end)) {
                    setAside.put(end, copy);
                    bytes += copy.payload().remaining();
                }
            }
        }
        List<TermIndex> samples = entries.isEmpty() ? List.of() : store.log().samplesFrom(to - 1);
        if (shrinks % 2 != 0 || shrinks != store.log().shrinks()) {
            throw new IOException("the log was truncated meanwhile; ask again");
        }
        return new RepairResponse(
                end, committed, store.snapshotIndex(), samples, entries, store.committedAround(from, end), setAside);
    }

    private static @Nullable WalRecord read(MemberStore store, long index) throws IOException {
        try {
            return store.wal().read(index);
        } catch (WalCorruptException e) {
            store.damage().add(new LsnRange(index, index + 1), String.valueOf(e.getMessage()));
            return null;
        } catch (WalGapException | WalTrimmedException | WalRangeException e) {
            return null;
        }
    }

    /** Returns every entry with this index, whether it is in the log or set aside. */
    Stream<WalRecord> copies(long index) {
        return Stream.concat(Stream.ofNullable(entries.get(index)), setAside.get(index).stream());
    }

    /**
     * Whether one of the {@link #copies} is certainly the entry that the asking member had. That is so if its log has an entry of the
     * copy's term at or after the index: up to there, it is a copy of that leader's log. For an entry that is still in the other
     * member's log, it is also enough that both have committed its index, or that both logs have an entry of one term at or after it.
     *
     * @param own entries that the log of the asking member has or had
     */
    boolean proves(WalRecord entry, long ownCommitted, List<TermIndex> own) {
        long index = entry.lsn();
        if (hasFrom(own, index, EntryTag.term(entry.tag()))) {
            return true;
        }
        return !setAside.containsKey(index)
                && (index <= Math.min(committed, ownCommitted)
                        || samples.stream()
                                .anyMatch(other -> other.getIndex() >= index && hasFrom(own, index, other.getTerm())));
    }

    private static boolean hasFrom(List<TermIndex> entries, long index, long term) {
        return entries.stream().anyMatch(entry -> entry.getIndex() >= index && entry.getTerm() == term);
    }

    /** Whether a log with these entries cannot have had the copy, because terms never decrease along a log. */
    static boolean rulesOut(WalRecord copy, List<TermIndex> own) {
        long term = EntryTag.term(copy.tag());
        return own.stream()
                .anyMatch(entry -> (entry.getIndex() <= copy.lsn() && entry.getTerm() > term)
                        || (entry.getIndex() >= copy.lsn() && entry.getTerm() < term));
    }

    ByteString encode() throws IOException {
        ByteString.Output bytes = ByteString.newOutput();
        DataOutputStream out = new DataOutputStream(bytes);
        out.writeLong(end);
        out.writeLong(committed);
        out.writeLong(snapshot);
        writeTerms(samples, out);
        writeEntries(entries.values(), out);
        writeTerms(terms, out);
        writeEntries(setAside.values(), out);
        return bytes.toByteString();
    }

    private static void writeTerms(List<TermIndex> entries, DataOutputStream out) throws IOException {
        out.writeInt(entries.size());
        for (TermIndex entry : entries) {
            out.writeLong(entry.getTerm());
            out.writeLong(entry.getIndex());
        }
    }

    private static void writeEntries(Collection<WalRecord> entries, DataOutputStream out) throws IOException {
        out.writeInt(entries.size());
        for (WalRecord entry : entries) {
            out.writeLong(entry.lsn());
            out.writeLong(entry.tag());
            out.writeInt(crc(entry.payload()));
            out.writeInt(entry.payload().remaining());
            UnsafeByteOperations.unsafeWrap(entry.payload()).writeTo(out);
        }
    }

    /** Verifies the checksum of each entry, and that its bytes have the index and term that the response states for it. */
    static RepairResponse decode(ByteString bytes) throws IOException {
        ByteBuffer in = bytes.asReadOnlyByteBuffer();
        RepairResponse response = new RepairResponse(
                in.getLong(),
                in.getLong(),
                in.getLong(),
                new ArrayList<>(),
                new HashMap<>(),
                new ArrayList<>(),
                ArrayListMultimap.create());
        readTerms(in, response.samples);
        readEntries(in, response.entries::put);
        if (in.hasRemaining()) {
            readTerms(in, response.terms);
            readEntries(in, response.setAside::put);
        }
        return response;
    }

    private static void readTerms(ByteBuffer in, List<TermIndex> entries) {
        for (int left = in.getInt(); left > 0; left--) {
            entries.add(TermIndex.valueOf(in.getLong(), in.getLong()));
        }
    }

    private static void readEntries(ByteBuffer in, BiConsumer<Long, WalRecord> entries) throws IOException {
        for (int left = in.getInt(); left > 0; left--) {
            long index = in.getLong();
            long tag = in.getLong();
            int crc = in.getInt();
            int length = in.getInt();
            ByteBuffer payload = in.slice(in.position(), length);
            in.position(in.position() + length);
            if (crc != crc(payload)) {
                throw new IOException("the copy of entry " + index + " has a wrong checksum");
            }
            requireEntry(payload, index, tag);
            entries.accept(index, new WalRecord(index, tag, payload));
        }
    }

    private static void requireEntry(ByteBuffer payload, long index, long tag) throws IOException {
        if (EntryTag.isReduced(tag)) {
            long found = ReducedEntry.decode(payload).lsn();
            if (found != index) {
                throw new IOException("found the reduced entry " + found + ", expected entry " + index);
            }
            return;
        }
        LogEntryProto entry = EntryBytes.decode(payload);
        if (EntryTag.of(entry) != tag || (tag != EntryTag.ACCEPTED_LOSS && entry.getIndex() != index)) {
            throw new IOException("found entry " + TermIndex.valueOf(entry) + ", expected entry " + index + " of term "
                    + EntryTag.term(tag));
        }
    }

    private static int crc(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes.duplicate());
        return (int) crc.getValue();
    }
}
