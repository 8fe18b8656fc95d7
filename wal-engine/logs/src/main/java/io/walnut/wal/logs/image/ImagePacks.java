package io.walnut.wal.logs.image;

import static io.walnut.wal.logs.Varint.putVarint;

import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.ImageInput;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.archive.PagedExtents;
import io.walnut.wal.logs.state.PackTable;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * The encoding of the packs in an {@link Image}:
 *
 * <pre>
 *  packs  barred term v | barred number v | count v | pack ... | from version 5: dropped v | {@link PagedExtents} ...
 *  pack   in version 4: id | bytes i32 | crc32c u32 | live bytes v | since + 1 v
 *         in version 5: distance from the previous number v | id, if that is 0 | bytes i32 | crc32c u32 | dead bytes v | since + 1 v
 *  id     term v | number v | history u16 + UTF-8
 * </pre>
 */
public final class ImagePacks {
    private ImagePacks() {}

    /** Returns all packs of an image, oldest first, including the unused ones that wait for their deletion. Loads no logs into the heap. */
    public static List<PackUsage> read(InputStream image) throws IOException, MalformedException {
        List<PackTable.Saved> found = new ArrayList<>();
        var _ = ImageReader.read(
                image, _ -> {}, found::add, _ -> {}, _ -> {}, _ -> {}, (_, _) -> {}, _ -> {}, (_, _) -> {});
        return found.isEmpty() ? List.of() : found.getFirst().packs();
    }

    /** Returns the marks of backups in an image. Loads no logs into the heap. */
    public static List<BackupMark> backupMarks(InputStream image) throws IOException, MalformedException {
        List<BackupMark> marks = new ArrayList<>();
        var _ = ImageReader.read(
                image, _ -> {}, _ -> {}, _ -> {}, _ -> {}, marks::add, (_, _) -> {}, _ -> {}, (_, _) -> {});
        return marks;
    }

    /** Returns the version of the state in an image. */
    public static int stateVersion(InputStream image) throws IOException, MalformedException {
        return ImageReader.readHeader(image).version();
    }

    static void write(DataOutputStream out, PackTable.Saved table, int version) throws IOException {
        putVarint(out, table.barred().term());
        putVarint(out, table.barred().number());
        putVarint(out, table.packs().size());
        Pack before = null;
        for (PackUsage usage : table.packs()) {
            Pack pack = usage.pack();
            long distance = version > 4
                            && before != null
                            && before.id().term() == pack.id().term()
                            && before.history().equals(pack.history())
                    ? pack.id().number() - before.id().number()
                    : 0;
            if (version > 4) {
                putVarint(out, distance);
            }
            if (distance == 0) {
                putVarint(out, pack.id().term());
                putVarint(out, pack.id().number());
                Image.putText(out, pack.history());
            }
            out.writeInt(pack.bytes());
            out.writeInt(pack.crc32c());
            putVarint(out, version > 4 ? pack.bytes() - usage.liveBytes() : usage.liveBytes());
            putVarint(out, usage.sinceMs() + 1);
            before = pack;
        }
        if (version > 4) {
            putVarint(out, table.dropped().size());
            for (PagedExtents dropped : table.dropped()) {
                out.write(dropped.encode());
            }
        }
    }

    static PackTable.Saved readTable(ImageInput in, int version) throws IOException, MalformedException {
        try {
            var barred = new PackId(in.varint(), in.varint());
            var packs = new PackTable.Builder();
            PackId id = PackId.NONE;
            String history = "";
            for (long left = in.varint(); left != 0; left--) {
                long distance = version > 4 ? in.varint() : 0;
                id = distance == 0
                        ? new PackId(in.varint(), in.varint())
                        : new PackId(id.term(), id.number() + distance);
                history = distance == 0 ? new String(in.text(), StandardCharsets.UTF_8) : history;
                var pack = new Pack(id, history, in.i32(), in.i32());
                packs.add(new PackUsage(pack, version > 4 ? pack.bytes() - in.varint() : in.varint(), in.varint() - 1));
            }
            List<PagedExtents> dropped = new ArrayList<>();
            for (long left = version > 4 ? in.varint() : 0; left != 0; left--) {
                dropped.add(PagedExtents.decode(in.array(Extent.BYTES)));
            }
            return new PackTable.Saved(barred, packs.build(), dropped);
        } catch (IllegalArgumentException e) {
            throw new MalformedException("image: " + e.getMessage());
        }
    }
}
