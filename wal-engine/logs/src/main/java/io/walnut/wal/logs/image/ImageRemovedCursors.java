package io.walnut.wal.logs.image;

import static io.walnut.wal.logs.Varint.putVarint;

import io.walnut.wal.logs.CursorSummary;
import io.walnut.wal.logs.ImageInput;
import io.walnut.wal.logs.LogAncestry;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.RemovedCursors;
import io.walnut.wal.logs.Reread;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The {@link RemovedCursors} in an {@link Image}. */
final class ImageRemovedCursors {
    private ImageRemovedCursors() {}

    static void write(DataOutputStream out, RemovedCursors removed) throws IOException {
        putVarint(out, removed.sinceMs());
        putVarint(out, removed.evicted().removedMs());
        putVarint(out, removed.evicted().copyCreatedMs());
        putVarint(out, removed.evicted().copyEnd());
        putVarint(out, removed.entries().size());
        for (RemovedCursors.Entry entry : removed.entries()) {
            out.writeLong(entry.nameHash());
            putVarint(out, entry.removedMs());
            write(out, entry.cursor());
        }
    }

    private static void write(DataOutputStream out, CursorSummary cursor) throws IOException {
        putVarint(out, cursor.log().logId());
        putVarint(out, cursor.createdMs());
        putVarint(out, cursor.log().sharedEnds().size());
        for (Map.Entry<Long, Long> source : new TreeMap<>(cursor.log().sharedEnds()).entrySet()) {
            putVarint(out, source.getKey());
            putVarint(out, source.getValue());
        }
        out.writeLong(cursor.logNameHash());
        putVarint(out, cursor.partition() + 1L);
        putVarint(out, cursor.endOffset());
        putVarint(out, cursor.returnedEnd());
        putVarint(out, cursor.returnedMs());
        putVarint(out, cursor.reached());
        putVarint(out, cursor.used() ? 1 : 0);
        putVarint(out, cursor.rereads().size());
        for (Reread reread : cursor.rereads()) {
            TaggedFields.writeReread(out, reread);
        }
    }

    static RemovedCursors read(ImageInput in) throws IOException, MalformedException {
        long sinceMs = in.varint();
        var evicted = new RemovedCursors.Evicted(in.varint(), in.varint(), in.varint());
        List<RemovedCursors.Entry> entries = new ArrayList<>();
        for (long left = in.varint(); left != 0; left--) {
            entries.add(new RemovedCursors.Entry(in.i64(), in.varint(), readCursor(in)));
        }
        return new RemovedCursors(sinceMs, evicted, entries);
    }

    private static CursorSummary readCursor(ImageInput in) throws IOException, MalformedException {
        long logId = in.varint();
        long createdMs = in.varint();
        Map<Long, Long> sharedEnds = new HashMap<>();
        for (long left = in.varint(); left != 0; left--) {
            sharedEnds.put(in.varint(), in.varint());
        }
        long logNameHash = in.i64();
        int partition = (int) (in.varint() - 1);
        long endOffset = in.varint();
        long returnedEnd = in.varint();
        long returnedMs = in.varint();
        long reached = in.varint();
        boolean used = in.varint() != 0;
        List<Reread> rereads = new ArrayList<>();
        for (long left = in.varint(); left != 0; left--) {
            rereads.add(TaggedFields.readReread(in));
        }
        var log = new LogAncestry(logId, createdMs, sharedEnds);
        return new CursorSummary(
                log, logNameHash, createdMs, partition, endOffset, returnedEnd, returnedMs, reached, used, rereads);
    }
}
