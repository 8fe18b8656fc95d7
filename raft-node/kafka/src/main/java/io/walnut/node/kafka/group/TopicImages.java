package io.walnut.node.kafka.group;

import com.google.common.collect.ContiguousSet;
import com.google.common.collect.Maps;
import com.google.re2j.Pattern;
import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.ClientRegex;
import io.walnut.node.service.coordinator.CoordinatorOperations;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.GroupMaxSizeReachedException;
import org.apache.kafka.common.metadata.PartitionRecord;
import org.apache.kafka.common.metadata.RemoveTopicRecord;
import org.apache.kafka.common.metadata.TopicRecord;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.coordinator.group.generated.ConsumerGroupMemberMetadataKey;
import org.apache.kafka.coordinator.group.generated.ConsumerGroupMemberMetadataValue;
import org.apache.kafka.coordinator.group.generated.OffsetCommitKey;
import org.apache.kafka.coordinator.group.generated.OffsetCommitValue;
import org.apache.kafka.coordinator.group.generated.ShareGroupMemberMetadataKey;
import org.apache.kafka.coordinator.group.generated.ShareGroupMemberMetadataValue;
import org.apache.kafka.coordinator.group.generated.ShareGroupStatePartitionMetadataValue;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.image.TopicImage;
import org.apache.kafka.image.TopicsImage;
import org.apache.kafka.metadata.PartitionRegistration;
import org.jspecify.annotations.Nullable;

/**
 * Tells the coordinator about topics, so that it can assign their partitions and drop the offsets of deleted ones. Every log is a
 * topic, so the image has only those that a group has used, and a topic takes the same space for any number of partitions. Thread-safe.
 */
final class TopicImages {
    private static final int TOPIC_BYTES = 500;
    private static final PartitionRegistration ANY_PARTITION = new PartitionRegistration(new PartitionRecord());

    private final Topics topics;
    private final CoordinatorOperations logs;
    private final GroupHeap heap;
    private final PendingOffsets pending;
    private final BiConsumer<MetadataDelta, MetadataImage> coordinator;

    private final Map<ApiMessage, ConsumerGroupMemberMetadataValue> members = new ConcurrentHashMap<>();
    private final Map<ApiMessage, List<String>> shareMembers = new ConcurrentHashMap<>();
    private final Map<Uuid, String> withOffsets = new ConcurrentHashMap<>();
    private final AtomicBoolean usageChanged = new AtomicBoolean(true);

    // Guarded by this.
    private TopicsImage image = TopicsImage.EMPTY;
    private long version;
    private long seenCatalogVersion;
    private Set<String> resolvedRegexes = Set.of();

    /** @param writerEpoch makes the versions of the images, which the coordinator stores, higher than those of earlier coordinators */
    TopicImages(
            Topics topics,
            CoordinatorOperations logs,
            GroupHeap heap,
            PendingOffsets pending,
            long writerEpoch,
            BiConsumer<MetadataDelta, MetadataImage> coordinator) {
        this.topics = topics;
        this.logs = logs;
        this.heap = heap;
        this.pending = pending;
        this.coordinator = coordinator;
        this.version = writerEpoch << 32;
    }

    /** Notes the topics that a record uses. Does not block. */
    void committed(GroupRecord record) {
        if (record.value() instanceof OffsetCommitValue offset) {
            if (withOffsets.putIfAbsent(offset.topicId(), ((OffsetCommitKey) record.key()).topic()) == null) {
                usageChanged.set(true);
            }
        } else if (record.value() instanceof ConsumerGroupMemberMetadataValue member) {
            members.put(record.key(), member);
            usageChanged.set(true);
        } else if (record.key() instanceof ConsumerGroupMemberMetadataKey) {
            members.remove(record.key());
        } else if (record.value() instanceof ShareGroupMemberMetadataValue member) {
            shareMembers.put(record.key(), member.subscribedTopicNames());
            usageChanged.set(true);
        } else if (record.key() instanceof ShareGroupMemberMetadataKey) {
            shareMembers.remove(record.key());
        } else if (record.value() instanceof ShareGroupStatePartitionMetadataValue state) {
            state.initializedTopics().forEach(topic -> withOffsets.put(topic.topicId(), topic.topicName()));
            usageChanged.set(true);
        }
    }

    /** Adds the topics of a subscription before the coordinator sees it, so that its first assignment has them. */
    synchronized void include(List<String> names, @Nullable String regex) {
        Set<String> wanted = new HashSet<>(names);
        if (regex != null
                && !regex.isEmpty()
                && !resolvedRegexes.contains(regex)
                && !addMatches(Set.of(regex), wanted)) {
            throw new GroupMaxSizeReachedException(heap.refuse("topics that match a regular expression"));
        }
        publish(wanted, new HashMap<>());
    }

    /** Publishes the first image, which a coordinator must have before it becomes active. */
    synchronized void initialize() {
        publish(usedTopics(), new HashMap<>());
        if (image.isEmpty()) {
            // Without any image, the coordinator refuses all requests about the offsets of share groups.
            coordinator.accept(delta(List.of(), Map.of()), metadata(image));
        }
    }

    /** Publishes what has changed. Blocks while the coordinator deletes offsets. */
    synchronized void refresh() {
        long catalog = logs.catalogVersion();
        if (!usageChanged.getAndSet(false) && catalog == seenCatalogVersion) {
            return;
        }
        seenCatalogVersion = catalog;
        // These include topics that were deleted before this coordinator started, and so were never in its image.
        Map<Uuid, String> deleted =
                new HashMap<>(Maps.filterEntries(withOffsets, topic -> isGone(topic.getKey(), topic.getValue())));
        try {
            if (deleted.values().retainAll(pending.beginRemoval(deleted.values()))) {
                usageChanged.set(true); // the others are left for the next call
            }
            withOffsets.keySet().removeAll(deleted.keySet());
            publish(usedTopics(), deleted);
        } finally {
            pending.endRemoval();
        }
    }

    /** A deleted topic keeps its offsets for as long as it can be brought back. Requests do not see them, because they compare topic ids. */
    private boolean isGone(Uuid id, String name) {
        long logId = id.getLeastSignificantBits();
        return !logs.isRecoverable(logId)
                // Only this look-up finds a topic that is being deleted or brought back at this moment.
                && logs.keptName(logId)
                        .filter(log -> log.equals(name) || log.equals(name + "/0"))
                        .isEmpty()
                && topics.find(id).filter(topic -> topic.name().equals(name)).isEmpty();
    }

    private Set<String> usedTopics() {
        Set<String> names = new HashSet<>(image.topicsByName().keySet());
        names.addAll(withOffsets.values());
        shareMembers.values().forEach(names::addAll);
        Set<String> regexes = new HashSet<>();
        for (var member : members.values()) {
            names.addAll(member.subscribedTopicNames());
            if (member.subscribedTopicRegex() != null
                    && !member.subscribedTopicRegex().isEmpty()) {
                regexes.add(member.subscribedTopicRegex());
            }
        }
        if (!regexes.isEmpty() && !addMatches(regexes, names)) {
            String _ = heap.refuse("topics that match a regular expression");
        }
        resolvedRegexes = regexes;
        return names;
    }

    /** Adds the matching topics that the image lacks. Returns false if the heap has no space for all of them. */
    private boolean addMatches(Set<String> regexes, Set<String> names) {
        List<Pattern> patterns = regexes.stream().map(ClientRegex::compile).toList();
        long room = heap.freeBytes() / TOPIC_BYTES;
        List<String> matches = topics.list()
                .map(Topic::name)
                .filter(name -> !names.contains(name)
                        && image.getTopic(name) == null
                        && patterns.stream().anyMatch(pattern -> pattern.matches(name)))
                .limit(room + 1)
                .toList();
        matches.stream().limit(room).forEach(names::add);
        return matches.size() <= room;
    }

    private void publish(Set<String> names, Map<Uuid, String> deleted) {
        TopicsImage next = image;
        List<Topic> changed = new ArrayList<>();
        for (String name : names) {
            TopicImage known = image.getTopic(name);
            Topic topic = topics.find(name).orElse(null);
            boolean sameId = known != null && topic != null && known.id().equals(topic.id());
            if (known != null && !sameId) {
                // The coordinator notifies subscribers by topic name, and drops offsets by topic id. A made-up id
                // therefore keeps the offsets of a topic that the caller has not listed as deleted.
                Uuid id = known.id();
                deleted.put(
                        deleted.containsKey(id)
                                ? id
                                : new Uuid(~id.getMostSignificantBits(), id.getLeastSignificantBits()),
                        name);
                next = new TopicsImage(
                        next.topicsById().removed(known.id()),
                        next.topicsByName().removed(name));
            }
            if (topic != null && (known == null || !sameId || known.partitions().size() != topic.partitions())) {
                changed.add(topic);
                next = next.including(new TopicImage(
                        name,
                        topic.id(),
                        Maps.asMap(ContiguousSet.closedOpen(0, topic.partitions()), _ -> ANY_PARTITION)));
            }
        }
        if (changed.isEmpty() && deleted.isEmpty()) {
            return;
        }
        MetadataDelta delta = delta(changed, deleted);
        heap.add((long) TOPIC_BYTES
                * (next.topicsById().size() - image.topicsById().size()));
        image = next;
        version++;
        coordinator.accept(delta, metadata(next));
    }

    /** The coordinator takes only ids from a delta, and looks up the names of deleted topics in the delta's base. */
    private MetadataDelta delta(List<Topic> changed, Map<Uuid, String> deleted) {
        TopicsImage base = image;
        for (Map.Entry<Uuid, String> topic : deleted.entrySet()) {
            base = base.including(new TopicImage(topic.getValue(), topic.getKey(), Map.of()));
        }
        MetadataDelta delta =
                new MetadataDelta.Builder().setImage(metadata(base)).build();
        deleted.keySet().forEach(id -> delta.replay(new RemoveTopicRecord().setTopicId(id)));
        changed.forEach(
                topic -> delta.replay(new TopicRecord().setName(topic.name()).setTopicId(topic.id())));
        return delta;
    }

    private MetadataImage metadata(TopicsImage content) {
        MetadataImage empty = MetadataImage.EMPTY;
        return new MetadataImage(
                new MetadataProvenance(version, 0, 0, true),
                empty.features(),
                empty.cluster(),
                content,
                empty.configs(),
                empty.clientQuotas(),
                empty.producerIds(),
                empty.acls(),
                empty.scram(),
                empty.delegationTokens());
    }
}
