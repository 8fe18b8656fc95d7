package io.walnut.node.web;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.walnut.node.service.log.WebHook;
import io.walnut.node.service.topic.TopicDescription;
import io.walnut.node.service.topic.TopicSummary;
import io.walnut.wal.logs.LogPolicy.Setting;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/** Writes the fields that both HTTP ports and {@code walnut log describe --output json} have for logs and topics. */
public final class LogFields {
    /** By their numbers. */
    public static final List<String> CODECS = List.of("none", "lz4", "zstd");

    private LogFields() {}

    public static void putSettings(ObjectNode json, Map<Setting, Long> values, WebHook webHook) {
        ObjectNode settings = json.putObject("settings");
        values.forEach((setting, value) -> {
            switch (setting.type) {
                case FLAG -> settings.put(setting.key(), value != 0);
                case CODEC -> settings.put(setting.key(), CODECS.get(value.intValue()));
                case NUMBER -> settings.put(setting.key(), value);
            }
        });
        for (WebHook.Field field : WebHook.Field.values()) {
            settings.put(field.toString(), webHook.get(field));
        }
    }

    /** Writes the times of a log. {@code lastAppendMs} is 0 if there was no append. */
    public static ObjectNode putTimes(ObjectNode json, long createdMs, long lastAppendMs) {
        return json.put("created", Instant.ofEpochMilli(createdMs).toString())
                .put(
                        "last_append",
                        lastAppendMs == 0
                                ? null
                                : Instant.ofEpochMilli(lastAppendMs).toString());
    }

    public static ObjectNode put(ObjectNode json, TopicSummary topic) {
        json.put("name", topic.name())
                .put("id", topic.firstLogId())
                .put("partitions", topic.partitions())
                .put("record_count", topic.records())
                .put("sealed", topic.sealed());
        return putTimes(json, topic.createdMs(), topic.lastAppendMs());
    }

    /** Leaves out the partitions. */
    public static ObjectNode put(ObjectNode json, TopicDescription topic) {
        put(json, topic.summary())
                .put("bytes", topic.bytes())
                .put("declared", topic.declared())
                .put("writer_epoch", topic.writerEpoch());
        putSettings(json, topic.settings().values(), topic.webHook());
        ArrayNode differing = json.putArray("differing_settings");
        topic.settings().differing().forEach(setting -> differing.add(setting.key()));
        putGroups(json, topic.lagByGroup());
        return json;
    }

    public static void putGroups(ObjectNode json, Map<String, Long> lagByGroup) {
        ArrayNode groups = json.putArray("groups");
        lagByGroup.forEach((name, lag) -> groups.addObject().put("name", name).put("lag", lag));
    }
}
