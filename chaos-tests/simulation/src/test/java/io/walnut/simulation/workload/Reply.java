package io.walnut.simulation.workload;

import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.simulation.cluster.SimulatedNode;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.ExecutionException;

/**
 * The result or the error of a call, for a client that judges refusals by rules of its own.
 *
 * @param code null if the call has succeeded
 * @param isFinal false after an error that a fault has caused
 * @param inDoubt whether an attempt that has failed may have been applied, or may still be
 */
public record Reply<T>(T value, Code code, String message, boolean isFinal, boolean inDoubt) {
    private static final Set<Code> FAILURES_OF_NODE =
            EnumSet.of(Code.INTERNAL, Code.NODE_FAILED, Code.CHECKSUM_MISMATCH);

    public static <T> Reply<T> of(T value) {
        return new Reply<>(value, null, "", true, false);
    }

    public static <T> Reply<T> refusal(ServiceException failure) {
        boolean isFinal = !failure.isRetryable() && failure.code() != Code.HEAP_FULL;
        return new Reply<>(null, failure.code(), failure.getMessage(), isFinal, failure.mayHaveBeenApplied());
    }

    /** Like {@link SimulatedClient#call(int, Reasons, SimulatedClient.Request)}. */
    public static <T> Reply<T> call(SimulatedClient client, int attempts, SimulatedClient.Request<T> request)
            throws InterruptedException {
        return call(client, attempts, reasonsToRetry(client.scene), request);
    }

    /** For a call that creates the first partition of a topic. partitions.md: it "can fail with `Unavailable`" while a log gets that name. */
    public static <T> Reply<T> creating(SimulatedClient client, String topic, SimulatedClient.Request<T> request)
            throws InterruptedException {
        Scene scene = client.scene;
        scene.creatingTopics.add(topic);
        try {
            return call(
                    client,
                    2,
                    reasonsToRetry(scene).may(Code.UNAVAILABLE, () -> scene.undeletingAs.contains(topic)),
                    request);
        } finally {
            scene.creatingTopics.remove(topic);
        }
    }

    private static <T> Reply<T> call(
            SimulatedClient client, int attempts, Reasons reasons, SimulatedClient.Request<T> request)
            throws InterruptedException {
        Reply<T> reply;
        try {
            reply = client.call(attempts, reasons, catching(request, attempts > 1));
        } catch (ServiceException e) {
            reply = refusal(e);
        }
        return new Reply<>(reply.value, reply.code, reply.message, reply.isFinal, reply.inDoubt || client.inDoubt);
    }

    /** Like {@link SimulatedClient#callAt}. */
    public static <T> Reply<T> callAt(SimulatedClient client, SimulatedNode node, SimulatedClient.Request<T> request)
            throws InterruptedException {
        try {
            return client.callAt(node, client.scene.reasons(), catching(request, false));
        } catch (ServiceException e) {
            return refusal(e);
        }
    }

    private static Reasons reasonsToRetry(Scene scene) {
        return scene.reasons()
                .may(
                        Code.OVERLOADED,
                        () -> scene.model.logs().stream()
                                .anyMatch(log -> log.hasQuota() || log.stableOffset() < log.end));
    }

    /** Leaves three kinds of errors to {@link SimulatedClient}: node failures, a full heap, and those that it must retry. */
    private static <T> SimulatedClient.Request<Reply<T>> catching(SimulatedClient.Request<T> request, boolean retries) {
        return (node, call) -> {
            try {
                return of(request.send(node, call));
            } catch (ServiceException | ExecutionException e) {
                ServiceException failure = ServiceException.from(e);
                if ((retries && failure.isRetryable())
                        || failure.code() == Code.HEAP_FULL
                        || FAILURES_OF_NODE.contains(failure.code())) {
                    throw e;
                }
                return refusal(failure);
            }
        };
    }

    public boolean ok() {
        return code == null;
    }

    @Override
    public String toString() {
        return ok() ? "success" : code + " (" + message + ")";
    }
}
