package io.walnut.wal.logs.image;

import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.archive.PackUsage;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;

/** Finds the packs in an image without loading its logs into the heap. */
public final class ImagePacks {
    private ImagePacks() {}

    /** Returns all packs, oldest first, including the unused ones that wait for their deletion. */
    public static List<PackUsage> read(InputStream image) throws IOException, MalformedException {
        List<PackUsage> packs = new ArrayList<>();
        var _ = ImageReader.read(image, _ -> {}, saved -> packs.addAll(saved.packs()), _ -> {}, (_, _) -> {});
        return packs;
    }
}
