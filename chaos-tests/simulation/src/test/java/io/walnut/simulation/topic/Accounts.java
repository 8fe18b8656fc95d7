package io.walnut.simulation.topic;

import static io.walnut.node.simulation.BrokenRule.check;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.key.GetOperations;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;

/** Appends on the condition of versions, which may be fresh or many steps old. Each activity on keys has one of these. */
final class Accounts {
    private static final int KEPT = 6;

    private final Scene scene;
    private final List<SeenKey> seen = new ArrayList<>();

    Accounts(Scene scene) {
        this.scene = scene;
    }

    /** Returns false if there is no version. */
    boolean remember(SeenKey key) {
        if (key.version().isEmpty()) {
            return false;
        }
        seen.addFirst(key);
        seen.subList(Math.min(KEPT, seen.size()), seen.size()).clear();
        return true;
    }

    void get(RandomGenerator random, SimulatedClient user, String name, String key) throws InterruptedException {
        var reading = new SeenKey.Reading(new ModelTopic(scene.group, name), key);
        Reply<GetOperations.Versioned> reply = Reply.callAt(
                user,
                user.anyNode(random),
                (node, call) -> node.service()
                        .gets()
                        .get(call, TopicName.of(name), UTF_8.encode(key), Consistency.LINEARIZABLE, null));
        if (reply.ok()
                && remember(reading.returned(
                        reply.value().version(), reply.value().found().isPresent()))) {
            user.say("gets the version of " + key + " in " + name + " at index " + reading.beganIndex());
        }
    }

    /** Creates a key that was absent before a log has lost its oldest records. The keys that are in use are rarely absent for that long. */
    void createAfterTrim(RandomGenerator random, SimulatedClient user, String name) throws InterruptedException {
        String key = "new-" + scene.newValue();
        get(random, user, name, key);
        List<ModelLog> logs = new ModelTopic(scene.group, name)
                .logs().stream().filter(log -> log.live().count() > 1).toList();
        if (seen.isEmpty() || !seen.getFirst().key().equals(key) || logs.isEmpty()) {
            return;
        }
        SeenKey absent = seen.getFirst();
        ModelLog log = Scene.pick(random, logs);
        var kept = new OffsetSpec.Last(log.live().count() - 1);
        user.say("trims " + log.name + " to " + kept);
        var _ = Reply.call(user, 1, (node, call) -> {
            node.service().trims().trim(call, TopicName.of(log.name), kept);
            return true;
        });
        change(user, List.of(absent));
    }

    /** Changes one or two keys that have been read. */
    void change(RandomGenerator random, SimulatedClient user) throws InterruptedException {
        if (seen.isEmpty()) {
            return;
        }
        SeenKey one = random.nextBoolean() ? seen.getFirst() : Scene.pick(random, seen);
        SeenKey other = Scene.pick(random, seen);
        change(
                user,
                random.nextBoolean() && other.topic().equals(one.topic()) && !other.equals(one)
                        ? List.of(one, other)
                        : List.of(one));
    }

    private void change(SimulatedClient user, List<SeenKey> keys) throws InterruptedException {
        SeenKey one = keys.getFirst();
        List<WrittenRecord> records = keys.stream()
                .map(each -> new WrittenRecord(each.key(), scene.newValue()))
                .toList();
        keys.forEach(each -> each.guards(records.getFirst(), records));
        NewBatch batch = NewBatch.of(one.topic().name(), WrittenRecord.encode(records), records.size(), "")
                .withConditions(OptionalLong.empty(), one.topic().epoch())
                .withKeys(NewBatch.Keys.NONE.withVersions(
                        keys.stream().map(SeenKey::version).toList()));
        user.say("appends " + records + " to " + batch.log() + " with the versions from the indexes "
                + keys.stream().map(SeenKey::beganIndex).toList());
        Reply<?> reply =
                Reply.call(user, 1, (node, call) -> node.service().router().append(call, batch));
        user.say("gets " + (reply.ok() ? "an acknowledgement" : reply.code()));
        check(
                reply.code() != Code.KEY_MISMATCH || !keys.stream().allMatch(SeenKey::mustHold),
                "a version holds while its key is unchanged",
                reply::toString);
    }
}
