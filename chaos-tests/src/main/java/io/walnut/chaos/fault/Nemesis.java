package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import io.walnut.chaos.cluster.Processes;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Injects and heals faults, chosen by a seed. {@link #period} injects one to three faults of different classes, or none in a
 * quarter of the cases, and heals them before it returns, so that not everything depends on the last healing. No fault is
 * repeated before all have been injected.
 *
 * <p>{@link #alone} injects a single fault for a given time and then gives the cluster time to recover. Only then can the run be
 * judged by what is promised under that fault.
 */
public final class Nemesis {
    private static final int MOST_AT_ONCE = 3;
    private static final long NOT_OVER = -1;

    private static final Duration READY = Duration.ofMinutes(3);
    private static final Duration RESTART = Duration.ofMinutes(1);

    /** A fault that was injected: what it hit, and when it began and was healed, in nanoseconds of the run's clock. */
    public record Injected(String fault, FaultClass faultClass, List<String> hit, long begun, long healed) {
        public Injected {
            hit = List.copyOf(hit);
        }
    }

    /**
     * A fault that was injected and is not healed yet.
     *
     * @param over when the fault ended by itself; {@code NOT_OVER} if it lasts until it is healed
     */
    private record Begun(Fault fault, List<String> hit, long at, long over) {}

    private final Cluster cluster;
    private final List<Fault> faults;
    private final Random random;
    private final Duration period;
    private final LongSupplier clock;
    /** Shuffled faults that were not injected since all were. */
    private final List<Fault> deck = new ArrayList<>();

    private final CountDownLatch stopped = new CountDownLatch(1);
    private final List<Injected> injected = Collections.synchronizedList(new ArrayList<>());
    private final List<Injected> wrongClocks = new ArrayList<>();
    private final List<String> ended = new ArrayList<>();

    /**
     * Creates the nemesis of a cluster.
     *
     * @param faults to choose from; each must be possible on this cluster
     * @param period how long a period lasts, plus the time that it takes to inject and heal its faults
     * @param clock returns nanoseconds of the run's clock
     */
    public Nemesis(Cluster cluster, List<Fault> faults, long seed, Duration period, LongSupplier clock) {
        this.cluster = cluster;
        this.faults = List.copyOf(faults);
        this.random = new Random(seed);
        this.period = period;
        this.clock = clock;
    }

    /** Runs one period: waits, injects faults, heals them, starts all nodes, and gives the cluster time to recover. */
    public void period() throws IOException, InterruptedException {
        long third = period.toNanos() / 3;
        sleep(third, random.nextDouble());
        List<Fault> chosen = choose();
        List<Begun> begun = new ArrayList<>();
        try {
            for (Fault fault : chosen) {
                if (stopped.getCount() == 0) {
                    return;
                }
                begin(fault, begun);
                sleep(third / chosen.size(), random.nextDouble());
            }
        } finally {
            heal(begun);
            cluster.startAll(); // nodes that have ended by themselves, like a supervisor
        }
        sleep(third, 1);
    }

    /**
     * Waits until all nodes are ready, and then lets them serve for a third of a period. On a busy machine, a node may need more than a
     * period to start, and would otherwise be killed again before it has served anything.
     */
    public void letServe() throws InterruptedException {
        if (stopped.getCount() == 0) {
            return;
        }
        try {
            cluster.awaitReady(RESTART);
        } catch (IOException e) {
            return; // the next period starts the node again, and the end of the run reports one that stays away
        }
        sleep(period.toNanos() / 3, 1);
    }

    /**
     * Injects one fault alone. Nodes that have ended by themselves are only started when the time to recover is over.
     *
     * @param time how long the fault lasts
     * @param recovery how long the cluster has to recover; should be longer than the promised time
     */
    public void alone(Duration time, Duration recovery) throws IOException, InterruptedException {
        sleep(period.toNanos(), 1);
        List<Fault> chosen = new ArrayList<>();
        draw(chosen);
        List<Begun> begun = new ArrayList<>();
        if (stopped.getCount() == 0 || chosen.isEmpty()) {
            return;
        }
        try {
            begin(chosen.getFirst(), begun);
            sleep(time.toNanos(), 1);
        } finally {
            heal(begun);
        }
        sleep(recovery.toNanos(), 1);
        if (stopped.getCount() > 0 && chosen.getFirst().recoveryBound().isPresent()) {
            findEnded(chosen.getFirst());
        }
        cluster.startAll();
        cluster.awaitReady(READY);
    }

    private void findEnded(Fault fault) throws IOException {
        Optional<Processes> processes = cluster.ability(Processes.class);
        if (processes.isPresent()) {
            for (Node node : cluster.nodes()) {
                if (processes.get().pid(node).isEmpty()) {
                    ended.add(fault.name() + ": node " + node.id() + " has ended by itself");
                }
            }
        }
    }

    private void begin(Fault fault, List<Begun> begun) throws IOException, InterruptedException {
        long at = clock.getAsLong();
        // Added first, so that a fault that fails half-way is healed as well.
        begun.add(new Begun(fault, List.of("failed half-way"), at, NOT_OVER));
        List<String> hit = fault.begin(cluster, random);
        begun.set(begun.size() - 1, new Begun(fault, hit, at, fault.overWhenBegun() ? clock.getAsLong() : NOT_OVER));
    }

    private List<Fault> choose() {
        List<Fault> chosen = new ArrayList<>();
        if (faults.isEmpty() || random.nextInt(4) == 0) {
            return chosen;
        }
        int count = 1 + random.nextInt(MOST_AT_ONCE);
        for (int i = 0; i < count; i++) {
            draw(chosen);
        }
        return chosen;
    }

    /** Draws the next fault that may be active together with the chosen ones, like a card from a deck. */
    private void draw(List<Fault> chosen) {
        if (deck.isEmpty()) {
            deck.addAll(faults);
            Collections.shuffle(deck, random);
        }
        deck.stream()
                .filter(fault -> chosen.stream().noneMatch(other -> excludes(other, fault)))
                .findFirst()
                .ifPresent(fault -> {
                    chosen.add(fault);
                    deck.remove(fault);
                });
    }

    private static boolean excludes(Fault one, Fault other) {
        return one.faultClass() == other.faultClass()
                || (one.takesForGood() && other.takesForGood())
                || one.comesAlone()
                || other.comesAlone();
    }

    private void heal(List<Begun> begun) throws IOException, InterruptedException {
        List<Begun> order = new ArrayList<>(begun.reversed());
        order.sort(Comparator.comparing(each -> each.fault.takesForGood()));
        IOException failure = null;
        for (Begun each : order) {
            try {
                each.fault.heal(cluster);
            } catch (IOException e) {
                if (failure == null) {
                    failure = e;
                } else {
                    failure.addSuppressed(e);
                }
            }
            long healed = each.over == NOT_OVER ? clock.getAsLong() : each.over;
            Injected fault = new Injected(each.fault.name(), each.fault.faultClass(), each.hit, each.at, healed);
            if (!each.hit.isEmpty()) {
                injected.add(fault);
            }
            if (each.fault instanceof ClockFault) {
                wrongClocks.add(fault);
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    private void sleep(long nanos, double share) throws InterruptedException {
        stopped.await((long) (nanos * share), TimeUnit.NANOSECONDS);
    }

    /**
     * Injects no further faults. A period that is under way heals its faults and returns early. May be called from any thread.
     */
    public void stop() {
        stopped.countDown();
    }

    /**
     * Returns the nodes that ended by themselves although a {@link RecoveryBound} excludes that, each with its fault. Must be called by
     * the thread that injects the faults.
     */
    public List<String> ended() {
        return List.copyOf(ended);
    }

    /** Returns all faults that were injected and healed so far, in the order of their healing. */
    public List<Injected> injected() {
        return List.copyOf(injected);
    }

    /** Returns the clock faults so far, including those that no node was seen to notice. For the thread that injects the faults. */
    public List<Injected> wrongClocks() {
        return List.copyOf(wrongClocks);
    }
}
