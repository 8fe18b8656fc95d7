package io.walnut.chaos.sim;

import io.walnut.chaos.cluster.network.Network.Link;
import io.walnut.chaos.cluster.network.Network.Trouble;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;

/**
 * Decides for each message from one node to another whether it arrives, when, and how often. Thread-safe.
 *
 * <p>Each direction between two nodes has its own random numbers, and each message uses up the same amount of them. What happens
 * to the tenth message from n1 to n2 therefore depends only on the seed and the troubles, whatever else is sent meanwhile. Which
 * message is the tenth depends on the threads of the nodes and on the clock.
 */
final class SimNet {
    private final long seed;
    private final Map<Link, SplittableRandom> randoms = new HashMap<>();
    private final Map<String, Map<Link, Trouble>> troubles = new LinkedHashMap<>();
    private final Set<String> crashed = new HashSet<>();

    SimNet(long seed) {
        this.seed = seed;
    }

    static boolean can(Class<? extends Trouble> trouble) {
        return trouble == Trouble.Cut.class
                || trouble == Trouble.Loss.class
                || trouble == Trouble.Delay.class
                || trouble == Trouble.Duplicate.class;
    }

    /** Replaces the troubles that have this cause, and keeps those of other causes. */
    synchronized void set(String cause, Map<Link, Trouble> added) {
        added.forEach((link, trouble) -> {
            if (!can(trouble.getClass())) {
                throw new IllegalArgumentException("a cluster in one process cannot make " + trouble + " on " + link);
            }
        });
        troubles.put(cause, Map.copyOf(added));
    }

    /** Removes the troubles of all links. Messages that are already delayed still arrive late. */
    synchronized void heal() {
        troubles.clear();
    }

    /** While a node counts as crashed, all its links are cut, even after {@link #heal}. */
    synchronized void setCrashed(String node, boolean isCrashed) {
        if (isCrashed) {
            crashed.add(node);
        } else {
            crashed.remove(node);
        }
    }

    /** Returns whether neither direction between two nodes is cut. */
    synchronized boolean connects(String one, String other) {
        return troubles.values().stream()
                .noneMatch(of -> of.get(new Link(one, other)) instanceof Trouble.Cut
                        || of.get(new Link(other, one)) instanceof Trouble.Cut);
    }

    /** Returns the delay of each copy of the link's next message; an empty list if the message is lost. */
    synchronized List<Duration> next(Link link) {
        SplittableRandom random = randoms.computeIfAbsent(link, this::randomOf).split();
        List<Duration> copies = new ArrayList<>(List.of(Duration.ZERO));
        for (Map<Link, Trouble> of : troubles.values()) {
            Trouble trouble = of.get(link);
            if (trouble != null) {
                copies = after(trouble, copies, random);
            }
        }
        return crashed.contains(link.from()) || crashed.contains(link.to()) ? List.of() : copies;
    }

    private static List<Duration> after(Trouble trouble, List<Duration> copies, SplittableRandom random) {
        List<Duration> after = new ArrayList<>();
        for (Duration copy : copies) {
            switch (trouble) {
                case Trouble.Cut() -> {}
                case Trouble.Loss(double share) -> {
                    if (random.nextDouble() >= share) {
                        after.add(copy);
                    }
                }
                case Trouble.Delay(Duration mean, Duration jitter) ->
                    after.add(copy.plus(mean).plusNanos((long) (jitter.toNanos() * random.nextDouble())));
                case Trouble.Duplicate(double share) -> {
                    after.add(copy);
                    if (random.nextDouble() < share) {
                        after.add(copy);
                    }
                }
                case Trouble.Reset _, Trouble.Bandwidth _, Trouble.Corrupt _ ->
                    throw new IllegalStateException("set() refuses " + trouble);
            }
        }
        return after;
    }

    private SplittableRandom randomOf(Link link) {
        return new SplittableRandom(seed * 31 + Objects.hash(link.from(), link.to()));
    }
}
