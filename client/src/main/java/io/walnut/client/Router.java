package io.walnut.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides which node gets the next call: the one believed to lead, or else each known node in turn. Learns addresses from
 * redirects and from the members that the cluster lists. Thread-safe. It logs only outside its monitor, because logging can
 * block, which would pin a virtual thread before Java 24.
 *
 * <p>Retries are 10 to 400 ms apart. A port that accepts connections but sends nothing counts as a wrong port
 * ({@code INVALID_ARGUMENT}) after about five seconds. If the client has been connected to a node before, it assumes that the node
 * hangs, and reports {@code UNAVAILABLE} instead.
 */
final class Router {
    private static final int MAX_TOPICS = 10_000;

    private static final Logger LOG = LoggerFactory.getLogger(Walnut.class);

    private static final long REFRESH_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** Counts the answers that have shown an outdated number of partitions. */
    final AtomicLong outdatedRoutes = new AtomicLong();

    /** The number of partitions that this client has loaded last, by topic. */
    private final Map<String, Integer> topicSizes = new ConcurrentHashMap<>();

    private final List<String> given;
    private final AdvertisedAddresses advertised = new AdvertisedAddresses();
    private final List<String> endpoints;
    private int next;
    /** The node that served the last call, or that another node named as the leader; null if neither is known. */
    private @Nullable String leader;

    /** True while {@link MemberDiscovery} may be about to add nodes. */
    volatile boolean discovering;

    /** Asks a node for the members again, and returns at once. */
    volatile Consumer<String> refresh = endpoint -> {};

    private final ClientClock clock;
    private long refreshNanos;

    Router(List<String> endpoints, ClientClock clock) {
        this.clock = clock;
        this.refreshNanos = clock.nanoTime() + REFRESH_NANOS;
        this.given = List.copyOf(endpoints);
        this.endpoints = new ArrayList<>(endpoints);
    }

    /** Returns the endpoints that the user gave. */
    List<String> given() {
        return given;
    }

    /** Notes that one of the given endpoints reaches the node that advertises this address. */
    synchronized void reaches(String endpoint, String advertisedAddress) {
        String address = Endpoints.normalOrEmpty(advertisedAddress);
        if (!address.isEmpty() && !given.contains(address)) {
            advertised.reachedAt(address, endpoint);
            endpoints.remove(address);
        }
    }

    synchronized boolean isAlias(String endpoint) {
        return advertised.isAlias(endpoint);
    }

    /** Returns the node to call next. */
    synchronized String target() {
        String believed = leader;
        return believed != null ? believed : endpoints.get(next % endpoints.size());
    }

    /** Returns a node other than this one, if any is known. */
    synchronized String otherThan(String endpoint) {
        for (int i = 0; i < endpoints.size(); i++) {
            next = (next + 1) % endpoints.size();
            if (!endpoints.get(next).equals(endpoint)) {
                break;
            }
        }
        return endpoints.get(next);
    }

    /** Returns the known node that follows this one, whichever node other calls go to. */
    synchronized String after(String endpoint) {
        return endpoints.get((endpoints.indexOf(endpoint) + 1) % endpoints.size());
    }

    /** Notes that the node has served a call, so that the next calls go there too. */
    void leads(String endpoint) {
        if (setLeader(endpoint)) {
            LOG.info("endpoint={}: calls now go to this node", endpoint);
        }
        if (takeRefresh()) {
            refresh.accept(endpoint);
        }
    }

    private synchronized boolean takeRefresh() {
        long now = clock.nanoTime();
        if (now - refreshNanos < 0) {
            return false;
        }
        refreshNanos = now + REFRESH_NANOS;
        return true;
    }

    /** A leader that was not listed shows that the members have changed. */
    private synchronized void learnLeader(String endpoint) {
        if (!discovering && !endpoints.contains(endpoint)) {
            refreshNanos = clock.nanoTime();
        }
        learn(endpoint);
    }

    /** Forgets the nodes that have left, unless the user gave them. */
    synchronized void retain(List<String> members) {
        endpoints.removeIf(endpoint -> !given.contains(endpoint) && !members.contains(endpoint));
    }

    private synchronized boolean setLeader(String endpoint) {
        boolean isNew = !endpoint.equals(leader);
        leader = endpoint;
        return isNew;
    }

    /**
     * Notes that a node could not serve a call.
     *
     * @param advertisedLeader address of the leader according to the node; empty if it named none
     * @return whether the node named a leader that this client did not know of, so that the next attempt can follow at once
     */
    boolean failed(String endpoint, String advertisedLeader, WalnutException why) {
        String named = endpointOf(advertisedLeader, endpoint);
        if (!named.isEmpty() && !named.equals(endpoint)) {
            learnLeader(named);
            boolean isNew = setLeader(named);
            if (isNew) {
                LOG.info("endpoint={}: calls now go to this node, the leader according to {}", named, endpoint);
            }

            return isNew;
        }
        if (leave(endpoint)) {
            LOG.info("endpoint={}: calls no longer go to this node: {}", endpoint, why.getMessage());
        }
        return false;
    }

    /** Returns the endpoint of the leader that the node at {@code from} has named. */
    synchronized String endpointOf(String advertisedLeader, String from) {
        return advertised.endpointOf(Endpoints.normalOrEmpty(advertisedLeader), from);
    }

    /** Turns away from a node, and returns whether it was believed to lead. */
    private synchronized boolean leave(String endpoint) {
        boolean led = endpoint.equals(leader);
        if (led) {
            leader = null;
        }
        if (endpoints.get(next % endpoints.size()).equals(endpoint) || leader == null) {
            next = (next + 1) % endpoints.size();
        }
        return led;
    }

    /** Adds the address that a member advertises, unless it is known already or cannot be connected to. */
    synchronized void learn(String advertisedAddress) {
        String address = Endpoints.normalOrEmpty(advertisedAddress);
        if (!address.isEmpty() && !endpoints.contains(address) && !advertised.isReachedElsewhere(address)) {
            endpoints.add(address);
        }
    }

    /** Returns whether this client knows no other node. */
    synchronized boolean knowsNoneBut(String endpoint) {
        return endpoints.equals(List.of(endpoint));
    }

    synchronized List<String> known() {
        return List.copyOf(endpoints);
    }

    synchronized int size() {
        return endpoints.size();
    }

    /** Makes all users of a topic load its partitions again if one of them has found another number. */
    void noteTopicSize(String topic, int partitions) {
        if (topicSizes.size() >= MAX_TOPICS && !topicSizes.containsKey(topic)) {
            topicSizes.clear();
            outdatedRoutes.incrementAndGet();
        }
        Integer before = topicSizes.put(topic, partitions);
        if (before != null && before != partitions) {
            outdatedRoutes.incrementAndGet();
        }
    }
}
