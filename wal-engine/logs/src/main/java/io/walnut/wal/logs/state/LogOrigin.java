package io.walnut.wal.logs.state;

import java.util.List;
import java.util.stream.Stream;

/**
 * Says where the records of a restored log have come from.
 *
 * @param endOffset the records below this offset may have come from the backup
 * @param sources the log in the backup, after the logs of which that was a copy
 */
public record LogOrigin(long endOffset, List<Source> sources) {
    public static final LogOrigin NONE = new LogOrigin(0, List.of());

    /**
     * A log whose records below an offset are those of the restored log.
     *
     * @param logId may be the id of another cluster
     */
    public record Source(long logId, long sharedEnd) {}

    public LogOrigin {
        sources = List.copyOf(sources);
    }

    /** Returns the origin of a copy of the log that has this origin, and this id and end. A source with that id limits what is shared. */
    public LogOrigin ofCopy(long logId, long end) {
        long shared = sources.stream()
                .filter(source -> source.logId == logId)
                .mapToLong(Source::sharedEnd)
                .reduce(end, Math::min);
        return new LogOrigin(
                end,
                Stream.concat(
                                sources.stream()
                                        .filter(source -> source.logId != logId)
                                        .map(source -> new Source(source.logId, Math.min(source.sharedEnd, end))),
                                Stream.of(new Source(logId, shared)))
                        .toList());
    }

    public LogOrigin without(long logId) {
        return new LogOrigin(
                endOffset,
                sources.stream().filter(source -> source.logId != logId).toList());
    }

    public List<Long> logIds() {
        return sources.stream().map(Source::logId).toList();
    }
}
