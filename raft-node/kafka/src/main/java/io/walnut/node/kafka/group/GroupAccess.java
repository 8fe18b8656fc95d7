package io.walnut.node.kafka.group;

import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.kafka.wire.KafkaErrors;
import io.walnut.node.security.Scope;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.common.errors.InvalidTopicException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;

/**
 * Checks requests about groups. A group has the permissions of the name {@code _kafka/groups/GROUP}, and an offset also needs those
 * of its partition's log. Thread-safe.
 */
final class GroupAccess {
    private final LogCatalog catalog;
    private final Topics topics;

    GroupAccess(LogCatalog catalog, Topics topics) {
        this.catalog = catalog;
        this.topics = topics;
    }

    /** Returns the name of a group in the access file and the audit log. */
    static String resource(String group) {
        return Scope.GROUPS + group;
    }

    /** Checks that the caller may be a member of a group and commit its offsets, and counts the request. */
    void admitConsumer(CallContext call, String group) throws ServiceException {
        call.authorize(ServiceOperation.MOVE_CURSOR, resource(group));
        catalog.admit(call);
    }

    Errors checkGroup(CallContext call, ServiceOperation operation, String group) {
        try {
            call.authorize(operation, resource(group));
            return Errors.NONE;
        } catch (ServiceException e) {
            return errorOf(e);
        }
    }

    /** Checks a permission on a partition, which need not exist. */
    Errors checkPartition(CallContext call, ServiceOperation operation, String topic, int partition) {
        try {
            call.authorize(operation, logName(topic, partition));
            return Errors.NONE;
        } catch (ServiceException e) {
            return e.isRetryable() ? errorOf(e) : Errors.TOPIC_AUTHORIZATION_FAILED;
        }
    }

    boolean maySee(CallContext call, String topic, int partition) {
        return call.may(ServiceOperation.DESCRIBE, logName(topic, partition));
    }

    private String logName(String topic, int partition) {
        try {
            return topics.logName(topic, partition);
        } catch (InvalidTopicException | UnknownTopicOrPartitionException e) {
            return Topics.partitionLog(topic, 0); // the topic's permissions decide which error the caller gets
        }
    }

    /** Returns the topics of these names that exist. Asks the majority before it leaves one out. */
    Map<String, Topic> findTopics(CallContext call, Stream<String> names) throws ServiceException {
        Set<String> wanted = names.collect(Collectors.toSet());
        Map<String, Topic> found = findLocally(wanted);
        if (found.size() == wanted.size()) {
            return found;
        }
        catalog.barrier(call);
        return findLocally(wanted);
    }

    private Map<String, Topic> findLocally(Set<String> names) {
        return names.stream()
                .flatMap(name -> topics.find(name).stream())
                .collect(Collectors.toMap(Topic::name, topic -> topic));
    }

    /** Returns why the caller cannot change the offset of a partition, given the result of {@link #findTopics}. */
    Errors checkOffset(CallContext call, Map<String, Topic> found, String name, int partition) {
        Errors error = checkPartition(call, ServiceOperation.MOVE_CURSOR, name, partition);
        Topic topic = found.get(name);
        boolean exists = topic != null && partition >= 0 && partition < topic.partitions();
        return error == Errors.NONE && !exists ? Errors.UNKNOWN_TOPIC_OR_PARTITION : error;
    }

    /** Makes a handler report the failures of the service layer with the codes that clients expect from a coordinator. */
    static <T extends AbstractRequest> Apis.Handler<T> withGroupErrors(Apis.Handler<T> handler) {
        return request -> {
            try {
                return handler.handle(request);
            } catch (ServiceException e) {
                throw errorOf(e).exception(e.getMessage());
            }
        };
    }

    private static Errors errorOf(ServiceException failure) {
        return switch (failure.code()) {
            case UNAUTHENTICATED, PERMISSION_DENIED -> Errors.GROUP_AUTHORIZATION_FAILED;
            case NOT_LEADER -> Errors.NOT_COORDINATOR;
            default -> failure.isRetryable() ? Errors.COORDINATOR_NOT_AVAILABLE : KafkaErrors.of(failure);
        };
    }
}
