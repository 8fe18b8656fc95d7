package io.walnut.cli.log;

import io.walnut.cli.output.Output;
import io.walnut.client.LogDetails;
import io.walnut.client.LogInfo;
import io.walnut.client.LogSettings;
import io.walnut.client.TopicDetails;
import io.walnut.client.TopicInfo;
import io.walnut.client.WebHookSettings;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Turns a log into the fields that are printed. */
public final class LogRows {
    static final List<String> COLUMNS =
            List.of("name", "id", "start_offset", "end_offset", "sealed", "created", "last_append");

    static final List<String> TOPIC_COLUMNS =
            List.of("name", "partitions", "record_count", "sealed", "created", "last_append");

    private static final Set<String> RENAMED = Set.of("compaction_lag_ms", "quota_bytes", "quota_appends");

    private LogRows() {}

    /**
     * Returns the row of a log. In JSON, the fields shared with the HTTP API come first, followed by the settings under their earlier
     * names. A table shows each setting only once.
     */
    static Map<String, @Nullable Object> row(LogDetails details, Output output) {
        Map<String, @Nullable Object> row = row(details.log());
        LogInfo log = details.log();
        row.put("record_count", log.endOffset() - log.startOffset() - details.compactedRecords());
        Map<String, Long> lag = new TreeMap<>();
        details.cursorInfos().forEach(cursor -> lag.put(cursor.name(), cursor.lag()));
        putSettings(row, details.settings(), details.webHook(), lag, output);
        earlierFields(details).forEach((name, value) -> {
            if (output != Output.TABLE || !RENAMED.contains(name)) {
                row.putIfAbsent(name, value);
            }
        });
        return row;
    }

    static Map<String, @Nullable Object> row(TopicDetails details, Output output) {
        Map<String, @Nullable Object> row = row(details.topic());
        row.put("bytes", details.bytes());
        putSettings(row, details.settings(), details.webHook(), details.lag(), output);
        row.put("differing_settings", details.differingSettings());
        row.put("declared", details.declared());
        row.put("writer_epoch", details.writerEpoch());
        if (output != Output.TABLE) {
            row.put("logs", details.logs().stream().map(LogRows::row).toList());
        }
        return row;
    }

    private static void putSettings(
            Map<String, @Nullable Object> row,
            LogSettings given,
            WebHookSettings webHook,
            Map<String, Long> lag,
            Output output) {
        Map<String, Object> settings = new LinkedHashMap<>(given.toMap());
        settings.put("webhook_headers", String.join(",", webHook.headers()));
        settings.put("webhook_key", String.join(",", webHook.key()));
        settings.put("webhook_idempotency_key", String.join(",", webHook.idempotencyKey()));
        settings.put("webhook_challenge", String.join(",", webHook.challenge()));
        settings.put("webhook_response", webHook.response());
        if (output == Output.TABLE) {
            row.putAll(settings);
            row.put(
                    "groups",
                    lag.entrySet().stream()
                            .map(group -> group.getKey() + " (lag " + group.getValue() + ")")
                            .collect(Collectors.joining(", ")));
        } else {
            row.put("settings", settings);
            row.put(
                    "groups",
                    lag.entrySet().stream()
                            .map(group ->
                                    new TreeMap<>(Map.of("name", group.getKey(), "lag", group.getValue())).reversed())
                            .toList());
        }
    }

    public static Map<String, @Nullable Object> row(TopicInfo topic) {
        Map<String, @Nullable Object> row = new LinkedHashMap<>();
        row.put("name", topic.name());
        row.put("id", topic.id());
        row.put("partitions", topic.partitions());
        row.put("record_count", topic.recordCount());
        row.put("sealed", topic.sealed());
        row.put("created", topic.created().toString());
        row.put("last_append", topic.lastAppend().map(Object::toString).orElse(null));
        return row;
    }

    private static Map<String, @Nullable Object> earlierFields(LogDetails details) {
        Map<String, @Nullable Object> row = new LinkedHashMap<>();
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
        row.put("index_keys", details.settings().indexKeys());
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
