package io.walnut.node.grpc;

import com.google.protobuf.Descriptors.EnumValueDescriptor;
import io.walnut.node.service.log.LogDescription;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.WebHook;
import io.walnut.protocol.v1.Cursor;
import io.walnut.protocol.v1.LogDetails;
import io.walnut.protocol.v1.LogInfo;
import io.walnut.protocol.v1.LogSettings;
import io.walnut.protocol.v1.OffsetChoice;
import io.walnut.protocol.v1.WebHookRules;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.state.CursorState;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;

/** Converts logs and their settings from and to messages of the protocol. */
final class LogMessages {
    private LogMessages() {}

    static LogInfo protocol(io.walnut.wal.logs.LogInfo log) {
        return LogInfo.newBuilder()
                .setName(log.name())
                .setLogId(log.id())
                .setStartOffset(log.startOffset())
                .setEndOffset(log.endOffset())
                .setSealed(log.sealed())
                .setCreatedMs(log.createdMs())
                .setLastAppendMs(log.lastAppendMs())
                .build();
    }

    /** Returns the settings that a request sets. */
    static Map<Setting, Long> settings(LogSettings request) {
        Map<Setting, Long> settings = new EnumMap<>(Setting.class);
        for (var field : request.getAllFields().entrySet()) {
            long value = switch (field.getValue()) {
                case Boolean flag -> flag ? 1 : 0;
                case EnumValueDescriptor compression -> compression.getNumber(); // that of the codec
                default -> (Long) field.getValue();
            };
            settings.put(Setting.valueOf(field.getKey().getName().toUpperCase(Locale.ROOT)), value);
        }
        return settings;
    }

    /** Leaves out the newer settings if they are 0, because for older clients an unknown field makes equal settings differ. */
    static LogSettings protocol(Map<Setting, Long> values) {
        LogSettings.Builder settings = LogSettings.newBuilder();
        boolean archives = values.getOrDefault(Setting.KEEP_LOCAL_MS, 0L) != 0
                || values.getOrDefault(Setting.KEEP_LOCAL_BYTES, 0L) != 0;
        values.forEach((setting, value) -> {
            var field = LogSettings.getDescriptor().findFieldByName(setting.key());
            boolean withKeepLocal =
                    archives && (setting == Setting.KEEP_LOCAL_MS || setting == Setting.KEEP_LOCAL_BYTES);
            if (value != 0 || setting.stateVersion() <= StateVersion.SETTINGS || withKeepLocal) {
                settings.setField(
                        field,
                        switch (setting.type) {
                            case NUMBER -> value;
                            case FLAG -> value != 0;
                            case CODEC -> field.getEnumType().findValueByNumberCreatingIfUnknown(value.intValue());
                        });
            }
        });
        return settings.build();
    }

    static WebHookRules protocol(WebHook hook) {
        return WebHookRules.newBuilder()
                .setHeaders(hook.get(WebHook.Field.HEADERS))
                .setKey(hook.get(WebHook.Field.KEY))
                .setIdempotencyKey(hook.get(WebHook.Field.IDEMPOTENCY_KEY))
                .setChallenge(hook.get(WebHook.Field.CHALLENGE))
                .setResponse(hook.get(WebHook.Field.RESPONSE))
                .build();
    }

    /** Returns the settings that a request sets. */
    static WebHook webHook(WebHookRules request) {
        Map<WebHook.Field, String> values = new EnumMap<>(WebHook.Field.class);
        request.getAllFields()
                .forEach((field, value) ->
                        values.put(WebHook.Field.valueOf(field.getName().toUpperCase(Locale.ROOT)), (String) value));
        return new WebHook(values);
    }

    static OffsetSpec offsetSpec(OffsetChoice request) {
        return switch (request.getChoiceCase()) {
            case LAST -> new OffsetSpec.Last(request.getLast());
            case TIMESTAMP_MS -> new OffsetSpec.Time(request.getTimestampMs());
            case OFFSET -> new OffsetSpec.Exact(request.getOffset());
            case CHOICE_NOT_SET -> OffsetSpec.START;
        };
    }

    static LogDetails details(LogDescription log, long nowMs) {
        LogDetails.Builder answer = LogDetails.newBuilder()
                .setSettings(protocol(log.settings()))
                .setBytes(log.details().bytes())
                .setWriterEpoch(log.details().writerEpoch())
                .setCompactedRecords(log.compactedRecords())
                .setInTopic(log.inTopic())
                .setRestoredEndOffset(log.restored().endOffset())
                .setArchivedEndOffset(log.archived().endOffset())
                .setArchivedBytes(log.archived().bytes());
        log.restored()
                .originals()
                .forEach(original ->
                        answer.addOriginalsBuilder().setName(original.name()).setDeletionId(original.deletionId()));
        if (!log.webHook().equals(WebHook.NONE)) {
            answer.setWebHook(protocol(log.webHook()));
        }
        if (log.stableOffset() < log.details().info().endOffset()) {
            answer.setStableOffset(log.stableOffset());
        }
        for (LogDescription.CursorLag each : log.cursors()) {
            CursorState state = each.state();
            Cursor.Builder cursor = answer.addCursorsBuilder()
                    .setName(each.name())
                    .setOffset(state.offset())
                    .setLag(each.lag())
                    .setToRedeliver(state.redeliveries().offsets())
                    .setMovedMs(state.movedMs());
            if (state.isLeased(nowMs)) {
                cursor.setLeaseOwner(state.owner()).setLeaseExpiresMs(state.leaseExpiresMs());
            }
        }
        return answer.build();
    }
}
