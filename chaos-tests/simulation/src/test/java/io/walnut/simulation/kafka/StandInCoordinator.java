package io.walnut.simulation.kafka;

import static io.walnut.node.simulation.BrokenRule.check;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.node.service.coordinator.CoordinatorLog;
import io.walnut.node.service.coordinator.KafkaGroups;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ReadCheck;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.record.BatchWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * Takes the place of Kafka's group coordinator, which has real threads, and judges what the service layer does for a coordinator. It knows
 * the members of the share group, and has one consumer group in its memory.
 */
final class StandInCoordinator implements KafkaGroups {
    private static final String GROUP = "shop";
    private static final String LOG = "coordinator";

    private final Scene scene;
    private final Model model;
    private final SimulatedClient client;
    private final Supplier<List<String>> shareMembers;
    private final Map<String, Long> offsets = new TreeMap<>();
    private boolean hasMember;
    private boolean reportedNoShareMember;
    private CoordinatorLog previous;

    StandInCoordinator(Scene scene, SimulatedClient client, Supplier<List<String>> shareMembers) {
        this.scene = scene;
        this.model = scene.model;
        this.client = client;
        this.shareMembers = shareMembers;
    }

    <T> Reply<T> atLeader(RandomGenerator random, SimulatedClient.Request<T> request) throws InterruptedException {
        reportedNoShareMember = false;
        return Reply.callAt(client, scene.group.leader().orElse(client.anyNode(random)), (node, call) -> {
            node.service().groups().include(this);
            return request.send(node, call);
        });
    }

    /** Returns false if the share group was found empty during the last call. */
    boolean hasAlwaysReportedMembers() {
        return !reportedNoShareMember;
    }

    void work(RandomGenerator random) throws Exception {
        if (model.version() >= StateVersion.SETTINGS) {
            if (random.nextBoolean()) {
                manageGroup(random);
            } else {
                takeOverLog(random);
            }
        }
    }

    private void manageGroup(RandomGenerator random) throws Exception {
        String name = ConsumerGroup.KAFKA_PREFIX + GROUP;
        ModelLog log = model.find(scene.anyLog(random)).orElse(null);
        if (log == null) {
            return;
        }
        offsets.clear();
        offsets.put(log.name, log.start);
        hasMember = random.nextInt(3) == 0;
        boolean deletes = random.nextInt(3) == 0;
        long index = model.index();
        client.say((deletes ? "deletes" : "moves") + " the group " + name);
        record Seen(ConsumerGroup group, Boolean active) {}
        Reply<Seen> seen = atLeader(
                random,
                (node, call) -> new Seen(
                        node.service().groups().describe(call, name),
                        node.service().groups().activity(call, Set.of(name)).get(name)));
        Reply<Boolean> change = atLeader(random, (node, call) -> {
            if (deletes) {
                node.service().groups().delete(call, name);
            } else {
                var _ = node.service().groups().seek(call, name, "", OffsetSpec.END, false);
            }
            return true;
        });
        if (seen.ok() && change.isFinal() && index == model.index()) {
            ConsumerGroup group = seen.value().group;
            check(
                    group.kind() == ConsumerGroup.Kind.KAFKA
                            && group.aliveMembers() == (hasMember ? 1 : 0)
                            && Objects.equals(seen.value().active, hasMember)
                            && group.positions().stream()
                                    .map(at -> List.of(at.log(), at.offset(), at.lag()))
                                    .toList()
                                    .equals(List.of(List.of(
                                            log.name, log.start, log.live().count())))
                            && change.code() == (hasMember ? Code.REFUSED : null)
                            && (hasMember
                                    ? offsets.equals(Map.of(log.name, log.start))
                                    : deletes
                                            ? offsets.isEmpty()
                                            : log.live()
                                                    .noneMatch(record -> record.offset >= offsets.get(log.name)
                                                            != record.offset >= log.stableOffset())),
                    "a Kafka group is managed like any other",
                    () -> change + " has turned " + group + " into " + offsets);
        }
    }

    /** A new coordinator must find every write that was acknowledged to its predecessors, and must fence them off. */
    private void takeOverLog(RandomGenerator random) throws Exception {
        List<WrittenRecord> records = Stream.generate(() -> new WrittenRecord(null, scene.newValue()))
                .limit(4)
                .toList();
        var expected = new ReadCheck(model);
        client.say("takes over the log " + LOG);
        var _ = atLeader(random, (node, _) -> {
            CoordinatorLog log = node.service().coordinators().takeOver(LOG).get();
            CoordinatorLog fenced = previous;
            previous = log;
            if (node.hasCrashed()) {
                return false;
            }
            load(log, expected);
            if (fenced != null && fenced.writerEpoch() < log.writerEpoch()) {
                model.promises.refused(records.subList(0, 1));
                var _ = fenced.append(batchOf(records.getFirst()));
            }
            // Two batches are in flight together, and the third begins another epoch.
            List<CompletableFuture<AppendReceipt>> receipts =
                    new ArrayList<>(List.of(log.append(batchOf(records.get(1))), log.append(batchOf(records.get(2)))));
            var _ = receipts.getLast().get();
            receipts.add(log.append(batchOf(records.get(3))));
            for (int i = 0; i < receipts.size(); i++) {
                var _ = model.promises.acknowledged(
                        LOG, receipts.get(i).get().firstOffset(), List.of(records.get(i + 1)));
            }
            check(
                    !log.isFenced() || model.log(log.inherited().id()).writerEpoch > log.writerEpoch(),
                    "only a later coordinator fences one",
                    () -> LOG);
            return true;
        });
    }

    private void load(CoordinatorLog log, ReadCheck expected) throws ServiceException {
        LogInfo inherited = log.inherited();
        ModelLog known = model.log(inherited.id());
        expected.end(known, inherited.endOffset());
        check(
                log.openTransactions().isEmpty()
                        && log.countRecords(0, inherited.endOffset())
                                == known.records.headMap(inherited.endOffset()).size(),
                "a coordinator inherits all records",
                inherited::toString);
        for (long from = inherited.startOffset(); from < inherited.endOffset(); ) {
            List<Runnable> releases = new ArrayList<>();
            try {
                RecordPage page = log.read(from, releases::add);
                SortedMap<Long, WrittenRecord> found = new TreeMap<>();
                page.runs()
                        .forEach(run -> found.put(
                                run.baseOffset(),
                                WrittenRecord.decode(run.bytes()).getFirst()));
                expected.page(known, from, page.nextOffset(), found);
                from = page.nextOffset();
            } finally {
                releases.forEach(Runnable::run);
            }
        }
    }

    private static BatchWriter batchOf(WrittenRecord record) {
        var batch = new BatchWriter();
        batch.put(null, record.value().getBytes(UTF_8), List.of(), BatchWriter.BATCH_TIME, BatchWriter.FOR_EVER);
        return batch;
    }

    @Override
    public Map<String, Boolean> list(CallContext call) {
        return offsets.isEmpty() ? Map.of() : Map.of(GROUP, hasMember);
    }

    @Override
    public String cursorName(String group) {
        return "kafka/" + group;
    }

    @Override
    public Optional<State> describe(CallContext call, String group) {
        List<ConsumerGroup.Member> members =
                hasMember ? List.of(new ConsumerGroup.Member("member", true, "")) : List.of();
        return Optional.of(new State(members, Map.copyOf(offsets), Map.of()))
                .filter(_ -> list(call).containsKey(group));
    }

    @Override
    public List<ConsumerGroup.Member> shareMembers(CallContext call, String queue) {
        if (!queue.equals(ShareGroup.QUEUE)) {
            return List.of();
        }
        reportedNoShareMember |= shareMembers.get().isEmpty();
        return shareMembers.get().stream()
                .map(name -> new ConsumerGroup.Member(name, true, ""))
                .toList();
    }

    @Override
    public Optional<String> groupReading(CallContext call, String log) {
        return Optional.empty();
    }

    @Override
    public Optional<String> shareGroupWithHash(CallContext call, String queue) {
        return Optional.empty();
    }

    @Override
    public void commit(CallContext call, String group, Map<String, Long> moved) {
        offsets.putAll(moved);
    }

    @Override
    public void delete(CallContext call, String group) {
        offsets.clear();
    }
}
