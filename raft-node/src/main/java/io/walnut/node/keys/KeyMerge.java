package io.walnut.node.keys;

import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Replaces one file of a log, or two adjacent ones, with a file that has only the newest live offset of each key. */
record KeyMerge(List<KeyFile> inputs, LiveRecords live) {
    /** Limits the time and the extra disk space of one merge: 400 MB. */
    private static final long MAX_ENTRIES = 1 << 24;

    /**
     * Returns the merge that is due, or null. Two files are merged unless the older one is over twice as large, so their number is
     * logarithmic. A file is rewritten when most of its records are gone.
     */
    static @Nullable KeyMerge due(List<KeyFile> files, LiveRecords live) {
        long newer = 0;
        for (int i = files.size() - 1; i >= 0; i--) {
            KeyFile file = files.get(i);
            long entries = Math.min(
                    file.entries(),
                    live.count(file.range().fromOffset(), file.range().toOffset()));
            if (i < files.size() - 1 && entries <= 2 * newer && entries + newer <= MAX_ENTRIES) {
                return new KeyMerge(files.subList(i, i + 2), live);
            }
            if (2 * entries < file.entries()) {
                return new KeyMerge(List.of(file), live);
            }
            newer = entries;
        }
        return null;
    }

    KeyFile run() throws IOException {
        KeyFile first = inputs.getFirst();
        try (KeyFile.Reader older = first.open();
                KeyFile.Reader newer = inputs.getLast().open()) {
            KeyFile.Entries all = inputs.size() == 1 ? older : new Merged(older, newer);
            return KeyFile.write(
                    first.directory(), first.range().through(inputs.getLast().range()), () -> {
                        KeyFile.Entry entry = all.next();
                        while (entry != null && !live.contains(entry.offset())) {
                            entry = all.next();
                        }
                        return entry;
                    });
        }
    }

    private static final class Merged implements KeyFile.Entries {
        private final KeyFile.Entries older;
        private final KeyFile.Entries newer;
        private KeyFile.@Nullable Entry nextOlder;
        private KeyFile.@Nullable Entry nextNewer;

        Merged(KeyFile.Entries older, KeyFile.Entries newer) throws IOException {
            this.older = older;
            this.newer = newer;
            nextOlder = older.next();
            nextNewer = newer.next();
        }

        @Override
        public KeyFile.@Nullable Entry next() throws IOException {
            int order = nextOlder == null
                    ? 1
                    : nextNewer == null ? -1 : nextOlder.key().compareTo(nextNewer.key());
            KeyFile.Entry next = order < 0 ? nextOlder : nextNewer;
            if (order <= 0) {
                nextOlder = older.next();
            }
            if (order >= 0) {
                nextNewer = newer.next();
            }
            return next;
        }
    }
}
