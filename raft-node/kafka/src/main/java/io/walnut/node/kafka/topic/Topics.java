package io.walnut.node.kafka.topic;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.security.Scope;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.command.LogSeries;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.InvalidTopicException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.jspecify.annotations.Nullable;

/**
 * Finds topics among the logs that this node has applied. Partition N of the topic {@code orders} is the log {@code orders/N}. Any other
 * log is a topic of its own name with one partition, unless it is below {@code _kafka/}.
 *
 * <p>No method waits or counts towards a quota, and only one checks a permission. This node's view may be stale, so tell a client that a topic is
 * unknown only after a {@linkplain LogCatalog#barrier barrier}. Thread-safe.
 */
public final class Topics {
    /** The limit for one topic. librdkafka accepts no more, and Kafka's longest topic name leaves five digits in the name of a log. */
    public static final int MAX_PARTITIONS = LogSeries.MAX_LOGS;

    private static final String RESERVED = "_kafka";

    private final LogCatalog logs;
    private final long clusterBits;
    private final int defaultMaxBytes;

    public Topics(NodeService service, NodeConfig config) {
        this.logs = service.catalog();
        this.defaultMaxBytes = config.limits().batchBytes();
        this.clusterBits = bitsOf(config.clusterId());
    }

    /** Kafka's tools take an id that begins with '-' for an option. Without the highest bit, no id does. */
    private static long bitsOf(String text) {
        return UUID.nameUUIDFromBytes(text.getBytes(StandardCharsets.UTF_8)).getMostSignificantBits() & Long.MAX_VALUE;
    }

    /**
     * Returns the name of the log of a partition, which need not exist.
     *
     * @throws InvalidTopicException if no topic can have this name
     * @throws UnknownTopicOrPartitionException if the topic cannot have this partition
     */
    public String logName(String topic, int partition) {
        checkName(topic);
        String log = partitionLog(topic, partition);
        if (partition == 0 && !exists(log) && plainTopic(topic).isPresent()) {
            return topic;
        }
        if (partition < 0 || partition >= MAX_PARTITIONS || log.length() > LogName.MAX_LENGTH) {
            throw new UnknownTopicOrPartitionException("topic '" + topic + "' has no partition " + partition);
        }
        return log;
    }

    /**
     * Like {@link #logName(String, int)}, but first checks the caller's permission, and reports an invalid name as an unknown topic. A
     * caller without permission does not learn which partitions exist.
     */
    public String logName(CallContext call, ServiceOperation operation, String topic, int partition)
            throws ServiceException {
        try {
            String log = logName(topic, partition);
            call.authorize(operation, log);
            return log;
        } catch (InvalidTopicException | UnknownTopicOrPartitionException e) {
            call.authorize(operation, partitionLog(topic, 0));
            throw new UnknownTopicOrPartitionException(e.getMessage(), e);
        }
    }

    /** Throws an {@link InvalidTopicException} if no topic can have this name. */
    public static void checkName(String topic) {
        Optional<String> problem = LogName.problem(topic);
        if (problem.isPresent()) {
            // Kafka's clients can use an existing log with a slash in its name, but cannot create one.
            throw new InvalidTopicException(
                    problem.get().replaceFirst("^log", "topic").replaceFirst(" and /$", ""));
        }
        if (isReserved(topic)) {
            throw new InvalidTopicException(
                    "topic name '" + topic + "' is reserved for the node's own logs; choose another one");
        }
    }

    /** Throws for the names of Kafka's own topics. A lag monitor would take a new, empty topic for a cluster without groups. */
    public static void refuseInternal(String topic) {
        if (org.apache.kafka.common.internals.Topic.isInternal(topic)) {
            throw new InvalidTopicException(
                    "Walnut has no topic " + topic + "; use the requests that describe groups and transactions");
        }
    }

    /** Returns the name of the log of a partition, for a topic that is not a plain log. */
    public static String partitionLog(String topic, int partition) {
        return topic + "/" + partition;
    }

    /** Returns the topic of that name. Empty for an invalid name, too. */
    public Optional<Topic> find(String name) {
        return isReserved(name) ? Optional.empty() : partitionedTopic(name).or(() -> plainTopic(name));
    }

    /** Returns the topic with that id. A topic that is deleted and created again gets another id. */
    public Optional<Topic> find(Uuid id) {
        return logs.find(id.getLeastSignificantBits())
                .flatMap(log -> topicOf(log.name()))
                .filter(topic -> topic.id().equals(id));
    }

    /** Returns the topic of which a log is a partition. */
    public Optional<Topic> topicOf(String log) {
        return isReserved(log)
                ? Optional.empty()
                : parent(log).or(() -> find(log).filter(Topic::plain));
    }

    /** Returns the settings that apply to a topic's producers, or the defaults if there is no such topic. */
    public ProduceSettings produceSettings(String topic) {
        return ProduceSettings.of(attributes(topic).configs(), defaultMaxBytes);
    }

    /** Returns the replication factor that was declared for a topic; 0 if there is none, or no such topic. */
    public int replicationFactor(String topic) {
        return attributes(topic).replicationFactor();
    }

    private LogAttributes.Kafka attributes(String topic) {
        return logs.find(partitionLog(topic, 0))
                .or(() -> logs.find(topic))
                .map(first -> logs.attributes(first.id()).kafka())
                .orElse(LogAttributes.Kafka.NONE);
    }

    /** Returns all topics, lazily. Takes time linear in the number of logs. */
    public Stream<Topic> list() {
        return list(new Scope("", true));
    }

    /** Returns the topics whose partition 0 is in a scope, lazily. */
    public Stream<Topic> list(Scope scope) {
        return logs.list(scope).mapMulti(new Lister()::visit);
    }

    /** Remembers the latest topic, so that its partitions are counted once and not for each of its logs. */
    private final class Lister {
        private @Nullable Topic latest;

        void visit(LogInfo log, Consumer<Topic> found) {
            int partition = LogName.partitionNumber(log.name());
            if (latest != null
                    && partition > 0
                    && partition < latest.partitions()
                    && latest.logName(partition).equals(log.name())) {
                return;
            }
            latest = topicOf(log.name()).orElse(null);
            if (latest != null && latest.firstLogId() == log.id()) {
                found.accept(latest);
            }
        }
    }

    private Optional<Topic> partitionedTopic(String name) {
        return logs.find(partitionLog(name, 0))
                .map(first -> new Topic(name, id(first), logs.names().count(name), false))
                .filter(topic -> topic.partitions() > 0);
    }

    private Optional<Topic> plainTopic(String name) {
        return logs.find(name).filter(_ -> parent(name).isEmpty()).map(log -> new Topic(name, id(log), 1, true));
    }

    /** Returns the topic {@code x} if the log is {@code x/N} and one of its partitions. */
    private Optional<Topic> parent(String log) {
        int partition = LogName.partitionNumber(log);
        return partition < 0
                ? Optional.empty()
                : partitionedTopic(LogName.parent(log)).filter(topic -> partition < topic.partitions());
    }

    private boolean exists(String log) {
        return logs.find(log).isPresent();
    }

    /** Returns the id of the topic whose partition 0 is this log. It changes with the name, because clients fail if one id has two names. */
    public Uuid id(LogInfo first) {
        return id(first.id(), first.name());
    }

    private Uuid id(long logId, String log) {
        return new Uuid(logs.isRenamed(logId) ? clusterBits ^ bitsOf(log) : clusterBits, logId);
    }

    /**
     * Translates a topic id that may have been stored in another cluster. A restore, a clone or a takeover keeps the ids of the logs, but
     * gives the topics new ones. A deleted topic gets the id that it will have after an undelete.
     */
    public Uuid translate(Uuid stored, String topic) {
        long logId = stored.getLeastSignificantBits();
        return logs.keptName(logId)
                .filter(log -> log.equals(topic) || log.equals(partitionLog(topic, 0)))
                .map(log -> id(logId, log))
                .orElse(stored);
    }

    private static boolean isReserved(String name) {
        return name.equals(RESERVED) || name.startsWith(RESERVED + "/");
    }
}
