package io.walnut.node.grpc;

import com.google.protobuf.Descriptors.EnumValueDescriptor;
import io.walnut.protocol.v1.Compression;
import io.walnut.protocol.v1.Cursor;
import io.walnut.protocol.v1.LogDetails;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;

/** Converts the settings and details of logs from and to messages of the protocol. */
final class SettingsMessages {
    private SettingsMessages() {}

    /** Returns the settings that a request sets. */
    static Map<Setting, Long> changes(io.walnut.protocol.v1.LogSettings request) throws RequestException {
        if (request.getCompression() == Compression.UNRECOGNIZED) {
            throw RequestException.invalid(
                    "compression " + request.getCompressionValue() + " is unknown; expected NONE, LZ4 or ZSTD");
        }
        Map<Setting, Long> changes = new EnumMap<>(Setting.class);
        for (var field : request.getAllFields().entrySet()) {
            long value = switch (field.getValue()) {
                case Boolean flag -> flag ? 1 : 0;
                case EnumValueDescriptor compression -> compression.getNumber(); // that of the codec
                default -> (Long) field.getValue();
            };
            String name = field.getKey().getName();
            if (value < 0) {
                throw RequestException.invalid(name + " is " + Long.toUnsignedString(value) + "; expected at most "
                        + Long.MAX_VALUE + ", or 0 for no limit");
            }
            changes.put(Setting.valueOf(name.toUpperCase(Locale.ROOT)), value);
        }
        return changes;
    }

    static LogDetails protocol(io.walnut.wal.logs.LogDetails details, NodeLogs logs) {
        LogSettings settings = details.settings();
        LogPolicy policy = logs.policy(details.info().id());
        LogDetails.Builder answer = LogDetails.newBuilder()
                .setSettings(io.walnut.protocol.v1.LogSettings.newBuilder()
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
                .setBytes(details.bytes())
                .setWriterEpoch(details.writerEpoch())
                .setCompactedRecords(logs.compactedRecords(details.info().id()));
        long nowMs = System.currentTimeMillis();
        logs.cursors(details.info().name()).forEach((name, state) -> {
            Cursor.Builder cursor = answer.addCursorsBuilder()
                    .setName(name)
                    .setOffset(state.offset())
                    .setLag(logs.recordsFrom(details.info(), state.offset()))
                    .setMovedMs(state.movedMs());
            if (state.isLeased(nowMs)) {
                cursor.setLeaseOwner(state.owner()).setLeaseExpiresMs(state.leaseExpiresMs());
            }
        });
        return answer.build();
    }
}
