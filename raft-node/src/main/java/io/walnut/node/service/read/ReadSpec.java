package io.walnut.node.service.read;

import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.MinFreshness;
import io.walnut.wal.logs.command.Command;
import org.jspecify.annotations.Nullable;

/**
 * What a read or a tail asks for.
 *
 * @param logId {@link Command#ANY_LOG} matches every log of the name
 * @param freshness null if the reader demands none
 * @param filter null for all records
 * @param acceptsGaps whether the reader can skip compacted records. If not, they count as trimmed. A filter or another scope than {@code LOG} implies true
 * @param scope whether the log is read as a partition of its topic
 */
public record ReadSpec(
        String log,
        long logId,
        long fromOffset,
        Consistency consistency,
        @Nullable MinFreshness freshness,
        @Nullable ReadFilter filter,
        boolean acceptsGaps,
        Scope scope) {
    /** What becomes of the values that other partitions have {@linkplain SupersededValues superseded}. */
    public enum Scope {
        /** They are records like any other. */
        LOG,
        /** Each page names them, because only the client knows whether it reads all partitions. */
        PARTITION,
        /** They are left out. */
        TOPIC
    }

    public ReadSpec(
            String log,
            long logId,
            long fromOffset,
            Consistency consistency,
            @Nullable MinFreshness freshness,
            @Nullable ReadFilter filter,
            boolean acceptsGaps) {
        this(log, logId, fromOffset, consistency, freshness, filter, acceptsGaps, Scope.LOG);
    }
}
