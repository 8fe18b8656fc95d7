package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.call.ServiceException;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.ModelLog;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/** Makes the calls of a client whose logs nobody else changes, so that the model knows their state exactly before and after each call. */
public final class SoleOwner {
    private final Scene scene;
    private final SimulatedClient client;
    private final Predicate<String> owns;

    /** Whether an earlier call may still take effect. */
    private boolean inDoubt;

    /** @param owns accepts the names of the client's logs */
    public SoleOwner(Scene scene, SimulatedClient client, Predicate<String> owns) {
        this.scene = scene;
        this.client = client;
        this.owns = owns;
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
    }

    /** Makes one attempt at the leader, and demands that a refusal changes nothing. Fails at once while an earlier call is in doubt. */
    public <T> Reply<T> call(SimulatedClient.Request<T> request) throws InterruptedException {
        if (inDoubt) {
            return Reply.refusal(ServiceException.unavailable("an earlier call may still take effect"));
        }
        String before = state();
        long beganIndex = scene.model.index();
        Reply<T> reply = Reply.callAt(client, leader(), request);
        inDoubt = !reply.isFinal() || reply.inDoubt();
        if (!inDoubt && !reply.ok()) {
            client.environment.sleep(Duration.ofMillis(
                    5)); // usually enough to commit a command that was proposed in spite of the refusal
        }
        // "Permissions" in docs/develop/queues.md: "If a permission is revoked during the call, an empty dead-letter
        // log can remain."
        boolean revoked = reply.code() == ServiceException.Code.PERMISSION_DENIED
                && !scene.model.accessAt(beganIndex).equals(scene.model.accessAt(scene.model.index()));
        String after = state(
                log -> revoked && log.createdIndex > beganIndex && log.name.endsWith(".dead-letters") && log.end == 0);
        check(
                inDoubt || reply.ok() || after.equals(before),
                "a refused call changes nothing",
                () -> reply + " has turned " + before + " into " + after);
        return reply;
    }

    private SimulatedNode leader() {
        return scene.group.leader().orElse(scene.group.nodes.getFirst());
    }

    /** Returns a text that changes with the client's logs. */
    public String state() {
        return state(_ -> false);
    }

    private String state(Predicate<ModelLog> ignored) {
        return scene.model.logs().stream()
                .filter(log -> owns.test(log.name) && !ignored.test(log))
                .map(log -> List.of(
                        log.name,
                        log.id,
                        log.start,
                        log.end,
                        log.sealed,
                        log.writerEpoch,
                        log.alteredIndex,
                        log.cursors))
                .toList()
                .toString();
    }
}
