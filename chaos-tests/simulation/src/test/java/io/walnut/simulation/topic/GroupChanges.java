package io.walnut.simulation.topic;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.GroupOperations;
import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.logs.command.Command;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.random.RandomGenerator;

/** Moves and removes one group in a topic. See "Groups" and "Replaying dead letters" in docs/develop/consumers.md. */
final class GroupChanges {
    private static final String GROUP = "audit";
    static final String ROSTER = "workers/" + GROUP;
    private static final long LEASE_MS = 3000;

    private final Scene scene;
    private final Model model;
    private final ModelTopic topic;
    private final PredictedCalls calls;

    /** Until when a worker may be alive. A restored cluster may have a live worker from the start. */
    private long workerEndsMs;

    GroupChanges(Scene scene, ModelTopic topic, PredictedCalls calls) {
        this.scene = scene;
        this.model = scene.model;
        this.topic = topic;
        this.calls = calls;
        this.workerEndsMs = model.find(ROSTER).isPresent() ? latestEndOfLease() : 0;
    }

    private long latestEndOfLease() {
        return scene.scheduler.millis() + LEASE_MS + model.clocks.totalSlack();
    }

    void change(RandomGenerator random) throws Exception {
        if (workerEndsMs > 0 && scene.scheduler.millis() - model.clocks.totalSlack() <= workerEndsMs) {
            return;
        }
        switch (random.nextInt(positions().isEmpty() ? 3 : 10)) {
            case 0, 1 -> commit(random);
            case 2, 3, 4, 5 -> seek(random);
            case 6 -> remove(random);
            case 7 -> replay(random);
            default -> work(random);
        }
    }

    /** By the names of the logs, including those that follow a gap in the topic's numbers. */
    private Map<String, Long> positions() {
        Map<String, Long> positions = new TreeMap<>();
        model.logs().stream()
                .filter(log -> log.cursors.containsKey(GROUP))
                .forEach(log -> positions.put(log.name, log.cursors.get(GROUP)));
        return positions;
    }

    private boolean exists() {
        return !positions().isEmpty()
                || model.find(ROSTER).filter(log -> !log.cursors.isEmpty()).isPresent();
    }

    private void commit(RandomGenerator random) throws Exception {
        long behind = random.nextLong(3);
        Map<String, Long> expected = positions();
        topic.logs().forEach(log -> expected.put(log.name, ModelTopic.offsetOfLast(log, behind)));
        if (calls.expect(
                null,
                "sets its cursor " + behind + " records before the end",
                (service, call) -> service.cursors().commit(call, topic.name(), GROUP, new OffsetSpec.Last(behind)))) {
            calls.requireEffect(positions().equals(expected));
        }
    }

    private void seek(RandomGenerator random) throws Exception {
        Map<String, Long> before = positions();
        String only = Scene.pick(random, List.of("", topic.name(), Scene.pick(random, topic.logs()).name));
        List<ModelLog> logs = only.isEmpty()
                ? before.keySet().stream()
                        .map(name -> model.find(name).orElseThrow())
                        .toList()
                : new ModelTopic(scene.group, only).logs();
        boolean exact = random.nextInt(3) == 0;
        boolean dryRun = random.nextInt(3) == 0;
        long number = random.nextLong(4);
        List<GroupOperations.Move> expected = logs.stream()
                .map(log -> {
                    long to = exact ? number : ModelTopic.offsetOfLast(log, number);
                    OptionalLong from =
                            before.containsKey(log.name) ? OptionalLong.of(before.get(log.name)) : OptionalLong.empty();
                    return new GroupOperations.Move(log.name, from, to, ModelTopic.recordsFrom(log, to));
                })
                .toList();
        OffsetSpec target = exact ? new OffsetSpec.Exact(number) : new OffsetSpec.Last(number);
        calls.client().say((dryRun ? "plans to move" : "moves") + " its group in '" + only + "' to " + target);
        calls.expect(
                        !exists() ? Code.LOG_NOT_FOUND : exact ? refusalOfOffset(logs, number) : null,
                        (service, call) -> service.groups().seek(call, GROUP, only, target, dryRun))
                .ifPresent(moves -> {
                    check(
                            Set.copyOf(moves).equals(Set.copyOf(expected)),
                            "a seek reports its moves",
                            () -> moves + ", expected " + expected);
                    moves.stream().filter(_ -> !dryRun).forEach(move -> before.put(move.log(), move.to()));
                    calls.requireEffect(positions().equals(before));
                });
    }

    private static Code refusalOfOffset(List<ModelLog> logs, long offset) {
        if (logs.size() != 1) {
            return logs.isEmpty() ? null : Code.INVALID_ARGUMENT;
        }
        return offset > logs.getFirst().stableOffset()
                ? Code.OFFSET_BEYOND_END
                : offset < logs.getFirst().start ? Code.OFFSET_TRIMMED : null;
    }

    private void remove(RandomGenerator random) throws Exception {
        Map<String, Long> others = positions();
        topic.logs().forEach(log -> others.remove(log.name));
        if (random.nextBoolean()) {
            if (calls.expect(
                    null,
                    "removes its cursor from the topic",
                    (service, call) -> service.cursors().remove(call, topic.name(), GROUP))) {
                calls.requireEffect(positions().equals(others));
            }
        } else if (calls.expect(
                null, "deletes its group", (service, call) -> service.groups().delete(call, GROUP))) {
            calls.requireEffect(!exists());
        }
    }

    /** Copies the record at the cursor to the end of a partition. The move of the cursor makes a repeat harmless. */
    private void replay(RandomGenerator random) throws Exception {
        ModelLog log = model.find(Scene.pick(random, List.copyOf(positions().keySet())))
                .orElseThrow();
        ModelLog target = Scene.pick(random, topic.logs());
        long cursor = log.cursors.get(GROUP);
        // Another client may append at the end while the call waits, and its record must not be copied.
        long offset = cursor < log.end ? cursor : cursor + 1_000_000;
        ModelRecord record = log.records.get(offset);
        if ((offset < log.end
                        && (record == null || !record.isReadableAt(model.index()) || !TopicChanges.hasWritten(record)))
                || target.sealed
                || target.writerEpoch > 0) {
            return; // other clients have been promised that their records are stored once
        }
        long end = target.end;
        var move = new CursorUpdate(log.name, GROUP, offset + 1, OptionalLong.of(offset), Command.NO_EPOCH);
        PredictedCalls.Change copy =
                (service, call) -> service.copies().copy(call, log.name, offset, List.of(), target.name, move);
        Code refusal = offset < log.start ? Code.OFFSET_TRIMMED : offset >= log.end ? Code.OFFSET_BEYOND_END : null;
        if (calls.expect(refusal, "replays offset " + offset + " of " + log.name + " to " + target.name, copy)) {
            calls.expect(Code.CURSOR_MOVED, "repeats that request", copy);
            calls.requireEffect(target.end == end + 1
                    && target.records
                            .get(end)
                            .payload
                            .value()
                            .equals(log.records.get(offset).payload.value())
                    && log.cursors.get(GROUP) == offset + 1);
        }
    }

    /** A worker leases a cursor in the group's roster. While it lives, the group can be neither moved nor deleted. */
    private void work(RandomGenerator random) throws Exception {
        long beganMs = scene.scheduler.millis();
        long beganIndex = model.index();
        boolean leased = calls.expect(null, "starts a worker", (service, call) -> {
            var _ = service.logs().create(call, ROSTER, Map.of(), true);
            var _ = service.cursors().lease(call, ROSTER, Command.ANY_LOG, "w1", "w1", LEASE_MS, Command.NO_EPOCH);
        });
        workerEndsMs = latestEndOfLease();
        if (!leased || model.clocks.slackSince(beganIndex) > 0) {
            return;
        }
        boolean deletes = random.nextBoolean();
        record Seen(ConsumerGroup group, Map<String, Boolean> activity) {}
        Optional<Seen> seen = calls.expect(
                null,
                (service, call) -> new Seen(
                        service.groups().describe(call, GROUP), service.groups().activity(call, Set.of(GROUP))));
        Reply<Boolean> change = calls.caller().call((node, call) -> {
            if (deletes) {
                node.service().groups().delete(call, GROUP);
            } else {
                var _ = node.service().groups().seek(call, GROUP, "", OffsetSpec.START, false);
            }
            return true;
        });
        check(
                scene.scheduler.millis() + model.clocks.slackSince(beganIndex) >= beganMs + LEASE_MS
                        || ((!change.isFinal() || change.code() == Code.REFUSED)
                                && seen.stream()
                                        .allMatch(each -> each.group.aliveMembers() == 1
                                                && each.activity.equals(Map.of(GROUP, true)))),
                "a live member keeps its group in place",
                () -> change + " with " + seen);
    }
}
