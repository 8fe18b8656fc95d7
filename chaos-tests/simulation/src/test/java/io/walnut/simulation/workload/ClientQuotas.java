package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;

/** In some seeds, clients have quotas that only a greedy one reaches. See "Quotas" in docs/develop/log-settings.md. */
public final class ClientQuotas implements Activity {
    private static final long BYTES_PER_SECOND = 256 << 10;
    private static final int REQUESTS_PER_SECOND = 500;
    private static final int RECORD_BYTES = 48 << 10;
    private static final String LOG = "greedy";

    private final Scene scene;
    private final SimulatedClient greedy;
    private final SimulatedClient modest;

    public ClientQuotas(Scene scene) {
        this.scene = scene;
        this.greedy = new SimulatedClient(scene, "The greedy client");
        this.modest = new SimulatedClient(scene, "The modest client");
    }

    /** Returns the settings of the nodes. */
    public static Map<String, String> choose(RandomGenerator random) {
        return random.nextInt(4) > 0
                ? Map.of()
                : Map.of(
                        "quota.client-bytes",
                        BYTES_PER_SECOND + "B",
                        "quota.client-requests",
                        "" + REQUESTS_PER_SECOND);
    }

    static boolean applyIn(Scene scene) {
        return scene.group.settings.containsKey("quota.client-bytes");
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        if (applyIn(scene)) {
            greedy.start(random, _ -> {
                LogInfo log = greedy.call((node, call) -> node.service().logs().create(call, LOG, Map.of(), false))
                        .log();
                append();
                read(log);
                repeat("calls", (node, call) -> node.service().logs().find(call, LOG, Consistency.LOCAL));
                take();
                greedy.environment.sleep(Duration.ofSeconds(1));
                greedy.call((node, call) -> {
                    node.service().deletes().delete(call, LOG, log.id(), false);
                    return null;
                });
            });
        }
    }

    private void append() throws Exception {
        greedy.say("appends as fast as it can");
        long beganMs = scene.scheduler.millis();
        long bytes = 0;
        for (int left = 12; left > 0; left--) {
            NewBatch batch = batch(greedy, RECORD_BYTES);
            greedy.call(
                    1,
                    scene.reasons(),
                    (node, call) -> node.service().appends().append(call, batch).get());
            bytes += RECORD_BYTES;
        }
        checkRate("appended bytes", bytes - RECORD_BYTES, BYTES_PER_SECOND, beganMs);

        // The batch after a large one would have to wait for more than 250 ms.
        NewBatch large = batch(greedy, 8 * RECORD_BYTES);
        NewBatch next = batch(greedy, 1);
        Reply<?> reply = Reply.call(greedy, 1, (node, call) -> {
            var first = node.service().appends().append(call, large);
            try {
                return node.service().appends().append(call, next).get();
            } finally {
                first.get();
            }
        });
        check(reply.code() == Code.OVERLOADED, "a client keeps its quotas", reply::toString);
        modest.appendOnce(1, batch(modest, 1));
    }

    private void read(LogInfo log) throws Exception {
        greedy.say("reads as fast as it can");
        long beganMs = scene.scheduler.millis();
        for (int offset = 0; offset < 12; offset++) {
            Scan _ = greedy.read(scene.group.leader().orElseThrow(), log, offset, 1);
        }
        checkRate("read bytes", 11L * RECORD_BYTES, BYTES_PER_SECOND, beganMs);
    }

    private void take() throws Exception {
        var none = OptionalLong.empty();
        var defaults = new QueueOperations.Changes(none, none, none, none, Optional.empty());
        greedy.call((node, call) -> node.service().queues().configure(call, LOG, "q", defaults, OffsetSpec.END));
        var demand = new JobOperations.Demand(1, JobOperations.MAX_BYTES, 1000, 0);
        repeat("takes", (node, call) -> node.service().jobs().take(call, LOG, "q", demand));
    }

    private void repeat(String what, SimulatedClient.Request<?> request) throws Exception {
        greedy.say(what + " as fast as it can");
        int calls = 2 * REQUESTS_PER_SECOND;
        long beganMs = scene.scheduler.millis();
        greedy.call((node, call) -> {
            for (int i = 0; i < calls; i++) {
                request.send(node, call);
            }
            return null;
        });
        checkRate(what, calls - 1, REQUESTS_PER_SECOND, beganMs);
    }

    private NewBatch batch(SimulatedClient client, int bytes) {
        var record = new WrittenRecord(null, scene.newValue() + " ".repeat(bytes));
        return client.batch(LOG, List.of(record), null, OptionalLong.empty());
    }

    /** The amount leaves out the last request, which is paid for afterwards. A client can save up one second of its quota. */
    private void checkRate(String what, long amount, long perSecond, long beganMs) {
        long tookMs = scene.scheduler.millis() - beganMs;
        check(
                amount <= perSecond * (tookMs + 1_001) / 1_000,
                "a client keeps its quotas",
                () -> amount + " " + what + " in " + tookMs + " ms");
    }
}
