package io.walnut.simulation.workload;

import io.walnut.node.service.call.ServiceException.Code;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;

/** The faults that can make any call fail, and when each was last present. See docs/reference/errors.md. */
public final class Troubles {
    private final Scene scene;
    private final List<Trouble> all = new ArrayList<>();
    private final Trouble instability;
    private long changes;
    private long jumps;
    private long lookedNanos;

    /** The number of commands that are being held back. */
    int heldCommands;

    private static final class Trouble {
        final Set<Code> codes;
        final Duration aftermath;
        final BooleanSupplier isPresent;
        long untilNanos = Long.MIN_VALUE;

        Trouble(Set<Code> codes, Duration aftermath, BooleanSupplier isPresent) {
            this.codes = codes;
            this.aftermath = aftermath;
            this.isPresent = isPresent;
        }
    }

    Troubles(Scene scene) {
        this.scene = scene;
        this.instability = new Trouble(
                EnumSet.of(
                        Code.NOT_LEADER,
                        Code.UNAVAILABLE,
                        Code.OUTCOME_UNKNOWN,
                        Code.OVERLOADED,
                        Code.ARCHIVE_UNAVAILABLE),
                Duration.ofSeconds(3),
                this::isUnstable);
        all.add(instability);
        add(Duration.ofSeconds(6), () -> scene.group.nodes.stream().anyMatch(node -> node.diskFull), Code.STORAGE_FULL);
        add(
                Duration.ofMinutes(1),
                () -> scene.group.store.failureRate > 0 || scene.group.store.hasDamage(),
                Code.ARCHIVE_UNAVAILABLE);
    }

    /** Adds a fault that explains some codes while it is present, and for a time after that. */
    public void add(Duration aftermath, BooleanSupplier isPresent, Code... codes) {
        all.add(new Trouble(Set.of(codes), aftermath, isPresent));
    }

    private boolean isUnstable() {
        boolean changed = changes != scene.group.changes;
        changes = scene.group.changes;
        return changed
                || heldCommands > 0
                || scene.model.clocks.isAnyHarmful()
                || scene.group.connected().size() < scene.group.nodes.size()
                || scene.group.leader().isEmpty();
    }

    /** Must be called at least once while each fault lasts. */
    public void look() {
        boolean jumped = jumps != scene.scheduler.jumps();
        for (Trouble trouble : all) {
            // A jump in time lets all timeouts expire, and gives the nodes no time to notice the end of a fault.
            if (trouble.isPresent.getAsBoolean()
                    || (jumped
                            && (trouble.equals(instability)
                                    || (trouble.aftermath.isPositive() && trouble.untilNanos >= lookedNanos)))) {
                trouble.untilNanos = scene.scheduler.nanoTime() + trouble.aftermath.toNanos();
            }
        }
        jumps = scene.scheduler.jumps();
        lookedNanos = scene.scheduler.nanoTime();
    }

    /** Returns whether a fault that can cause a code has been present since a time. */
    public boolean explain(Code code, long sinceNanos) {
        look();
        return all.stream().anyMatch(trouble -> trouble.codes.contains(code) && trouble.untilNanos >= sinceNanos);
    }

    /** Returns whether all nodes have worked together, with one leader, from some seconds before a time until now. */
    public boolean wasStableSince(long nanos) {
        look();
        return instability.untilNanos < nanos;
    }
}
