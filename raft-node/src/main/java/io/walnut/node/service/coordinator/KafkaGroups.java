package io.walnut.node.service.coordinator;

import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The consumer groups of the Kafka port, by Kafka's own names. The methods work only at the leader, check permissions, and block. */
public interface KafkaGroups {
    /**
     * A group.
     *
     * @param offsets by log
     * @param owners the id of the member that has each log
     */
    record State(List<ConsumerGroup.Member> members, Map<String, Long> offsets, Map<String, String> owners) {}

    /** Returns the groups that the caller may see, and for each whether it has members. */
    Map<String, Boolean> list(CallContext call) throws ServiceException;

    /** Returns the name of the cursors that mirror the offsets of a group. Works on any node. */
    String cursorName(String group);

    Optional<State> describe(CallContext call, String group) throws ServiceException;

    /** Returns the members of the share group that uses the queues of this name, without a check of permissions. */
    List<ConsumerGroup.Member> shareMembers(CallContext call, String queue) throws ServiceException;

    /** Returns the share group whose name is hashed in the name of this queue, without a check of permissions. */
    Optional<String> shareGroupWithHash(CallContext call, String queue) throws ServiceException;

    /** Returns a consumer group that has live members, one of which has or may get a log, without a check of permissions. */
    Optional<String> groupReading(CallContext call, String log) throws ServiceException;

    /** Sets offsets by log. Fails if the group has members. */
    void commit(CallContext call, String group, Map<String, Long> offsets) throws ServiceException;

    /** Fails if the group has members. */
    void delete(CallContext call, String group) throws ServiceException;
}
