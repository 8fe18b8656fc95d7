package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.common.collect.Maps;
import io.walnut.node.service.call.ServiceException;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.ModelLog;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.command.Command;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Makes a client's calls one at a time, and tells their effects on some logs from those of other clients. */
public final class SerialCaller {
    private final Scene scene;
    private final SimulatedClient client;
    private final Predicate<String> owns;

    /** Whether an earlier call may still take effect. */
    private boolean inDoubt;

    private boolean disturbed;
    private boolean changed;
    private Thread request;
    private String lastState;

    /** @param owns accepts the names of the logs that the client changes */
    public SerialCaller(Scene scene, SimulatedClient client, Predicate<String> owns) {
        this.scene = scene;
        this.client = client;
        this.owns = owns;
        this.lastState = state();
        scene.group.afterCommit.add(this::attribute);
    }

    private void attribute() {
        if (client.busy) {
            String before = lastState;
            lastState = state();
            if (!lastState.equals(before)) {
                boolean own = request != null && request.equals(scene.group.proposer) && !isShared();
                changed |= own;
                disturbed |= !own;
            }
        }
    }

    /** One entry can have the appends of several clients. */
    private boolean isShared() {
        return scene.group.command(scene.group.commitIndex()) instanceof Command.Append append
                && !append.allOrNone()
                && append.items().size() > 1;
    }

    /** Returns whether others have changed the logs since {@link #awaitEarlierCalls}, so that a prediction may be outdated. */
    public boolean isDisturbed() {
        return disturbed;
    }

    /** Waits until no earlier call can still take effect, which is the case once a later change has been committed. */
    public void awaitEarlierCalls() throws ServiceException, InterruptedException {
        if (inDoubt) {
            client.callAt(
                    leader(),
                    scene.reasons(),
                    (node, call) -> node.service().logs().create(call, "marker", Map.of(), true));
            inDoubt = false;
        }
        disturbed = false;
        lastState = state();
    }

    /** Makes one attempt at the leader, and demands that a refusal changes nothing. Fails at once while an earlier call is in doubt. */
    public <T> Reply<T> call(SimulatedClient.Request<T> sent) throws InterruptedException {
        if (inDoubt) {
            return Reply.refusal(ServiceException.unavailable("an earlier call may still take effect"));
        }
        String before = state();
        Set<List<Object>> cursorsBefore = scene.model.logs().stream()
                .flatMap(log -> log.cursors.keySet().stream().map(cursor -> List.<Object>of(log.id, cursor)))
                .collect(Collectors.toSet());
        long beganIndex = scene.model.index();
        changed = false;
        lastState = before;
        Reply<T> reply = Reply.callAt(client, leader(), (node, call) -> {
            request = Thread.currentThread();
            return sent.send(node, call);
        });
        inDoubt = !reply.isFinal() || reply.inDoubt();
        if (!inDoubt && !reply.ok()) {
            client.environment.sleep(Duration.ofMillis(
                    5)); // usually enough to commit a command that was proposed in spite of the refusal
        }
        // queues.md: the dead-letter log "is created first, so it remains, empty, if a permission is revoked during the
        // call, or if the queue's name is leased or the log has too many cursors". Bug: refusal-after-the-effect.
        boolean revoked = reply.code() == ServiceException.Code.PERMISSION_DENIED
                && !scene.model.accessAt(beganIndex).equals(scene.model.accessAt(scene.model.index()));
        boolean late = revoked
                || scene.model.hasRefused(Reason.CURSOR_LEASED, beganIndex)
                || scene.model.hasRefused(Reason.TOO_MANY_CURSORS, beganIndex);
        // queues.md: the queue of a share group "remains if a permission is revoked during that fetch".
        String after = state(
                log -> late && log.createdIndex > beganIndex && log.name.endsWith(".dead-letters") && log.end == 0,
                (log, cursor) ->
                        revoked && cursor.startsWith("share/") && !cursorsBefore.contains(List.of(log.id, cursor)));
        check(
                inDoubt || reply.ok() || !changed || after.equals(before) || (late && disturbed),
                "a refused call changes nothing",
                () -> reply + " has turned " + before + " into " + after);
        return reply;
    }

    private SimulatedNode leader() {
        return scene.group.leader().orElse(scene.group.nodes.getFirst());
    }

    /** Returns a text that changes with the client's logs. */
    public String state() {
        return state(_ -> false, (_, _) -> false);
    }

    private String state(Predicate<ModelLog> ignored, BiPredicate<ModelLog, String> ignoredCursor) {
        return scene.model.logs().stream()
                .filter(log -> owns.test(log.name) && !ignored.test(log))
                .map(log -> List.of(
                        log.name,
                        log.id,
                        log.start,
                        log.end,
                        log.stableOffset(),
                        log.live().count(),
                        log.sealed,
                        log.writerEpoch,
                        log.alteredIndex,
                        scene.model.topics.isDeclared(log),
                        Maps.filterKeys(log.cursors, cursor -> !ignoredCursor.test(log, cursor))))
                .toList()
                .toString();
    }
}
