package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.wal.logs.Result;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Notes which reasons hold while a node works on a call, and judges its answer by them. */
final class WatchedCall implements AutoCloseable {
    /** A node that lags must ask the leader before it gives these answers. */
    private static final Set<Code> CONFIRMED =
            EnumSet.of(Code.LOG_NOT_FOUND, Code.OFFSET_BEYOND_END, Code.QUEUE_NOT_FOUND, Code.LOCK_LOST);

    private final Scene scene;
    private final Reasons reasons;
    private final String caller;
    private final long startIndex;
    private final long knownIndex;
    private final long startNanos;
    private final boolean lags;
    private final boolean leads;
    private final boolean isDeposed;
    private final boolean lacksTrims;
    private final Set<Code> possible = EnumSet.noneOf(Code.class);
    private final List<Reasons.Reason> compelling;
    private final Runnable stop;

    WatchedCall(Scene scene, SimulatedNode.Running node, String caller, Reasons reasons, boolean isChange) {
        this.scene = scene;
        this.reasons = reasons;
        this.caller = caller;
        this.startIndex = scene.model.index();
        this.startNanos = scene.scheduler.nanoTime();
        long applied = node.member().appliedIndex();
        // reads.md: a local read sees "what the node has applied, which can be arbitrarily old". Other calls may miss
        // only
        // the entries that no node has applied, because nothing of those "was acknowledged before the call".
        // Bug: record-limit-ignored.
        this.lags = applied < startIndex && (reasons.allowsStale || applied == scene.group.appliedIndex);
        this.lacksTrims = node.member().appliedIndex() < scene.lossesEndedIndex;
        this.leads = scene.group.leader().filter(node.node()::equals).isPresent();
        // errors.md: it "can refuse a change because of the logs and settings that it last knew". Bug:
        // record-limit-too-low.
        this.isDeposed = !leads && node.member().isReadyLeader() && isChange;
        this.knownIndex = applied;
        this.compelling = new ArrayList<>(
                reasons.all.stream().filter(Reasons.Reason::compels).toList());
        this.stop = scene.model.watch(this::look);
        look();
    }

    private void look() {
        scene.troubles.look();
        for (Reasons.Reason reason : reasons.all) {
            if (reason.condition().getAsBoolean()) {
                possible.add(reason.code());
            } else {
                compelling.remove(reason);
            }
        }
    }

    void succeeded() {
        look();
        check(
                compelling.isEmpty() || lags,
                "what must be refused is refused",
                () -> caller + " succeeds, expected " + compelling.getFirst().code());
    }

    void failed(ServiceException failure) {
        look();
        Code code = failure.code();
        boolean outdated = (lags || (isDeposed && knownIndex < scene.model.index()))
                && !CONFIRMED.contains(code)
                && reasons.all.stream().anyMatch(reason -> reason.code() == code);
        check(
                possible.contains(code)
                        || outdated
                        || isOutdatedLoss(failure)
                        || (code == Code.NOT_LEADER && !leads)
                        || isFromState(failure)
                        || scene.troubles.explain(code, startNanos),
                "each refusal has a reason",
                () -> caller + " gets " + code + ": " + failure.getMessage());
    }

    /** A node that lags may know of an accepted loss, and not of the trim after it. */
    boolean isOutdatedLoss(ServiceException failure) {
        return lacksTrims && failure instanceof ServiceException.Damaged damage && damage.accepted;
    }

    /** The model cannot judge a condition on a key, so the caller has to. */
    private boolean isFromState(ServiceException failure) {
        return failure instanceof ServiceException.Rejected rejected
                && rejected.reason != Result.Reason.KEY_MISMATCH
                && scene.model.hasRefused(rejected.reason, startIndex)
                && (rejected.reason.name().equals(failure.code().name())
                        || Stream.of(Code.values())
                                .noneMatch(code -> code.name().equals(rejected.reason.name())));
    }

    @Override
    public void close() {
        stop.run();
    }
}
