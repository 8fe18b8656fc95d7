package io.walnut.node.grpc;

import com.google.protobuf.Descriptors.EnumValueDescriptor;
import io.walnut.node.service.LogDescription;
import io.walnut.protocol.v1.Cursor;
import io.walnut.protocol.v1.LogDetails;
import io.walnut.protocol.v1.LogInfo;
import io.walnut.protocol.v1.LogSettings;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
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

    static LogDetails details(LogDescription log, long nowMs) {
        var settings = log.details().settings();
        LogPolicy policy = log.policy();
        LogDetails.Builder answer = LogDetails.newBuilder()
                .setSettings(LogSettings.newBuilder()
                        .setMaxAgeMs(settings.maxAgeMs())
                        .setMaxRecords(settings.maxRecords())
                        .setMaxBytes(settings.maxBytes())
                        .setIdleSealMs(settings.idleSealMs())
                        .setCompactByKey(policy.compactByKey())
                        .setKeepDeletesMs(policy.keepDeletesMs())
                        .setCompressionValue((int) policy.codec())
                        .setMaxRecordBytes(policy.maxRecordBytes())
                        .setMaxBytesPerSecond(policy.maxBytesPerSecond())
                        .setMaxAppendsPerSecond(policy.maxAppendsPerSecond()))
                .setBytes(log.details().bytes())
                .setWriterEpoch(log.details().writerEpoch())
                .setCompactedRecords(log.compactedRecords())
                .setArchivedEndOffset(log.archived().endOffset())
                .setArchivedBytes(log.archived().bytes());
        if (policy.minCompactionLagMs() != 0) { // for older clients, an unknown field makes equal settings differ
            answer.getSettingsBuilder().setMinCompactionLagMs(policy.minCompactionLagMs());
        }
        if (policy.idempotencyWindowMs() != 0) {
            answer.getSettingsBuilder().setIdempotencyWindowMs(policy.idempotencyWindowMs());
        }
        if (policy.archives()) {
            answer.getSettingsBuilder().setKeepLocalMs(policy.keepLocalMs()).setKeepLocalBytes(policy.keepLocalBytes());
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
                    .setMovedMs(state.movedMs());
            if (state.isLeased(nowMs)) {
                cursor.setLeaseOwner(state.owner()).setLeaseExpiresMs(state.leaseExpiresMs());
            }
        }
        return answer.build();
    }
}
