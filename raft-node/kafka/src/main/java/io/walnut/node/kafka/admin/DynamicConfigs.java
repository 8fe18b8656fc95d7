package io.walnut.node.kafka.admin;

import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.server.config.ServerTopicConfigSynonyms;

/**
 * The settings of brokers and groups that clients have changed. Each such resource has an empty log below {@code _kafka/configs/}, whose
 * attributes hold them. Thread-safe.
 */
public final class DynamicConfigs {
    /** Kafka's name for the defaults of all brokers. */
    static final ConfigResource ALL_BROKERS = new ConfigResource(ConfigResource.Type.BROKER, "");

    private final NodeService service;
    private final LogCatalog logs;

    /**
     * The read lock is held while a topic is created or altered. A change of the defaults can thus wait for the operations that still use
     * the old defaults.
     */
    private final ReadWriteLock topicChanges = new ReentrantReadWriteLock();

    public DynamicConfigs(NodeService service) {
        this.service = service;
        this.logs = service.catalog();
    }

    /** Returns the changed settings of a consumer group, as this node has applied them. Does not block. */
    public Map<String, String> ofGroup(String groupId) {
        return get(new ConfigResource(ConfigResource.Type.GROUP, groupId));
    }

    /** Returns the settings of the coordinators, as this node has applied them. Does not block. */
    public CoordinatorSettings ofCoordinators() {
        return new CoordinatorSettings(get(ALL_BROKERS));
    }

    /** Returns the settings that topics inherit from the defaults of all brokers, as a new map. */
    Map<String, String> topicDefaults() {
        return asTopicConfigs(get(ALL_BROKERS));
    }

    /** Runs a step that reads the defaults and creates or alters a topic. */
    void runTopicChange(AdminRequests.Step change) throws ServiceException {
        topicChanges.readLock().lock();
        try {
            change.run();
        } finally {
            topicChanges.readLock().unlock();
        }
    }

    /** Waits for the topic changes in progress. Each of them waits for Raft for at most {@code append.timeout}. */
    @SuppressWarnings("LockNotBeforeTry") // nothing runs under the lock
    void awaitTopicChanges() {
        topicChanges.writeLock().lock();
        topicChanges.writeLock().unlock();
    }

    static Map<String, String> asTopicConfigs(Map<String, String> brokerConfigs) {
        Map<String, String> configs = new TreeMap<>();
        ServerTopicConfigSynonyms.TOPIC_CONFIG_SYNONYMS.forEach((name, brokerName) -> {
            if (brokerConfigs.containsKey(brokerName)) {
                configs.put(name, brokerConfigs.get(brokerName));
            }
        });
        return configs;
    }

    Map<String, String> get(ConfigResource resource) {
        return new TreeMap<>(log(resource)
                .map(log -> logs.attributes(log.id()))
                .orElse(LogAttributes.NONE)
                .kafka()
                .configs());
    }

    /** Replaces the settings of a resource. Only one thread at a time may do that. */
    void put(CallContext call, ConfigResource resource, LogAttributes.Kafka attributes) throws ServiceException {
        var series = new LogSeries(seriesName(resource), Command.ANY_LOG, 1);
        if (log(resource).isEmpty()) {
            if (!attributes.configs().isEmpty()) {
                LogInfo _ = logs.create(call, series.name(), 1, Map.of(), LogAttributes.NONE.withKafka(attributes));
            }
        } else if (attributes.configs().isEmpty()) {
            service.deletes().delete(call, series);
        } else {
            service.alters().alter(call, series, Map.of(), attributes);
        }
    }

    private Optional<LogInfo> log(ConfigResource resource) {
        return logs.find(Topics.partitionLog(seriesName(resource), 0));
    }

    private static String seriesName(ConfigResource resource) {
        String name = resource.name();
        if (resource.type() == ConfigResource.Type.GROUP) { // its name may have any characters
            return "_kafka/configs/group-" + UUID.nameUUIDFromBytes(name.getBytes(StandardCharsets.UTF_8));
        }
        if (!name.matches("[0-9]{0,10}")) {
            throw new InvalidRequestException(
                    "expected the id of a broker, or an empty name for the defaults of all brokers");
        }
        return name.isEmpty() ? "_kafka/configs/brokers" : "_kafka/configs/broker-" + Long.parseLong(name);
    }
}
