package io.walnut.wal.logs.image;

import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.index.IndexDirectory;
import io.walnut.wal.logs.index.IndexFile;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the logs that have not changed out of an image. They are in immutable files, called layers, which successive images share.
 * The bottom layer has all logs as they were at one moment. Each layer above it, and finally the image itself, has the logs that
 * were created, changed or deleted since the one below.
 *
 * <p>An image takes changed logs until there are too many. The next capture then writes them as a new layer, together with the
 * topmost layers that are at most twice as large. There are therefore few layers, and a log that does not change is rewritten only
 * a logarithmic number of times. A layer is always written from the heap, never from other layers, so one that is lost is simply
 * replaced. Thread-safe. See ADR 37.
 */
public final class ImageLayers {
    /** Each layer has more than twice the entries of those above it, so no state reaches this. */
    static final int MAX = 64;

    /** Oldest first. */
    private volatile List<Layer> layers = List.of();

    /** The logs that have changed since the top layer was captured. Empty without layers, because an image then has all logs. */
    private volatile LogIds changed = new LogIds();

    private final AtomicLong added = new AtomicLong();
    private volatile long lastImageBytes;
    private volatile long imageLogs = Long.MAX_VALUE;
    private volatile long imageBytes = Long.MAX_VALUE;

    /** One layer. It is in the list from its capture on, so that changes are tracked against it while it is written. */
    static final class Layer {
        final long id;
        final String name;

        /** The ids of the entries. Complete once there is a file. Not kept for the bottom layer, which has all logs. */
        final LogIds ids;

        /** Null until the layer has been written. */
        volatile @Nullable IndexFile file;

        volatile boolean lost;

        private Layer(long id, LogIds ids) {
            this.id = id;
            this.name = IndexFile.layerName(id);
            this.ids = ids;
        }

        IndexFile written() {
            return Objects.requireNonNull(file, "the layer has not been written");
        }
    }

    /**
     * What a capture must write.
     *
     * @param kept the layers that it takes over from the previous image
     * @param added the layer that it writes on top of those, in which case the image itself has no logs
     * @param changed the logs to write, unless {@code kept} is empty, in which case all are written. The sets may still grow
     */
    record Plan(List<Layer> kept, @Nullable Layer added, List<LogIds> changed) {
        static final Plan ALL_LOGS = new Plan(List.of(), null, List.of());

        List<Layer> all() {
            List<Layer> all = new ArrayList<>(kept);
            if (added != null) {
                all.add(added);
            }
            return all;
        }
    }

    /** Lets captures write layers. An image may then take about as much as this many batches do. */
    public void enable(long heapBatches) {
        imageLogs = Threshold.IMAGE_LOGS.or(Math.max(4, heapBatches / 32));
        imageBytes = Math.clamp(heapBatches, 1 << 16, 1L << 40) * 16;
    }

    /** Called by the applying thread before a command creates, changes or deletes a log. */
    void changed(long logId) {
        if (!layers.isEmpty()) {
            changed.add(logId);
        }
    }

    /** Makes the next image independent of the present layers. Called by the applying thread. */
    synchronized void clear() {
        layers = List.of();
        changed = new LogIds();
    }

    /** Decides what the next image has. Must not run at the same time as a command. */
    synchronized Plan plan(int logs) {
        if (layers.stream().anyMatch(layer -> layer.file == null || layer.lost)) {
            clear();
        }
        long entries = layers.isEmpty() ? logs : changed.size();
        if (entries < imageLogs && (entries == 0 || lastImageBytes < imageBytes)) {
            return new Plan(layers, null, List.of(changed));
        }
        List<Layer> kept = new ArrayList<>(layers);
        List<LogIds> merged = new ArrayList<>(List.of(changed));
        while (!kept.isEmpty() && kept.getLast().written().entries <= 2 * entries) {
            entries += kept.getLast().written().entries;
            merged.add(kept.removeLast().ids);
        }
        var plan = new Plan(kept, new Layer(ThreadLocalRandom.current().nextLong(), new LogIds()), merged);
        changed = new LogIds();
        layers = plan.all();
        added.incrementAndGet();
        return plan;
    }

    /** Notes the length of an image without its layers. A few logs with many cursors or producers can make it large. */
    void imageWritten(long bytes) {
        lastImageBytes = bytes;
    }

    /** Starts with the layers that an image names, and the ids of its own entries. */
    public synchronized void restore(List<IndexFile> files, LogIds inImage) {
        List<Layer> named = new ArrayList<>();
        for (IndexFile file : files) {
            var layer = new Layer(file.id, new LogIds());
            layer.file = file;
            named.add(layer);
        }
        layers = named;
        changed = inImage;
    }

    /** Reads the layers after {@link #restore}, and passes on each log that neither a higher layer nor the image replaces. */
    public void load(IndexDirectory directory, ImageReader.Taker logs, long nextLogId) throws IOException {
        List<Layer> all = layers;
        var replaced = new LogIds();
        replaced.addAll(changed);
        for (int at = all.size() - 1; at >= 0; at--) {
            Layer layer = all.get(at);
            boolean bottom = at == 0;
            try {
                ImageReader.readLayer(
                        LayerFile.read(directory, layer.written()), layer.written().entries, nextLogId, (id, log) -> {
                            if (!bottom) {
                                layer.ids.add(id);
                            }
                            if (!replaced.contains(id)) {
                                logs.take(id, log);
                            }
                        });
            } catch (MalformedException e) {
                throw new IOException("cannot load the index file " + layer.name + ": " + e.getMessage(), e);
            }
            replaced.addAll(layer.ids);
        }
    }

    /** Returns the files of the present layers, except one that is being written or is lost. */
    public List<IndexFile> files() {
        return layers.stream()
                .filter(layer -> layer.file != null && !layer.lost)
                .map(Layer::written)
                .toList();
    }

    /** Returns how many layers have been added so far, including those that are gone again. */
    public long addedCount() {
        return added.get();
    }

    boolean uses(String name) {
        return layers.stream().anyMatch(layer -> layer.name.equals(name));
    }

    /** Notes that a file cannot be read any more. The next image replaces all layers. */
    public void lose(IndexFile file) {
        layers.stream().filter(layer -> layer.id == file.id).forEach(layer -> layer.lost = true);
    }

    public boolean hasLost() {
        return layers.stream().anyMatch(layer -> layer.lost);
    }
}
