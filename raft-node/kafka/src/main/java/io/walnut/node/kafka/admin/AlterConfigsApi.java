package io.walnut.node.kafka.admin;

import io.walnut.node.kafka.topic.StoredConfigs;
import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.service.CallContext;
import io.walnut.node.service.LogCatalog;
import io.walnut.node.service.ServiceException;
import io.walnut.node.service.ServiceOperation;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.message.AlterConfigsResponseData;
import org.apache.kafka.common.message.IncrementalAlterConfigsResponseData;
import org.apache.kafka.common.requests.AlterConfigsRequest;
import org.apache.kafka.common.requests.AlterConfigsResponse;
import org.apache.kafka.common.requests.ApiError;
import org.apache.kafka.common.requests.IncrementalAlterConfigsRequest;
import org.apache.kafka.common.requests.IncrementalAlterConfigsResponse;
import org.jspecify.annotations.Nullable;

/** Changes the settings of topics, brokers and groups, at the leader. Each resource changes in one Raft entry. Thread-safe. */
final class AlterConfigsApi {
    private static final int LOCKS = 64;

    private final LogCatalog logs;
    private final Topics topics;
    private final TopicAccess access;
    private final DynamicConfigs dynamic;
    private final ConfigSchemas schemas;

    /** A change writes all settings of its resource, so it must not begin before the previous one has been applied. */
    private final List<ReentrantLock> locks =
            Stream.generate(() -> new ReentrantLock(true)).limit(LOCKS).toList();

    /** @param operation null if the request has an unknown one */
    private record Edit(
            String name,
            @Nullable OpType operation,
            @Nullable String value) {}

    /** @param replace whether the settings without an edit return to their defaults */
    private record Alteration(byte type, String name, List<Edit> edits, boolean replace, boolean validateOnly) {}

    AlterConfigsApi(LogCatalog logs, Topics topics, TopicAccess access, DynamicConfigs dynamic, ConfigSchemas schemas) {
        this.logs = logs;
        this.topics = topics;
        this.access = access;
        this.dynamic = dynamic;
        this.schemas = schemas;
    }

    AlterConfigsResponse replace(CallContext call, AlterConfigsRequest request) {
        var resources = request.data().resources();
        AdminRequests.checkDistinct(resources, resource -> resource.resourceType() + " " + resource.resourceName());
        return new AlterConfigsResponse(new AlterConfigsResponseData()
                .setResponses(AdminRequests.concurrently(resources, resource -> {
                    List<Edit> edits = resource.configs().stream()
                            .map(config -> new Edit(config.name(), OpType.SET, config.value()))
                            .toList();
                    ApiError error = alter(
                            call,
                            new Alteration(
                                    resource.resourceType(),
                                    resource.resourceName(),
                                    edits,
                                    true,
                                    request.validateOnly()));
                    return new AlterConfigsResponseData.AlterConfigsResourceResponse()
                            .setResourceType(resource.resourceType())
                            .setResourceName(resource.resourceName())
                            .setErrorCode(error.error().code())
                            .setErrorMessage(error.message());
                })));
    }

    IncrementalAlterConfigsResponse update(CallContext call, IncrementalAlterConfigsRequest request) {
        var resources = request.data().resources();
        AdminRequests.checkDistinct(resources, resource -> resource.resourceType() + " " + resource.resourceName());
        return new IncrementalAlterConfigsResponse(new IncrementalAlterConfigsResponseData()
                .setResponses(AdminRequests.concurrently(resources, resource -> {
                    List<Edit> edits = resource.configs().stream()
                            .map(config ->
                                    new Edit(config.name(), OpType.forId(config.configOperation()), config.value()))
                            .toList();
                    ApiError error = alter(
                            call,
                            new Alteration(
                                    resource.resourceType(),
                                    resource.resourceName(),
                                    edits,
                                    false,
                                    request.data().validateOnly()));
                    return new IncrementalAlterConfigsResponseData.AlterConfigsResourceResponse()
                            .setResourceType(resource.resourceType())
                            .setResourceName(resource.resourceName())
                            .setErrorCode(error.error().code())
                            .setErrorMessage(error.message());
                })));
    }

    private ApiError alter(CallContext call, Alteration asked) {
        var resource = new ConfigResource(ConfigResource.Type.forId(asked.type), asked.name);
        ReentrantLock lock = locks.get(Math.floorMod(resource.hashCode(), LOCKS));
        lock.lock(); // each holder waits for Raft only until append.timeout
        try {
            return AdminRequests.attempt(
                    resource.type() == ConfigResource.Type.TOPIC
                            ? () -> alterTopic(call, asked)
                            : () -> alterBrokerOrGroup(call, resource, asked));
        } finally {
            lock.unlock();
        }
    }

    private void alterTopic(CallContext call, Alteration asked) throws ServiceException {
        Topic topic = topics.recount(access.require(call, asked.name));
        LogCatalog.authorize(call, ServiceOperation.ALTER, topic.series(), 0);
        Map<String, String> before = TopicConfigs.of(logs, topic);
        Map<String, String> after = edited(schemas.topic(), before, asked);
        String attributes = TopicConfigs.toAttributes(after);
        if (!asked.validateOnly) {
            Set<String> named = asked.edits.stream().map(Edit::name).collect(Collectors.toSet());
            logs.configure(
                    call.withRequest(after::toString),
                    topic.series(),
                    TopicConfigs.changes(before, after, named),
                    attributes);
        }
    }

    private void alterBrokerOrGroup(CallContext call, ConfigResource resource, Alteration asked)
            throws ServiceException {
        AdminRequests.authorizeOnCluster(call, ServiceOperation.CHANGE_CLUSTER);
        Map<String, String> after = edited(schemas.forType(resource.type()), dynamic.get(resource), asked);
        String _ =
                TopicConfigs.toAttributes(DynamicConfigs.asTopicConfigs(after)); // otherwise no topic could be created
        String attributes = StoredConfigs.encode(after);
        if (!asked.validateOnly) {
            dynamic.put(
                    call.withRequest(() -> resource.type() + " " + resource.name() + " " + after),
                    resource,
                    attributes);
        }
    }

    private static Map<String, String> edited(ConfigSchema schema, Map<String, String> before, Alteration asked) {
        Map<String, String> configs = new TreeMap<>(asked.replace ? Map.of() : before);
        Set<String> seen = new HashSet<>();
        for (Edit edit : asked.edits) {
            if (!seen.add(edit.name)) {
                throw new InvalidRequestException(
                        "the request changes " + edit.name + " twice; expected each setting once");
            }
            switch (edit.operation) {
                case null ->
                    throw new InvalidRequestException(
                            "the operation for " + edit.name + " is unknown; expected SET, DELETE, APPEND or SUBTRACT");
                case SET -> configs.put(edit.name, schema.normalize(edit.name, edit.value));
                // Also for unknown names: MirrorMaker deletes each setting that has its default in an older Kafka.
                case DELETE -> configs.remove(edit.name);
                case APPEND, SUBTRACT -> configs.put(edit.name, editedList(schema, configs, edit));
            }
        }
        return configs;
    }

    private static String editedList(ConfigSchema schema, Map<String, String> configs, Edit edit) {
        ConfigSchema.Definition key = schema.changeable(edit.name);
        if (key.type() != ConfigDef.Type.LIST) {
            throw new InvalidConfigurationException(edit.name + " is not a list; use SET instead of " + edit.operation);
        }
        Set<String> items =
                new LinkedHashSet<>(ConfigSchema.items(configs.getOrDefault(edit.name, key.defaultValue())));
        ConfigSchema.items(schema.normalize(edit.name, edit.value))
                .forEach(edit.operation == OpType.APPEND ? items::add : items::remove);
        return schema.normalize(edit.name, String.join(",", items));
    }
}
