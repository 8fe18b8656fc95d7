package io.walnut.simulation.kafka;

import static io.walnut.node.simulation.BrokenRule.check;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelQueues.JobState;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.topic.ModelTopic;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.simulation.workload.SmallHeap;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import org.apache.kafka.common.message.ShareAcknowledgeRequestData;
import org.apache.kafka.common.message.ShareFetchRequestData;
import org.apache.kafka.common.message.ShareFetchResponseData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.ShareAcknowledgeRequest;
import org.apache.kafka.common.requests.ShareAcknowledgeResponse;
import org.apache.kafka.common.requests.ShareFetchRequest;
import org.apache.kafka.common.requests.ShareFetchResponse;
import org.apache.kafka.common.requests.ShareRequestMetadata;

/** A member of a share group. It has one session at a time, and checks each answer against the jobs of the model. */
final class ShareConsumer {
    // Kafka's defaults.
    private static final long LOCK_MS = 30_000;
    private static final int MAX_ATTEMPTS = 5;

    private static final short VERSION = 2;

    final SimulatedClient client;
    private final Scene scene;
    private final Model model;
    private final KafkaNetwork network;
    private final ShareGroup group;
    private final Map<ModelRecord, Lock> held = new LinkedHashMap<>();
    private KafkaNetwork.SimulatedConnection connection;
    private List<ModelLog> partitions;
    private String firstName;
    private int epoch;

    enum Answer {
        ACCEPT(1),
        RELEASE(2),
        REJECT(3),
        RENEW(4);

        final byte type;

        Answer(int type) {
            this.type = (byte) type;
        }
    }

    /** The state of the cluster when a request was sent. */
    record Moment(long timeMs, long index, long term, int removals, String node) {
        /** For a lock about which the model knows nothing. */
        static final Moment UNKNOWN = new Moment(0, -1, -1, 0, "");
    }

    record Lock(ModelRecord record, long receipt, Moment asked) {}

    ShareConsumer(KafkaNetwork network, ShareGroup group, String name) {
        this.network = network;
        this.scene = network.scene;
        this.model = scene.model;
        this.group = group;
        this.client = new SimulatedClient(scene, name);
    }

    boolean hasSession() {
        return connection != null;
    }

    void poll(RandomGenerator random, String topic) throws Exception {
        // A consumer that always fails brings its jobs to their last attempts.
        List<Answer> answers = random.nextInt(4) == 0 ? List.of(Answer.RELEASE) : List.of(Answer.values());
        for (int left = answers.size() == 1 ? 6 : 1 + random.nextInt(3); left > 0 && connect(random, topic); left--) {
            Map<ModelRecord, Answer> chosen = new LinkedHashMap<>();
            held.keySet().stream()
                    .filter(_ -> random.nextInt(6) > 0)
                    .forEach(record -> chosen.put(record, Scene.pick(random, answers)));
            if (epoch > 0 && (chosen.containsValue(Answer.RENEW) || random.nextInt(3) == 0)) {
                acknowledge(
                        chosen, !chosen.containsValue(Answer.RENEW) && random.nextInt(4) == 0, random.nextInt(10) == 0);
            } else {
                fetch(
                        chosen,
                        1 + random.nextInt(6),
                        Scene.pick(random, List.of(1, 1 << 20, 1 << 20)),
                        random.nextInt(3) == 0 ? random.nextInt(1500) : 0);
            }
        }
        if (random.nextInt(8) == 0) {
            disconnect();
        }
    }

    /** Accepts all records of a topic. */
    void drain(RandomGenerator random, String topic) throws Exception {
        disconnect();
        for (int fruitless = 0;
                fruitless < 3 && connect(random, topic);
                fruitless = held.isEmpty() ? fruitless + 1 : 0) {
            Map<ModelRecord, Answer> all = new LinkedHashMap<>();
            held.keySet().forEach(record -> all.put(record, Answer.ACCEPT));
            fetch(all, 500, 1 << 20, 100);
        }
        disconnect();
    }

    private boolean connect(RandomGenerator random, String topic) {
        SimulatedNode node = scene.group
                .leader()
                .filter(_ -> scene.calm || random.nextInt(20) > 0)
                .orElse(client.anyNode(random));
        if (hasSession()
                && (!connection.server.node().equals(node)
                        || connection.server.hasCrashed()
                        || !partitions.getFirst().existsAs(firstName))) {
            disconnect();
        }
        String name = hasSession() ? partitions.getFirst().name.replace("/0", "") : topic;
        List<ModelLog> logs = new ModelTopic(scene.group, name).logs();
        if (logs.isEmpty() || !node.isRunning()) {
            return false;
        }
        partitions = logs;
        firstName = logs.getFirst().name;
        if (!hasSession()) {
            connection = network.new SimulatedConnection(client, node.running().orElseThrow());
            epoch = ShareRequestMetadata.INITIAL_EPOCH;
        }
        return true;
    }

    void disconnect() {
        if (hasSession()) {
            client.say("closes its connection");
            connection.close();
            connection = null;
            held.clear();
        }
    }

    /** The answer is empty if the session has ended. */
    private Optional<AbstractResponse> exchange(AbstractRequest request) throws Exception {
        connection.broken = scene.scheduler.random().nextDouble() < scene.lossRate / 2;
        Optional<AbstractResponse> response = connection.send(request).get();
        epoch++;
        Errors error = response.map(each -> each instanceof ShareFetchResponse fetch
                        ? fetch.error()
                        : ((ShareAcknowledgeResponse) each).error())
                .orElse(Errors.NONE);
        check(error == Errors.NONE, "a share session lasts as long as its connection", error::name);
        if (response.isEmpty()) {
            client.say("gets no answer");
            disconnect();
        }
        return response;
    }

    private Moment now() {
        return new Moment(
                scene.scheduler.millis(),
                model.index(),
                scene.group.entry(scene.group.commitIndex()).term(),
                group.removals,
                connection.server.node().id);
    }

    /** Returns whether a lock that was taken after a moment must still hold. */
    private boolean isUndisturbedSince(Moment moment) {
        return now().term == moment.term
                && now().removals == moment.removals
                && now().timeMs + model.clocks.slackSince(moment.index) < moment.timeMs + LOCK_MS;
    }

    private Optional<JobState> jobOf(ModelRecord record) {
        return model.queues
                .stateOf(record.log.id, ShareGroup.QUEUE, record.offset)
                .filter(_ -> record.isLive());
    }

    private boolean isStillLocked(Lock lock) {
        return jobOf(lock.record)
                .filter(job -> job.locked() && job.receipt() == lock.receipt)
                .isPresent();
    }

    // ---- Fetches

    private void fetch(Map<ModelRecord, Answer> answers, int maxRecords, int maxBytes, int waitMs) throws Exception {
        var topic = new ShareFetchRequestData.FetchTopic().setTopicId(connection.topicId(partitions.getFirst()));
        for (ModelLog log : partitions) {
            var partition = new ShareFetchRequestData.FetchPartition().setPartitionIndex(partitions.indexOf(log));
            ranges(answers, log)
                    .forEach((first, types) -> partition
                            .acknowledgementBatches()
                            .add(new ShareFetchRequestData.AcknowledgementBatch()
                                    .setFirstOffset(first)
                                    .setLastOffset(first + types.size() - 1)
                                    .setAcknowledgeTypes(compact(types))));
            topic.partitions().add(partition);
            group.fetching(log, connection.server.member().appliedIndex());
        }
        var data = new ShareFetchRequestData()
                .setGroupId(ShareGroup.NAME)
                .setMemberId(client.name)
                .setShareSessionEpoch(epoch)
                .setMaxRecords(maxRecords)
                .setMaxBytes(maxBytes)
                .setMaxWaitMs(waitMs);
        data.topics().add(topic);
        Moment asked = now();
        client.say("fetches " + partitions.getFirst().name + " at " + connection.server.node().id
                + (answers.isEmpty() ? "" : " with " + answers));
        if (!(exchange(new ShareFetchRequest(data, VERSION)).orElse(null) instanceof ShareFetchResponse response)) {
            return;
        }
        Map<ModelLog, ShareFetchResponseData.PartitionData> parts = new LinkedHashMap<>();
        for (var part : response.data().responses().stream()
                .flatMap(each -> each.partitions().stream())
                .toList()) {
            if (part.partitionIndex() < partitions.size()) {
                parts.put(partitions.get(part.partitionIndex()), part);
            } else if (scene.model
                    .named(Scene.TOPIC + "/" + part.partitionIndex(), asked.index)
                    .findAny()
                    .isEmpty()) {
                // partitions.md: a client that "knows a partition behind a gap goes on using its log".
                // Bug: share-fetch-ignores-a-missing-partition.
                check(part.errorCode() != Errors.NONE.code(), "what must be refused is refused", part::toString);
            }
        }
        List<Integer> attempts = new ArrayList<>();
        for (ModelLog log : partitions) {
            var part = parts.getOrDefault(log, new ShareFetchResponseData.PartitionData());
            judgeAnswers(log, answers, Errors.forCode(part.acknowledgeErrorCode()), asked, false);
            attempts.addAll(receive(log, part, asked));
            if (isFree(log, Errors.forCode(part.errorCode())) && isUndisturbedSince(asked)) {
                requireEarlierTermsUndone(log, asked);
                group.fetched(log);
            }
        }
        check(attempts.size() <= maxRecords, "a fetch keeps its limit", attempts::toString);
        check(
                attempts.size() == 1 || !attempts.contains(MAX_ATTEMPTS),
                "the last attempt is made alone",
                attempts::toString);
    }

    /** Returns whether there is no error. Kafka's client would end after one that it cannot retry. */
    private boolean isFree(ModelLog log, Errors error) {
        check(
                error == Errors.NONE
                        || (BrokerConnections.isRetriable(error) && !scene.calm)
                        || (error == Errors.POLICY_VIOLATION && SmallHeap.mayRefuse(scene)),
                "each error has a reason",
                () -> client.name + " gets " + error + " for " + log.name);
        return error == Errors.NONE;
    }

    /** Returns the attempt of each acquired record. */
    private List<Integer> receive(ModelLog log, ShareFetchResponseData.PartitionData part, Moment asked) {
        Map<Long, WrittenRecord> found = new HashMap<>();
        for (var fetched : ShareFetchResponse.recordsOrFail(part).records()) {
            found.put(fetched.offset(), new WrittenRecord(text(fetched.key()), text(fetched.value())));
        }
        List<Integer> attempts = new ArrayList<>();
        for (ShareFetchResponseData.AcquiredRecords range : part.acquiredRecords()) {
            for (long offset = range.firstOffset(); offset <= range.lastOffset(); offset++) {
                attempts.add((int) range.deliveryCount());
                if (!log.exists() || log.namedIndex > asked.index) {
                    continue; // the answer may come from a new partition with the same number
                }
                ModelRecord record = log.records.get(offset);
                WrittenRecord payload = found.get(offset);
                check(
                        record != null
                                && (payload == null
                                        ? !record.isLive()
                                        : payload.equals(
                                                new WrittenRecord(record.payload.key(), record.payload.value()))),
                        "a job has its record",
                        () -> payload + ", expected " + record);
                client.say("takes " + record + " in attempt " + range.deliveryCount());
                group.delivered(record);
                JobState job = jobOf(record).orElse(null);
                if (record.isLive() && isUndisturbedSince(asked)) {
                    check(
                            job != null && job.locked() && job.attempts() == range.deliveryCount(),
                            "a share consumer gets only what is locked for it",
                            () -> record + " " + job);
                    var lock = new Lock(record, job.receipt(), asked);
                    held.put(record, lock);
                    group.locks.add(lock);
                } else {
                    held.put(record, new Lock(record, 0, Moment.UNKNOWN));
                }
            }
        }
        return attempts;
    }

    private static String text(ByteBuffer bytes) {
        return bytes == null ? null : UTF_8.decode(bytes).toString();
    }

    /** A session stays at its node, so a leader delivers again the records that sessions at other nodes have acquired. */
    private void requireEarlierTermsUndone(ModelLog log, Moment asked) {
        if (scene.group.leader().filter(leader -> leader.id.equals(asked.node)).isEmpty()) {
            return; // a deposed leader that has nothing to deliver does not notice the locks of its successor
        }
        group.locks.removeIf(lock -> !isStillLocked(lock));
        group.locks.forEach(lock -> check(
                !lock.record.log.equals(log) || lock.asked.node.equals(asked.node),
                "a new leader takes back the locks of share sessions",
                lock::toString));
    }

    // ---- Acknowledgements

    /** @param strays whether to also acknowledge an offset that this member does not hold */
    private void acknowledge(Map<ModelRecord, Answer> answers, boolean closes, boolean strays) throws Exception {
        var topic = new ShareAcknowledgeRequestData.AcknowledgeTopic()
                .setTopicId(connection.topicId(partitions.getFirst()));
        for (ModelLog log : partitions) {
            var partition =
                    new ShareAcknowledgeRequestData.AcknowledgePartition().setPartitionIndex(partitions.indexOf(log));
            NavigableMap<Long, List<Byte>> ranges = ranges(answers, log);
            if (strays) {
                ranges.put(log.end + 1000, List.of(Answer.ACCEPT.type));
            }
            ranges.forEach((first, types) -> partition
                    .acknowledgementBatches()
                    .add(new ShareAcknowledgeRequestData.AcknowledgementBatch()
                            .setFirstOffset(first)
                            .setLastOffset(first + types.size() - 1)
                            .setAcknowledgeTypes(compact(types))));
            if (!ranges.isEmpty()) {
                topic.partitions().add(partition);
            }
        }
        var data = new ShareAcknowledgeRequestData()
                .setGroupId(ShareGroup.NAME)
                .setMemberId(client.name)
                .setShareSessionEpoch(closes ? ShareRequestMetadata.FINAL_EPOCH : epoch)
                .setIsRenewAck(answers.containsValue(Answer.RENEW));
        data.topics().add(topic);
        Moment asked = now();
        client.say("acknowledges " + answers + (strays ? " and offsets that it does not hold" : "")
                + (closes ? " and ends its session" : ""));
        if (!(exchange(new ShareAcknowledgeRequest(data, VERSION)).orElse(null)
                instanceof ShareAcknowledgeResponse response)) {
            return;
        }
        response.data()
                .responses()
                .forEach(each -> each.partitions()
                        .forEach(part -> judgeAnswers(
                                partitions.get(part.partitionIndex()),
                                answers,
                                Errors.forCode(part.errorCode()),
                                asked,
                                strays)));
        if (closes) {
            boolean undisturbed = isUndisturbedSince(asked)
                    && scene.group
                            .leader()
                            .filter(connection.server.node()::equals)
                            .isPresent()
                    && now().timeMs < asked.timeMs + 1000;
            // The locks in a deleted log wait for its undelete, which the model of the queues judges.
            Collection<Lock> locks = held.values().stream()
                    .filter(lock -> lock.record.log.exists() && lock.record.log.namedIndex <= asked.index)
                    .toList();
            // A release is all or nothing for the adjacent records of one fetch.
            check(
                    !undisturbed
                            || !locks.stream().allMatch(lock -> isUndisturbedSince(lock.asked) && lock.record.isLive())
                            || locks.stream().noneMatch(this::isStillLocked),
                    "the end of a session releases its records",
                    locks::toString);
            disconnect();
        }
    }

    /** Returns the acknowledgement types of each run of adjacent offsets, keyed by its first offset. */
    private static NavigableMap<Long, List<Byte>> ranges(Map<ModelRecord, Answer> answers, ModelLog log) {
        NavigableMap<Long, List<Byte>> ranges = new TreeMap<>();
        answers.keySet().stream()
                .filter(record -> record.log.equals(log))
                .sorted(Comparator.comparingLong(record -> record.offset))
                .forEach(record -> {
                    if (ranges.isEmpty()
                            || ranges.lastKey() + ranges.lastEntry().getValue().size() != record.offset) {
                        ranges.put(record.offset, new ArrayList<>());
                    }
                    ranges.lastEntry().getValue().add(answers.get(record).type);
                });
        return ranges;
    }

    private static List<Byte> compact(List<Byte> types) {
        return Set.copyOf(types).size() == 1 ? List.of(types.getFirst()) : types;
    }

    private void judgeAnswers(
            ModelLog log, Map<ModelRecord, Answer> answers, Errors error, Moment asked, boolean strays) {
        List<Lock> locks = answers.keySet().stream()
                .filter(record -> record.log.equals(log))
                .map(held::remove)
                .toList();
        if (error == Errors.INVALID_RECORD_STATE) {
            check(
                    strays || locks.stream().anyMatch(lock -> !isUndisturbedSince(lock.asked) || !lock.record.isLive()),
                    "each error has a reason",
                    () -> client.name + " gets " + error + " for " + locks);
        } else if (isFree(log, error)) {
            check(!strays, "a member acknowledges only what it holds", () -> log.name);
            for (Lock lock : locks) {
                Answer answer = answers.get(lock.record);
                JobState job = jobOf(lock.record)
                        .filter(_ -> isUndisturbedSince(lock.asked))
                        .orElse(null);
                check(
                        job == null || hasEffect(answer, lock, job, asked),
                        "an acknowledgement takes effect",
                        () -> answer + " of " + lock + " has left " + job);
                if (answer == Answer.RENEW && job != null) {
                    held.putIfAbsent(lock.record, new Lock(lock.record, lock.receipt, asked));
                }
            }
        }
    }

    /** A released job may already have been taken again. */
    private boolean hasEffect(Answer answer, Lock lock, JobState job, Moment asked) {
        boolean sameDelivery = job.receipt() == lock.receipt;
        return switch (answer) {
            case ACCEPT -> sameDelivery && job.ended() && !job.rejected();
            case RELEASE ->
                !sameDelivery || (!job.locked() && !job.rejected() && (!job.ended() || job.attempts() == MAX_ATTEMPTS));
            case REJECT -> sameDelivery && job.rejected();
            case RENEW ->
                sameDelivery
                        && !job.ended()
                        && (!job.locked()
                                || job.dueMs() + model.clocks.slackSince(asked.index) >= asked.timeMs + LOCK_MS);
        };
    }
}
