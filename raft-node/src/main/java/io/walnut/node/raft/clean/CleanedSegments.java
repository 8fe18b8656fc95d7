package io.walnut.node.raft.clean;

import io.walnut.node.raft.storage.ProgressFile;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.Wal;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.LongStream;

/**
 * Remembers, in the file {@code cleaned}, what the index had in each segment when the cleaner wrote it. Without the file, some segments are
 * written once more. For one thread.
 */
final class CleanedSegments {
    private static final String FILE_NAME = "cleaned";

    /**
     * A marker after the last row of the file. Release 0.4.0 does not write it, and left the error texts of jobs in the segments it
     * cleaned.
     */
    private static final long WITHOUT_TEXT = 1;

    /**
     * What is known about a segment.
     *
     * @param records the number of records in the file, all of which were live; or {@link #UNKNOWN}
     * @param estimatedBytes the {@link LiveCount#bytes} that correspond to the whole file; or {@link #UNKNOWN}
     */
    record Content(long records, long estimatedBytes) {
        static final long UNKNOWN = -1;
    }

    private final Wal wal;
    private final ProgressFile file;
    private final Map<Long, Content> byStamp = new HashMap<>();

    CleanedSegments(Wal wal, Path directory) {
        this.wal = wal;
        this.file = new ProgressFile(directory.resolve(FILE_NAME));
        long[] saved = file.read();
        for (int i = 0; i + 2 < saved.length; i += 3) {
            byStamp.put(saved[i], new Content(saved.length % 3 == 1 ? saved[i + 1] : Content.UNKNOWN, saved[i + 2]));
        }
    }

    /** Returns what is known about the present segments. */
    Function<Part, Content> present() {
        Map<Part, Long> stamps = wal.sealedFiles().stamps();
        return part -> byStamp.getOrDefault(stamps.get(part), new Content(Content.UNKNOWN, Content.UNKNOWN));
    }

    /**
     * Adds the segments that have just been written, and forgets those that have left the log.
     *
     * @param stamps of all segments
     */
    void add(Map<LsnRange, Content> written, Map<Part, Long> stamps) {
        byStamp.keySet().retainAll(Set.copyOf(stamps.values()));
        stamps.forEach((part, stamp) ->
                Optional.ofNullable(written.get(part.lsns())).ifPresent(content -> byStamp.put(stamp, content)));
        LongStream rows = byStamp.entrySet().stream()
                .flatMapToLong(
                        row -> LongStream.of(row.getKey(), row.getValue().records, row.getValue().estimatedBytes));
        file.write(LongStream.concat(rows, LongStream.of(WITHOUT_TEXT)).toArray());
    }
}
