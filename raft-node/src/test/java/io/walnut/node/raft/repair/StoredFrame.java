package io.walnut.node.raft.repair;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.walnut.node.raft.Rot;
import io.walnut.node.raft.repair.EntryHistory.Proposal;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.wal.internal.format.FrameFormat;
import io.walnut.wal.internal.format.InvalidBytesException;
import io.walnut.wal.internal.format.SegmentHeader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.zip.CRC32C;

/** An intact frame, found by searching a file without regard to its header and table. Bytes are held as text in ISO 8859-1. */
record StoredFrame(Path file, int position, String bytes, List<StoredEntry> entries) {
    record StoredEntry(long index, long tag, String payload) {
        boolean is(Proposal entry) {
            return index == entry.index() && EntryTag.term(tag) == entry.id().getTerm();
        }

        /** Whether it is the whole entry, or a reduced one with these records. */
        boolean isCopy(Proposal entry, Collection<String> records) {
            return is(entry)
                    && (EntryTag.isReduced(tag)
                            ? records.stream().allMatch(payload::contains)
                            : payload.equals(entry.bytes()));
        }
    }

    static List<StoredFrame> allIn(Path file) throws IOException {
        ByteBuffer in = ByteBuffer.wrap(Files.readAllBytes(file)).order(ByteOrder.LITTLE_ENDIAN);
        List<StoredFrame> frames = new ArrayList<>();
        for (int at = SegmentHeader.BYTES; at + FrameFormat.HEADER_BYTES < in.limit(); at += FrameFormat.ALIGNMENT) {
            try {
                if (in.getLong(at) != 0 && FrameFormat.plausibleLength(in, at, in.limit() - at) > 0) {
                    int length = FrameFormat.verify(in, at, in.limit() - at, new CRC32C());
                    frames.add(
                            new StoredFrame(file, at, new String(in.array(), at, length, ISO_8859_1), entries(in, at)));
                    at += length - FrameFormat.ALIGNMENT;
                }
            } catch (InvalidBytesException e) {
                // The search goes on after the damage.
            }
        }
        return frames;
    }

    /** A node gives each gap a frame of its own. */
    private static List<StoredEntry> entries(ByteBuffer in, int frame) {
        List<StoredEntry> entries = new ArrayList<>();
        int at = frame + FrameFormat.HEADER_BYTES;
        while (!FrameFormat.isCompacted(in, frame) && entries.size() < FrameFormat.count(in, frame)) {
            String payload = new String(
                    in.array(), in.arrayOffset() + at + FrameFormat.RECORD_HEADER_BYTES, in.getInt(at), ISO_8859_1);
            entries.add(new StoredEntry(
                    FrameFormat.firstLsn(in, frame) + entries.size(), FrameFormat.tag(in, at), payload));
            at += FrameFormat.RECORD_HEADER_BYTES + payload.length();
        }
        return entries;
    }

    boolean isStillThere() throws IOException {
        try (FileChannel channel = FileChannel.open(file)) {
            ByteBuffer found = ByteBuffer.allocate(bytes.length());
            return channel.read(found, position) == found.capacity()
                    && new String(found.array(), ISO_8859_1).equals(bytes);
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    /** Returns the first byte of the first entry. */
    Rot.Spot spot() {
        return new Rot.Spot(file, position + FrameFormat.HEADER_BYTES + FrameFormat.RECORD_HEADER_BYTES);
    }
}
