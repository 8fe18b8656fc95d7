package io.walnut.chaos.differential;

import static io.walnut.chaos.differential.Step.Kind.METADATA;
import static io.walnut.chaos.differential.Step.Kind.OPERATOR;
import static io.walnut.chaos.differential.Step.Kind.QUERY;

import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.AlterConfigsRequestData;
import org.apache.kafka.common.message.DescribeConfigsRequestData;
import org.apache.kafka.common.message.IncrementalAlterConfigsRequestData;

/** Changes and describes the settings of topics, groups and brokers. */
final class SettingSteps {

    static final List<Step> ALL = List.of(
            new Step("alter a topic", 4, METADATA, SettingSteps::alterTopic),
            new Step("replace the settings of a topic", 1, METADATA, SettingSteps::replace),
            new Step("describe a topic", 5, QUERY, SettingSteps::describeTopic),
            new Step("alter and describe a group", 1, OPERATOR, SettingSteps::alterGroup),
            new Step("alter a default", 2, OPERATOR, SettingSteps::alterDefault));

    private static final List<String> DEFAULTS = List.of("log.retention.ms", "log.cleaner.delete.retention.ms");

    private SettingSteps() {}

    /** @param value null to delete the setting */
    static IncrementalAlterConfigsRequestData alteration(
            ConfigResource.Type type, String name, String key, String value) {
        return alteration(type, name, key, value == null ? OpType.DELETE.id() : OpType.SET.id(), value);
    }

    private static IncrementalAlterConfigsRequestData alteration(
            ConfigResource.Type type, String name, String key, byte operation, String value) {
        var resource = new IncrementalAlterConfigsRequestData.AlterConfigsResource()
                .setResourceType(type.id())
                .setResourceName(name);
        resource.configs()
                .add(new IncrementalAlterConfigsRequestData.AlterableConfig()
                        .setName(key)
                        .setConfigOperation(operation)
                        .setValue(value));
        var request = new IncrementalAlterConfigsRequestData();
        request.resources().add(resource);
        return request;
    }

    static DescribeConfigsRequestData description(ConfigResource.Type type, String name, List<String> keys) {
        return new DescribeConfigsRequestData()
                .setResources(List.of(new DescribeConfigsRequestData.DescribeConfigsResource()
                        .setResourceType(type.id())
                        .setResourceName(name)
                        .setConfigurationKeys(keys)));
    }

    static void tearDown(ClientState client) throws Exception {
        for (String key : DEFAULTS) {
            client.side.require(alteration(ConfigResource.Type.BROKER, "", key, null), 1);
        }
    }

    /** No valid value removes records while a sequence runs, because the systems would do that at different moments. */
    static Map.Entry<String, String> topicSetting(ClientState client) {
        Map.Entry<String, String> valid = client.any(
                Map.entry("retention.ms", client.any("86400000", "-1", " 7200000 ")),
                Map.entry("retention.bytes", client.any("-1", "1000000000")),
                Map.entry("cleanup.policy", client.any("delete", "compact", "compact,delete", "delete, compact", "")),
                Map.entry("max.message.bytes", client.any("200", "5000", "10485760")),
                Map.entry("message.timestamp.type", client.any("CreateTime", "LogAppendTime")),
                Map.entry("message.timestamp.after.max.ms", client.any("60000", "9223372036854775807")),
                Map.entry("compression.type", client.any("producer", "lz4", "zstd", "gzip", "snappy", "uncompressed")),
                Map.entry("segment.bytes", "16777216"),
                Map.entry("min.insync.replicas", "1"),
                Map.entry("min.compaction.lag.ms", "3600000"),
                Map.entry("delete.retention.ms", "3600000"));
        return client.mostly(
                valid,
                Map.entry(valid.getKey(), "nonsense"),
                Map.entry(valid.getKey(), "-2"),
                Map.entry("no.such.setting", "1"));
    }

    private static void alterTopic(ClientState client) throws Exception {
        Map.Entry<String, String> setting = topicSetting(client);
        byte operation = client.mostly(client.any(0, 0, 1), 2, 3, 9).byteValue();
        client.send(alteration(
                        ConfigResource.Type.TOPIC,
                        client.topic(),
                        setting.getKey(),
                        operation,
                        operation == OpType.DELETE.id() ? null : client.mostly(setting.getValue(), (String) null))
                .setValidateOnly(client.oneIn(8)));
    }

    private static void replace(ClientState client) throws Exception {
        Map.Entry<String, String> setting = topicSetting(client);
        var resource = new AlterConfigsRequestData.AlterConfigsResource()
                .setResourceType(client.mostly(ConfigResource.Type.TOPIC, ConfigResource.Type.UNKNOWN)
                        .id())
                .setResourceName(client.topic());
        resource.configs()
                .add(new AlterConfigsRequestData.AlterableConfig()
                        .setName(setting.getKey())
                        .setValue(setting.getValue()));
        var request = new AlterConfigsRequestData().setValidateOnly(client.oneIn(8));
        request.resources().add(resource);
        client.send(request);
    }

    private static void describeTopic(ClientState client) throws Exception {
        describe(
                client,
                description(
                                ConfigResource.Type.TOPIC,
                                client.topic(),
                                client.any(null, null, List.of(), List.of("retention.ms", "no.such.setting")))
                        .setIncludeSynonyms(client.oneIn(3)));
    }

    private static void alterGroup(ClientState client) throws Exception {
        String group = client.prefix + "configured";
        client.send(alteration(
                ConfigResource.Type.GROUP,
                group,
                "consumer.session.timeout.ms",
                client.any("50000", "1", "600000", null)));
        client.side.settle();
        describe(client, description(ConfigResource.Type.GROUP, group, List.of("consumer.session.timeout.ms")));
    }

    private static void alterDefault(ClientState client) throws Exception {
        client.send(alteration(
                ConfigResource.Type.BROKER,
                "",
                client.any(DEFAULTS.toArray(String[]::new)),
                client.any("172800000", "259200000", "soon", null)));
        client.side.settle();
        describe(client, description(ConfigResource.Type.BROKER, "", DEFAULTS));
    }

    private static void describe(ClientState client, DescribeConfigsRequestData request) throws Exception {
        if (!client.describeWasDenied || !client.user.equals(ClientState.RESTRICTED)) {
            client.send(request);
        }
    }
}
