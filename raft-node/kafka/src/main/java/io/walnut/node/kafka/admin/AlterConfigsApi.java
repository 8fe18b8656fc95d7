package io.walnut.node.kafka.admin;

import io.walnut.node.kafka.topic.StoredConfigs;
import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.security.Scope;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.change.AlterOperations;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.LogSeries;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.message.AlterConfigsResponseData;
import org.apache.kafka.common.message.IncrementalAlterConfigsResponseData;
import org.apache.kafka.common.protocol.Errors;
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
    private final AlterOperations alters;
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

    AlterConfigsApi(
            LogCatalog logs,
            AlterOperations alters,
            Topics topics,
            TopicAccess access,
            DynamicConfigs dynamic,
            ConfigSchemas schemas) {
        this.logs = logs;
        this.alters = alters;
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
        return AdminRequests.attempt(() -> {
            if (resource.type() == ConfigResource.Type.TOPIC) {
                alterTopic(call, asked);
                return;
            }
            CallContext permitted = authorize(call, resource);
            try {
                locked(asked.name, () -> alterBrokerOrGroup(permitted, resource, asked));
            } catch (InvalidConfigurationException e) { // Kafka uses a different error code for broker settings
                throw resource.type() == ConfigResource.Type.BROKER
                        ? new InvalidRequestException(e.getMessage(), e)
                        : e;
            }
            if (resource.equals(DynamicConfigs.ALL_BROKERS) && !asked.validateOnly) {
                applyDefaults(permitted);
            }
        });
    }

    private static CallContext authorize(CallContext call, ConfigResource resource) throws ServiceException {
        boolean group = resource.type() == ConfigResource.Type.GROUP;
        call.requireValidToken();
        try {
            return call.authorizedFor(ServiceOperation.CONFIGURE, group ? Scope.GROUPS + resource.name() : "");
        } catch (ServiceException e) {
            throw (group ? Errors.GROUP_AUTHORIZATION_FAILED : Errors.CLUSTER_AUTHORIZATION_FAILED)
                    .exception(e.getMessage());
        }
    }

    private void locked(String resource, AdminRequests.Step step) throws ServiceException {
        ReentrantLock lock = locks.get(Math.floorMod(resource.hashCode(), LOCKS));
        lock.lock(); // each holder waits for Raft only until append.timeout
        try {
            step.run();
        } finally {
            lock.unlock();
        }
    }

    private void alterTopic(CallContext call, Alteration asked) throws ServiceException {
        if (topics.find(asked.name).isEmpty()) {
            call.authorize(ServiceOperation.ALTER, Topics.partitionLog(asked.name, 0));
        }
        // A client that replaces all settings sends back the values that it has read. Those may be the strictest values
        // of any partition, so they do not count as named.
        Set<String> named =
                asked.replace ? Set.of() : asked.edits.stream().map(Edit::name).collect(Collectors.toSet());
        dynamic.runTopicChange(() -> changeTopic(
                call,
                access.require(call, asked.name),
                named,
                asked.validateOnly,
                before -> before.with(
                        edited(schemas.topic(), before.own(), before.inherited(), asked), dynamic.topicDefaults())));
    }

    /** @param named the settings to apply to all partitions even if the topic's value does not change */
    void changeTopic(
            CallContext call,
            Topic topic,
            Set<String> named,
            boolean validateOnly,
            UnaryOperator<TopicDeclaration> change)
            throws ServiceException {
        locked(topic.name(), () -> {
            // The topic may have gained partitions meanwhile.
            LogSeries series = topics.find(topic.id()).orElse(topic).series();
            LogCatalog.authorize(call, ServiceOperation.ALTER, series, 0);
            TopicDeclaration before = TopicDeclaration.read(logs, topic);
            TopicDeclaration after = change.apply(before);
            LogAttributes.Kafka attributes = after.toAttributes(logs::supports);
            if (!validateOnly) {
                alters.alter(
                        call.withRequest(() -> new TreeMap<>(attributes.configs()).toString()),
                        series,
                        TopicConfigs.changes(before.effective(), after.effective(), named),
                        attributes);
            }
        });
    }

    private void alterBrokerOrGroup(CallContext call, ConfigResource resource, Alteration asked)
            throws ServiceException {

        Map<String, String> after = edited(schemas.forType(resource.type()), dynamic.get(resource), Map.of(), asked);
        Map<String, String> defaults = DynamicConfigs.asTopicConfigs(after);
        TopicConfigs.check(defaults); // otherwise no topic could be created
        if (resource.equals(DynamicConfigs.ALL_BROKERS)) {
            checkDefaults(defaults);
        }
        checkCoordinators(resource, after);
        LogAttributes.Kafka attributes = StoredConfigs.check(LogAttributes.Kafka.of(after));
        if (!asked.validateOnly) {
            dynamic.put(
                    call.withRequest(() -> resource.type() + " " + resource.name() + " " + after),
                    resource,
                    attributes);
        }
    }

    private void checkCoordinators(ConfigResource resource, Map<String, String> configs) throws ServiceException {
        var settings = new CoordinatorSettings(configs);
        if (resource.type() == ConfigResource.Type.GROUP) {
            dynamic.ofCoordinators().check(configs);
        } else if (!settings.isEmpty()) {
            if (!resource.isDefault()) {
                throw new InvalidRequestException(
                        "the settings of the coordinators are the same for all brokers; use --entity-default");
            }
            settings.check(Map.of());
            logs.requireStateVersion(StateVersion.COORDINATOR_SETTINGS);
        }
    }

    /** Throws unless the defaults fit the own settings of each topic that inherits them. */
    private void checkDefaults(Map<String, String> defaults) {
        for (Topic topic : changedBy(defaults)) {
            TopicDeclaration before = TopicDeclaration.read(logs, topic);
            try {
                var _ = before.with(before.own(), defaults).toAttributes(logs::supports);
            } catch (InvalidConfigurationException e) {
                throw new InvalidConfigurationException(
                        "the defaults do not fit topic '" + topic.name() + "': " + e.getMessage(), e);
            }
        }
    }

    /** Gives the topics the current defaults, in one entry each. If this fails halfway, the client's next attempt does the rest. */
    private void applyDefaults(CallContext call) {
        dynamic.awaitTopicChanges();
        UnaryOperator<TopicDeclaration> inherit = before -> before.with(before.own(), dynamic.topicDefaults());
        ApiError error = changedBy(dynamic.topicDefaults()).stream()
                .gather(Gatherers.mapConcurrent(
                        AdminRequests.CONCURRENT_CHANGES,
                        (Topic topic) ->
                                AdminRequests.attempt(() -> changeTopic(call, topic, Set.of(), false, inherit))))
                .filter(each -> each.isFailure() && !each.is(Errors.UNKNOWN_TOPIC_OR_PARTITION))
                .findFirst()
                .orElse(ApiError.NONE);
        if (error.isFailure()) {
            throw error.error()
                    .exception("the defaults are stored, but some topics do not have them yet, so repeat the request: "
                            + error.message());
        }
    }

    private List<Topic> changedBy(Map<String, String> defaults) {
        return topics.list()
                .filter(topic -> {
                    TopicDeclaration now = TopicDeclaration.read(logs, topic);
                    return !now.with(now.own(), defaults).equals(now);
                })
                .toList();
    }

    private static Map<String, String> edited(
            ConfigSchema schema, Map<String, String> before, Map<String, String> inherited, Alteration asked) {
        Map<String, String> configs = new TreeMap<>(asked.replace ? Map.of() : before);
        Set<String> seen = new HashSet<>();
        for (Edit edit : asked.edits) {
            if (!seen.add(edit.name)) {
                throw new InvalidRequestException(
                        "the request changes " + edit.name + " twice; expected each setting once");
            }
            if (edit.value == null && edit.operation != OpType.DELETE) {
                throw new InvalidRequestException(
                        "the value of " + edit.name + " is null; give it a value, or delete the setting");
            }
            switch (edit.operation) {
                case null ->
                    throw new InvalidRequestException(
                            "the operation for " + edit.name + " is unknown; expected SET, DELETE, APPEND or SUBTRACT");
                case SET -> configs.put(edit.name, schema.normalize(edit.name, edit.value));
                // Also for unknown names: MirrorMaker deletes each setting that has its default in an older Kafka.
                case DELETE -> configs.remove(edit.name);
                case APPEND, SUBTRACT ->
                    configs.put(
                            edit.name, editedList(schema, configs.containsKey(edit.name) ? configs : inherited, edit));
            }
        }
        return configs;
    }

    private static String editedList(ConfigSchema schema, Map<String, String> configs, Edit edit) {
        ConfigSchema.Definition key = schema.changeable(edit.name);
        if (key.type() != ConfigDef.Type.LIST) {
            throw new InvalidConfigurationException(edit.name + " is not a list; use SET instead of " + edit.operation);
        }
        if (edit.operation == OpType.APPEND && "".equals(edit.value)) {
            throw new InvalidConfigurationException(
                    "the value to append to " + edit.name + " is empty; expected one or more items");
        }
        Set<String> items =
                new LinkedHashSet<>(ConfigSchema.items(configs.getOrDefault(edit.name, key.defaultValue())));
        ConfigSchema.items(schema.normalize(edit.name, edit.value))
                .forEach(edit.operation == OpType.APPEND ? items::add : items::remove);
        return schema.normalize(edit.name, String.join(",", items));
    }
}
