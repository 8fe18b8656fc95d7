package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.NodeService;
import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.log.TopicName;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.command.Command;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;

/** Fills the disks of a calm cluster, and tries each kind of call. See "Full disks" in docs/operate/operations.md. */
public final class FullDisks implements Activity {
    private static final String LOG = "full";
    private static final String TOPIC = "full-topic";
    private static final String TRANSACTION = "full-transaction";

    /** The leader learns within a second that a disk is full, or has space again. */
    private static final Duration NOTICE = Duration.ofMillis(1500);

    private final Scene scene;
    private final SimulatedClient client;

    private interface Change {
        void make(NodeService service, CallContext call) throws Exception;
    }

    public FullDisks(Scene scene) {
        this.scene = scene;
        this.client = new SimulatedClient(scene, "The client of full disks");
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        client.start(random, _ -> {
            works("creates its log", (service, call) -> service.logs().create(call, LOG, Map.of(), true));
            works("creates its topic", (service, call) -> service.topics().create(call, TOPIC, 1, Map.of(), 0));
            ProducerEpoch producer =
                    client.call((node, call) -> node.service().transactions().init(call, TRANSACTION, 60_000, null));

            SimulatedNode leader = scene.group.leader().orElseThrow();
            fill(scene.group.nodes.stream()
                    .filter(node -> !node.equals(leader))
                    .limit(1)
                    .toList());
            works("appends with one full disk", this::append);

            fill(scene.group.nodes);
            tryAdding(producer);
            tryFreeing();

            fill(List.of());
            works("creates its log again", (service, call) -> service.logs().create(call, LOG, Map.of(), false));
            works("appends", this::append);
        });
    }

    private void fill(List<SimulatedNode> full) throws InterruptedException {
        scene.group.nodes.forEach(node -> node.diskFull = full.contains(node));
        client.environment.sleep(NOTICE);
    }

    private void tryAdding(ProducerEpoch producer) throws Exception {
        fails("appends", this::append);
        fails(
                "appends atomically",
                (service, call) -> service.appends().appendAll(call, List.of(batch()), List.of(move(0))));
        fails("creates a log", (service, call) -> service.logs().create(call, LOG + "-new", Map.of(), false));
        fails("creates a topic", (service, call) -> service.topics().create(call, TOPIC + "-new", 2, Map.of(), 0));
        fails("grows its topic", (service, call) -> service.topics().grow(call, TopicName.of(TOPIC), 2));
        fails(
                "joins a transaction",
                (service, call) -> service.transactions().join(call, TRANSACTION, producer, List.of(LOG)));
    }

    private void tryFreeing() throws Exception {
        LogInfo log = client.describe(LOG);
        Scan _ = client.read(scene.group.leader().orElseThrow(), log, 0, 0);
        works("moves a cursor", (service, call) -> service.cursors().commit(call, log.id(), move(1)));
        works("leases a cursor", (service, call) -> service.cursors().lease(call, LOG, log.id(), "leased", "me", 1, 0));
        works("removes a cursor", (service, call) -> service.cursors().remove(call, log.id(), move(0)));
        works(
                "sets a limit",
                (service, call) -> service.alters().alter(call, LOG, log.id(), Map.of(Setting.MAX_RECORDS, 5L)));
        works("trims", (service, call) -> service.trims().trim(call, LOG, log.id(), 1));
        works("deletes its log", (service, call) -> service.deletes().delete(call, LOG, log.id(), false));
        works("deletes its topic", (service, call) -> service.deletes().delete(call, TopicName.of(TOPIC)));
    }

    private void append(NodeService service, CallContext call) throws Exception {
        service.appends().append(call, batch()).get();
    }

    private NewBatch batch() {
        return client.batch(LOG, List.of(new WrittenRecord(null, scene.newValue())), null, OptionalLong.empty());
    }

    private static CursorUpdate move(long offset) {
        return new CursorUpdate(LOG, "reader", offset, OptionalLong.empty(), Command.NO_EPOCH);
    }

    private void works(String predicate, Change change) throws Exception {
        Reply<Boolean> reply = make(predicate, change);
        check(reply.ok(), "full disks refuse only what adds data", () -> predicate + ": " + reply);
    }

    private void fails(String predicate, Change change) throws Exception {
        Reply<Boolean> reply = make(predicate, change);
        check(reply.code() == Code.STORAGE_FULL, "full disks refuse what adds data", () -> predicate + ": " + reply);
    }

    private Reply<Boolean> make(String predicate, Change change) throws InterruptedException {
        client.say(predicate);
        return Reply.call(client, 1, (node, call) -> {
            change.make(node.service(), call);
            return true;
        });
    }
}
