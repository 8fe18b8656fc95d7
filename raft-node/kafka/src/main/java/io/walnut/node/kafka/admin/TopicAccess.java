package io.walnut.node.kafka.admin;

import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.errors.UnknownTopicIdException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;

/** Finds topics for a caller. A caller sees a topic if it may describe the log of partition 0. Thread-safe. */
final class TopicAccess {
    private static final Map<AclOperation, ServiceOperation> OPERATIONS = Map.of(
            AclOperation.READ, ServiceOperation.READ,
            AclOperation.WRITE, ServiceOperation.APPEND,
            AclOperation.DELETE, ServiceOperation.DELETE,
            AclOperation.DESCRIBE, ServiceOperation.DESCRIBE,
            AclOperation.DESCRIBE_CONFIGS, ServiceOperation.DESCRIBE,
            AclOperation.ALTER_CONFIGS, ServiceOperation.ALTER);

    private final Topics topics;

    TopicAccess(Topics topics) {
        this.topics = topics;
    }

    /** Returns the topic, or throws. A caller without permission does not learn whether it exists. */
    Topic require(CallContext call, String name) throws ServiceException {
        Topics.checkName(name);
        Optional<Topic> topic = topics.find(name);
        boolean mayBePlain = topic.map(Topic::plain).orElse(true);
        if (!mayBePlain || !call.may(ServiceOperation.DESCRIBE, name)) {
            call.authorize(ServiceOperation.DESCRIBE, Topics.partitionLog(name, 0));
        }
        if (topic.isEmpty()) {
            Topics.refuseInternal(name);
        }
        Topic found = topic.orElseThrow(() -> new UnknownTopicOrPartitionException("there is no topic '" + name + "'"));
        call.authorize(ServiceOperation.DESCRIBE, found.logName(0));
        return found;
    }

    /** Ids can be guessed, and a refusal would name the log. So a topic that the caller may not see is unknown. */
    Topic require(CallContext call, Uuid id) {
        return topics.find(id)
                .filter(topic -> call.may(ServiceOperation.DESCRIBE, topic.logName(0)))
                .orElseThrow(() -> new UnknownTopicIdException("there is no topic with the id " + id));
    }

    Stream<Topic> visible(CallContext call) {
        return call.caller().visible("").stream()
                .flatMap(topics::list)
                .filter(topic -> call.may(ServiceOperation.DESCRIBE, topic.logName(0)));
    }

    /** Returns Kafka's bit field of the operations that the caller may perform on partition 0. */
    static int authorizedOperations(CallContext call, Topic topic) {
        int grows = call.may(ServiceOperation.CREATE, Topics.partitionLog(topic.name(), topic.partitions()))
                ? 1 << AclOperation.ALTER.code()
                : 0;
        // As in Kafka, CREATE on the cluster is not listed for each topic.
        int creates = call.caller().mayCreateByName(topic.logName(0)) ? 1 << AclOperation.CREATE.code() : 0;
        return bits(OPERATIONS, call, topic.logName(0)) | grows | creates;
    }

    static int bits(Map<AclOperation, ServiceOperation> operations, CallContext call, String log) {
        return operations.entrySet().stream()
                .filter(each -> call.may(each.getValue(), log))
                .mapToInt(each -> 1 << each.getKey().code())
                .sum();
    }
}
