package io.walnut.node.kafka.admin;

import io.walnut.node.kafka.topic.StoredConfigs;
import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.StateVersion;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntPredicate;

/**
 * What clients have declared for a topic. Tools such as Terraform undo whatever differs from their own description, so it must read back
 * unchanged.
 *
 * @param own the settings of the topic itself
 * @param inherited the defaults of all brokers that are in effect for the other settings
 * @param inheritsAll false for a log of another protocol and a topic of an earlier state version, whose records a new default must not
 *     remove. Such a topic inherits only the settings that a client has deleted
 * @param replicationFactor 0 if none was declared
 */
record TopicDeclaration(
        Map<String, String> own, Map<String, String> inherited, boolean inheritsAll, int replicationFactor) {

    TopicDeclaration {
        own = Map.copyOf(own);
        inherited = Map.copyOf(inherited);
    }

    static TopicDeclaration read(LogCatalog logs, Topic topic) {
        LogAttributes.Kafka kafka = logs.attributes(topic.firstLogId()).kafka();
        Map<String, String> stored = kafka.configs();
        Map<String, String> own =
                TopicConfigs.inEffect(stored, logs.settings(topic.series()).values());
        Map<String, String> inherited = new TreeMap<>();
        for (String name : kafka.inherited()) {
            String value = stored.get(name);
            if (value != null && own.remove(name, value)) { // stays own if another protocol has changed it
                inherited.put(name, value);
            }
        }
        return new TopicDeclaration(own, inherited, kafka.inheritsAll(), kafka.replicationFactor());
    }

    /** Replaces the topic's own settings, and takes the others from these defaults. */
    TopicDeclaration with(Map<String, String> settings, Map<String, String> defaults) {
        Map<String, String> taken = new TreeMap<>(defaults);
        taken.keySet().removeAll(settings.keySet());
        if (!inheritsAll) {
            taken.keySet().retainAll(effective().keySet());
        }
        return new TopicDeclaration(settings, taken, inheritsAll, replicationFactor);
    }

    TopicDeclaration withReplicationFactor(int factor) {
        return new TopicDeclaration(own, inherited, inheritsAll, factor);
    }

    /** Returns the own and the inherited settings, as a new map. */
    Map<String, String> effective() {
        Map<String, String> configs = new TreeMap<>(inherited);
        configs.putAll(own);
        return configs;
    }

    /** Checks that the settings fit together, and returns what a state of this version can store. */
    LogAttributes.Kafka toAttributes(IntPredicate supports) {
        Map<String, String> configs = effective();
        TopicConfigs.check(configs);
        return StoredConfigs.check(
                supports.test(StateVersion.TOPIC_DECLARATIONS)
                        ? new LogAttributes.Kafka(configs, inherited.keySet(), inheritsAll, replicationFactor)
                        : LogAttributes.Kafka.of(configs));
    }
}
