package io.walnut.node.raft.repair;

import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.log.EntryBytes;
import io.walnut.node.raft.log.EntryTag;
import io.walnut.wal.LsnRange;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalGapException;
import io.walnut.wal.WalRangeException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.WalTrimmedException;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;

/**
 * What a member has of the entries that another one asks for. Big endian:
 *
 * <pre>
 *  request  from u64 | to u64 | id of the history, if known
 *  offer    end u64 | committed u64 | snapshot u64 | count u32, each: term u64, index u64
 *           | count u32, each: index u64, tag u64, CRC32C u32, length u32, payload
 * </pre>
 *
 * @param end the member has looked at the entries before this one
 * @param samples entries of its log, from the last one that was asked for
 */
record Offer(long end, long committed, long snapshot, List<TermIndex> samples, Map<Long, WalRecord> entries) {
    /** The name of the request, with its version. */
    static final String NAME = "entries-1";

    private static final int MOST_BYTES = 2 << 20;
    private static final int MOST_ENTRIES = 4096;

    static ByteString request(long from, long to, String history) {
        return ByteString.copyFrom(ByteBuffer.allocate(2 * Long.BYTES)
                        .putLong(from)
                        .putLong(to)
                        .flip())
                .concat(ByteString.copyFromUtf8(history));
    }

    /** Answers a request. Fails if the disk does, because an entry that is left out counts as one that this member does not have. */
    static Offer of(MemberStore store, ByteString request) throws IOException {
        ByteBuffer range = request.asReadOnlyByteBuffer();
        long from = range.getLong();
        long to = range.getLong();
        String history = StandardCharsets.UTF_8.decode(range).toString();
        String own = store.history().get();
        if (!history.isEmpty() && !own.isEmpty() && !history.equals(own)) {
            throw new IOException("this node holds another history, in which equal indexes and terms prove nothing");
        }
        long shrinks = store.entries().shrinks();
        long committed = store.log().getLastCommittedIndex();
        Map<Long, WalRecord> entries = new HashMap<>();
        long end = from;
        for (long bytes = 0; end < to && end - from < MOST_ENTRIES && bytes < MOST_BYTES; end++) {
            try {
                WalRecord entry = store.wal().read(end);
                entries.put(end, entry);
                bytes += entry.payload().remaining();
            } catch (WalCorruptException e) {
                store.damage().found(new LsnRange(end, end + 1), String.valueOf(e.getMessage()));
            } catch (WalGapException | WalTrimmedException | WalRangeException e) {
                // This member does not have it.
            }
        }
        List<TermIndex> samples =
                entries.isEmpty() ? List.of() : store.entries().samplesFrom(to - 1);
        if (shrinks % 2 != 0 || shrinks != store.entries().shrinks()) {
            throw new IOException("the log was truncated meanwhile; ask again");
        }
        return new Offer(end, committed, store.snapshotIndex(), samples, entries);
    }

    /**
     * Whether an offered entry is certainly the one that the asking member had. That is so if both have committed its index. It is also
     * so if both logs have an entry of the same term at or after the index: up to there, both are copies of that leader's log.
     */
    boolean proves(WalRecord entry, long ownCommitted, List<TermIndex> ownSamples) {
        long index = entry.lsn();
        return index <= Math.min(committed, ownCommitted)
                || ownSamples.stream()
                        .filter(own -> own.getIndex() >= index)
                        .anyMatch(own -> own.getTerm() == EntryTag.term(entry.tag())
                                || samples.stream()
                                        .anyMatch(other ->
                                                other.getIndex() >= index && other.getTerm() == own.getTerm()));
    }

    ByteString encode() throws IOException {
        ByteString.Output bytes = ByteString.newOutput();
        DataOutputStream out = new DataOutputStream(bytes);
        out.writeLong(end);
        out.writeLong(committed);
        out.writeLong(snapshot);
        out.writeInt(samples.size());
        for (TermIndex sample : samples) {
            out.writeLong(sample.getTerm());
            out.writeLong(sample.getIndex());
        }
        out.writeInt(entries.size());
        for (WalRecord entry : entries.values()) {
            out.writeLong(entry.lsn());
            out.writeLong(entry.tag());
            out.writeInt(crc(entry.payload()));
            out.writeInt(entry.payload().remaining());
            UnsafeByteOperations.unsafeWrap(entry.payload()).writeTo(out);
        }
        return bytes.toByteString();
    }

    /** Verifies the checksum of each entry, and that its bytes have the index and term under which it is offered. */
    static Offer decode(ByteString bytes) throws IOException {
        ByteBuffer in = bytes.asReadOnlyByteBuffer();
        Offer offer = new Offer(in.getLong(), in.getLong(), in.getLong(), new ArrayList<>(), new HashMap<>());
        for (int left = in.getInt(); left > 0; left--) {
            offer.samples.add(TermIndex.valueOf(in.getLong(), in.getLong()));
        }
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
            LogEntryProto entry = EntryBytes.decode(payload);
            if (EntryTag.of(entry) != tag || (tag != EntryTag.ACCEPTED_LOSS && entry.getIndex() != index)) {
                throw new IOException("found entry " + TermIndex.valueOf(entry) + ", expected entry " + index
                        + " of term " + EntryTag.term(tag));
            }
            offer.entries.put(index, new WalRecord(index, tag, payload));
        }
        return offer;
    }

    private static int crc(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes.duplicate());
        return (int) crc.getValue();
    }
}
