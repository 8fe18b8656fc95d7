package io.walnut.node.rest;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.service.LogDescription;
import io.walnut.wal.logs.LogPolicy.Setting;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/** The settings of a log as a JSON object. A field has the name of its {@link Setting} in lower case. */
final class SettingsJson {
    static final List<String> FIELDS =
            Stream.of(Setting.values()).map(SettingsJson::field).toList();

    /** By their numbers. */
    private static final List<String> CODECS = List.of("none", "lz4", "zstd");

    private SettingsJson() {}

    static String field(Setting setting) {
        return setting.name().toLowerCase(Locale.ROOT);
    }

    static Map<Setting, Long> parse(String text) throws ProblemException {
        Map<Setting, Long> settings = new EnumMap<>(Setting.class);
        if (!text.isBlank()) {
            JsonText.parse(
                    text,
                    parser -> JsonText.eachField(parser, FIELDS, name -> {
                        Setting setting = Setting.valueOf(name.toUpperCase(Locale.ROOT));
                        settings.put(
                                setting,
                                switch (setting) {
                                    case COMPACT_BY_KEY -> JsonText.bool(parser, name) ? 1L : 0L;
                                    case COMPRESSION -> codec(parser.getText());
                                    default -> RestRequest.parseNumber(name, parser.getText(), 0, Long.MAX_VALUE);
                                });
                    }));
        }
        return settings;
    }

    private static long codec(String name) throws ProblemException {
        if (!CODECS.contains(name)) {
            throw RestRequest.unknown("compression", name, CODECS);
        }
        return CODECS.indexOf(name);
    }

    static void put(LogDescription log, ObjectNode json) {
        for (Setting setting : Setting.values()) {
            long value = valueOf(setting, log);
            switch (setting) {
                case COMPACT_BY_KEY -> json.put(field(setting), value != 0);
                case COMPRESSION -> json.put(field(setting), CODECS.get((int) value));
                default -> json.put(field(setting), value);
            }
        }
    }

    static long valueOf(Setting setting, LogDescription log) {
        return switch (setting) {
            case MAX_AGE_MS -> log.details().settings().maxAgeMs();
            case MAX_RECORDS -> log.details().settings().maxRecords();
            case MAX_BYTES -> log.details().settings().maxBytes();
            case IDLE_SEAL_MS -> log.details().settings().idleSealMs();
            case COMPACT_BY_KEY -> log.policy().compactByKey() ? 1 : 0;
            case KEEP_DELETES_MS -> log.policy().keepDeletesMs();
            case COMPRESSION -> log.policy().codec();
            case MAX_RECORD_BYTES -> log.policy().maxRecordBytes();
            case MAX_BYTES_PER_SECOND -> log.policy().maxBytesPerSecond();
            case MAX_APPENDS_PER_SECOND -> log.policy().maxAppendsPerSecond();
            case MIN_COMPACTION_LAG_MS -> log.policy().minCompactionLagMs();
            case KEEP_LOCAL_MS -> log.policy().keepLocalMs();
            case KEEP_LOCAL_BYTES -> log.policy().keepLocalBytes();
            case IDEMPOTENCY_WINDOW_MS -> log.policy().idempotencyWindowMs();
        };
    }
}
