package io.walnut.wal.logs.image;

import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.index.IndexFiles;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** The layers of a state's images, and the images that are being written. Both must learn of each change to a log. Thread-safe. */
public final class Images implements LogsById.Observer {
    public final ImageLayers layers = new ImageLayers();
    final List<ImageCapture> captures = new CopyOnWriteArrayList<>();

    /** Begins an image, which releases the pinned {@code files} when it is closed. Must not run at the same time as a command. */
    public ImageCapture capture(
            LogsById byId, Image.Header header, IndexFiles files, long neededLsn, Image.Tables tables) {
        ImageLayers.Plan plan =
                header.version() >= StateVersion.INDEX_FILES ? layers.plan(byId.size()) : ImageLayers.Plan.ALL_LOGS;
        var capture = new ImageCapture(this, byId, header, files, plan, neededLsn, tables);
        captures.add(capture);
        return capture;
    }

    public boolean isCapturing() {
        return !captures.isEmpty();
    }

    public boolean usesLayer(String name) {
        return layers.uses(name)
                || captures.stream().anyMatch(capture -> capture.files().contains(name));
    }

    @Override
    public void preserve(LogState log) {
        if (isCapturing()) {
            captures.forEach(capture -> capture.preserve(log));
        }
    }

    @Override
    public void changed(long logId) {
        layers.changed(logId);
    }

    @Override
    public void allChanged() {
        layers.clear();
    }
}
