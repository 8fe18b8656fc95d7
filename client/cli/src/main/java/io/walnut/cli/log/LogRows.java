package io.walnut.cli.log;

import io.walnut.client.LogDetails;
import io.walnut.client.LogInfo;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Turns a log into the fields that are printed. */
public final class LogRows {
    static final List<String> COLUMNS =
            List.of("name", "id", "start_offset", "end_offset", "sealed", "created", "last_append");

    private LogRows() {}

    static Map<String, @Nullable Object> row(LogDetails details) {
        Map<String, @Nullable Object> row = row(details.log());
        if (details.stableOffset() < details.log().endOffset()) {
            row.put("stable_offset", details.stableOffset());
        }
        row.put("bytes", details.bytes());
        row.put("max_age_ms", orNull(details.settings().maxAgeMs()));
        row.put("max_records", orNull(details.settings().maxRecords()));
        row.put("max_bytes", orNull(details.settings().maxBytes()));
        if (details.archivedEndOffset() > 0
                || details.settings().keepLocalMs() > 0
                || details.settings().keepLocalBytes() > 0) {
            row.put("keep_local_ms", orNull(details.settings().keepLocalMs()));
            row.put("keep_local_bytes", orNull(details.settings().keepLocalBytes()));
            row.put("archived_end_offset", details.archivedEndOffset());
            row.put("archived_bytes", details.archivedBytes());
        }
        row.put("idle_seal_ms", orNull(details.settings().idleSealMs()));
        row.put("compact_by_key", details.settings().compactByKey());
        row.put("keep_deletes_ms", orNull(details.settings().keepDeletesMs()));
        row.put("compaction_lag_ms", orNull(details.settings().minCompactionLagMs()));
        row.put("idempotency_window_ms", orNull(details.settings().idempotencyWindowMs()));
        row.put("compacted_records", details.compactedRecords());
        row.put("compression", details.settings().compression().name().toLowerCase(Locale.ROOT));
        row.put("max_record_bytes", orNull(details.settings().maxRecordBytes()));
        row.put("quota_bytes", orNull(details.settings().maxBytesPerSecond()));
        row.put("quota_appends", orNull(details.settings().maxAppendsPerSecond()));
        row.put("writer_epoch", orNull(details.writerEpoch()));
        row.put("cursors", details.cursors());
        return row;
    }

    private static @Nullable Long orNull(long value) {
        return value == 0 ? null : value;
    }

    public static Map<String, @Nullable Object> row(LogInfo log) {
        Map<String, @Nullable Object> row = new LinkedHashMap<>();
        row.put("name", log.name());
        row.put("id", log.id());
        row.put("start_offset", log.startOffset());
        row.put("end_offset", log.endOffset());
        row.put("sealed", log.sealed());
        row.put("created", log.created().toString());
        row.put("last_append", log.lastAppend().map(Object::toString).orElse(null));
        return row;
    }
}
