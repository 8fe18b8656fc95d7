package io.walnut.simulation.kafka;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.topic.ModelTopic;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.StateVersion;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import jdk.jfr.Event;

/** The consumers of a share group, and the operator of its queues. See "Kafka's share groups" in docs/develop/queues.md. */
public final class ShareGroup implements Activity {
    static final String NAME = "billing";
    static final String QUEUE = "share/" + NAME;
    private static final List<String> TOPICS = List.of("a", Scene.TOPIC);
    private static final String LETTERS = "b";

    /** The locks that the members have acquired. */
    final List<ShareConsumer.Lock> locks = new ArrayList<>();

    /** Changes when a removal of the queue begins or ends. */
    int removals;

    private final Scene scene;
    private final Model model;
    private final List<ShareConsumer> consumers;
    private final SimulatedClient operator;
    private final StandInCoordinator coordinator;

    /** The oldest state from which a fetch can have created the queue of a log; -1 if the operator may have created it. */
    private final Map<ModelLog, Long> earliestStart = new HashMap<>();

    /** When the operator gave a dead-letter log to the topic that begins with a log. */
    private final Map<ModelLog, Long> lettersSince = new HashMap<>();

    public ShareGroup(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        var network = new KafkaNetwork(scene);
        this.consumers = List.of(
                new ShareConsumer(network, this, "Share consumer 1"),
                new ShareConsumer(network, this, "Share consumer 2"));
        this.operator = new SimulatedClient(scene, "The operator of the groups");
        this.coordinator = new StandInCoordinator(scene, operator, this::members);
        model.keptLogs().stream().filter(this::hasQueue).forEach(log -> earliestStart.put(log, -1L));
    }

    private String anyTopic(RandomGenerator random) {
        return scene.anyName(random).replace(LETTERS, "a");
    }

    private List<String> members() {
        return consumers.stream()
                .filter(ShareConsumer::hasSession)
                .map(consumer -> consumer.client.name)
                .toList();
    }

    private boolean hasQueue(ModelLog log) {
        return model.queues.of(log).contains(QUEUE);
    }

    @Override
    public List<Event> events() {
        List<Event> events =
                new ArrayList<>(List.of(operator.event(1, this::operate), operator.event(1, coordinator::work)));
        consumers.forEach(consumer -> events.add(consumer.client.event(3, random -> {
            if (model.version() >= StateVersion.QUEUES) {
                consumer.poll(random, anyTopic(random));
            }
        })));
        return events;
    }

    void fetching(ModelLog log, long appliedIndex) {
        earliestStart.merge(log, appliedIndex, Math::min);
    }

    void delivered(ModelRecord record) {
        // partitions.md: if a log joins a topic, the queues that it lacks "begin at its first record".
        // Bug: share-group-begins-at-the-start.
        check(
                record.log.inheritedQueues.contains(QUEUE) || record.visibleIndex > earliestStart.get(record.log),
                "a share group begins at the end",
                record::toString);
    }

    void fetched(ModelLog log) {
        lettersSince.forEach((first, index) -> check(
                log.createdIndex < model.storedTopicsIndex
                        || log.createdIndex < index
                        || !new ModelTopic(scene.group, Scene.TOPIC)
                                .partitions()
                                .containsAll(List.of(first, log))
                        || !hasQueue(log)
                        || model.queues
                                .info(log, QUEUE, scene.scheduler.millis())
                                .settings()
                                .deadLetterLog()
                                .equals(LETTERS),
                "a new partition has the settings of its topic",
                () -> "the share group drops the failed jobs of " + log.name));
    }

    private void operate(RandomGenerator random) throws Exception {
        String name = anyTopic(random);
        List<ModelLog> logs = new ModelTopic(scene.group, name).logs();
        if (model.version() < StateVersion.QUEUES || logs.isEmpty()) {
            return;
        }
        if (random.nextInt(3) == 0) {
            remove(random, name);
            return;
        }
        var changes = new QueueOperations.Changes(
                OptionalLong.empty(),
                OptionalLong.empty(),
                OptionalLong.empty(),
                OptionalLong.empty(),
                Optional.of(LETTERS));
        operator.say("gives the share group of " + name + " a dead-letter log");
        Reply<?> reply = coordinator.atLeader(random, (node, call) -> {
            model.logs().forEach(log -> earliestStart.put(log, -1L));
            return node.service().queues().configure(call, name, QUEUE, changes, OffsetSpec.START);
        });
        if (reply.ok()) {
            lettersSince.put(logs.getFirst(), model.index());
            if (name.equals(Scene.TOPIC) && logs.size() == 2 && random.nextBoolean()) {
                operator.say("adds a partition");
                var _ = coordinator.atLeader(random, (node, call) -> {
                    node.service().topics().grow(call, TopicName.of(name), 3);
                    return true;
                });
            }
        }
    }

    private void remove(RandomGenerator random, String name) throws Exception {
        boolean asGroup = random.nextBoolean();
        operator.say("removes the share group" + (asGroup ? "" : " of " + name));
        removals++;
        lettersSince.clear();
        long index = model.index();
        List<String> members = members();
        Reply<?> reply = coordinator.atLeader(random, (node, call) -> {
            if (asGroup) {
                node.service().groups().delete(call, QUEUE);
            } else {
                node.service().queues().delete(call, name, QUEUE);
            }
            return true;
        });
        removals++;
        check(
                !reply.ok() || members.isEmpty() || !coordinator.hasAlwaysReportedMembers(),
                "a live member keeps its group in place",
                () -> members + " since entry " + index);
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        ShareConsumer consumer = consumers.getFirst();
        consumer.client.start(random, own -> {
            for (String name : TOPICS) {
                List<ModelLog> logs = new ModelTopic(scene.group, name).logs();
                if (logs.stream().anyMatch(this::hasQueue)) {
                    consumer.drain(own, name);
                    for (ModelLog log : logs) {
                        QueueInfo info = model.queues.info(log, QUEUE, scene.scheduler.millis());
                        // A leader may have renewed a lock, because it has mistaken a jump in time for an outage.
                        check(
                                info.retrying() == 0 && (info.fresh() == 0 || model.limits.holdsBackJobs(log, QUEUE)),
                                "every job ends",
                                () -> log.name + " " + info);
                    }
                }
            }
        });
    }
}
