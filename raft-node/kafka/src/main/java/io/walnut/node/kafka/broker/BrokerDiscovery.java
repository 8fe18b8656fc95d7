package io.walnut.node.kafka.broker;

import io.walnut.client.HostPort;
import io.walnut.node.config.KafkaConfig;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.service.cluster.ClusterOperations;
import io.walnut.node.service.cluster.ClusterOperations.MemberEntry;
import io.walnut.node.task.PeriodicTask;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Exchanges announcements with the other members once a second. Both the request and its answer carry one, so a node that starts knows
 * the others, and is known to them, after one round trip. Thread-safe.
 */
final class BrokerDiscovery implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BrokerDiscovery.class);
    private static final Duration PAUSE = Duration.ofSeconds(1);

    /** The pause of the first rounds, until this node has announced that it is ready. */
    private static final Duration START_PAUSE = Duration.ofMillis(100);

    private static final int START_ROUNDS = 100;

    /** A member is unreachable after this many silent rounds. Rounds are counted instead of time, because this process may be paused. */
    private static final int SILENT_ROUNDS = 5;

    private static final int ROUNDS_BEFORE_WARNING = 30;

    private final ClusterOperations cluster;
    private final NodeConfig config;
    private final Map<String, Contact> contacts = new ConcurrentHashMap<>();
    private final Set<String> awaited = ConcurrentHashMap.newKeySet();
    private final ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(
            0, Thread.ofPlatform().daemon().name("kafka-brokers").factory());

    // Only the timer's thread uses these.
    private int startRoundsLeft = START_ROUNDS;
    private long roundsWithoutLeaderPort;

    /** The latest announcement of a member, and the number of rounds since it came. */
    record Contact(Announcement announcement, int silentRounds) {
        boolean reachable() {
            return silentRounds < SILENT_ROUNDS;
        }

        Contact olderBy(int rounds) {
            return new Contact(announcement, Math.min(SILENT_ROUNDS, silentRounds + rounds));
        }
    }

    BrokerDiscovery(ClusterOperations cluster, NodeConfig config) {
        this.cluster = cluster;
        this.config = config;
        cluster.onAnnouncement((member, theirs) -> {
            receive(member, theirs);
            return encodeOwn(cluster.termStatus().ready());
        });
        new PeriodicTask("announce the Kafka port", this::round)
                .scheduleInOwnThread(timer, Duration.ZERO, () -> startRoundsLeft > 0 ? START_PAUSE : PAUSE);
    }

    /** Returns null unless the member, which may be this node, is known to have a Kafka port. */
    @Nullable
    Contact contact(MemberEntry member, boolean selfReady) {
        return member.id().equals(config.nodeId())
                ? own(member, selfReady).map(own -> new Contact(own, 0)).orElse(null)
                : contacts.get(member.id());
    }

    private void round() {
        ClusterOperations.TermStatus status = cluster.termStatus();
        List<String> others = cluster.members().stream()
                .map(MemberEntry::id)
                .filter(id -> !id.equals(config.nodeId()))
                .toList();
        contacts.keySet().retainAll(others);
        if (startRoundsLeft > 0) {
            startRoundsLeft =
                    status.ready() && contacts.size() == others.size() && awaited.isEmpty() ? 0 : startRoundsLeft - 1;
        } else {
            contacts.replaceAll((_, contact) -> contact.olderBy(1));
            checkLeader(status.leader(), others);
        }
        byte[] own = encodeOwn(status.ready());
        others.stream().filter(member -> !awaited.contains(member)).forEach(member -> send(member, own));
    }

    private void send(String member, byte[] own) {
        var answer = cluster.announce(member, own);
        awaited.add(member);
        var _ = answer.thenAccept(theirs -> receive(member, theirs)).whenComplete((_, failure) -> {
            if (failure != null) {
                LOG.trace("node={} member={}: no announcement", config.nodeId(), member, failure);
                contacts.computeIfPresent(member, (_, contact) -> contact.olderBy(SILENT_ROUNDS));
            }
            awaited.remove(member);
        });
    }

    private void receive(String member, byte[] bytes) {
        Announcement.decode(bytes)
                .ifPresentOrElse(theirs -> contacts.put(member, new Contact(theirs, 0)), () -> contacts.remove(member));
    }

    private void checkLeader(String leader, List<String> others) {
        if (!others.contains(leader) || contacts.containsKey(leader)) {
            roundsWithoutLeaderPort = 0;
        } else if (++roundsWithoutLeaderPort == ROUNDS_BEFORE_WARNING) {
            LOG.warn(
                    "node={} leader={}: the leader announces no Kafka port, so Kafka clients cannot work; set kafka.port on all nodes",
                    config.nodeId(),
                    leader);
        }
    }

    private byte[] encodeOwn(boolean ready) {
        return cluster.members().stream()
                .filter(member -> member.id().equals(config.nodeId()))
                .findFirst()
                .flatMap(self -> own(self, ready))
                .map(Announcement::encode)
                .orElseGet(() -> new byte[0]);
    }

    /** Takes the client address from the membership, because a node that has joined need not be in its own {@code cluster.peers}. */
    private Optional<Announcement> own(MemberEntry self, boolean ready) {
        KafkaConfig kafka = config.kafka();
        Optional<HostPort> address = self.clientAddress().isEmpty()
                ? kafka.address()
                : Optional.of(kafka.advertised(HostPort.parse(self.clientAddress())));
        return address.map(at -> new Announcement(at, kafka.externalAddress(), kafka.rack(), ready));
    }

    @Override
    public void close() {
        cluster.onAnnouncement((_, _) -> new byte[0]);
        timer.shutdownNow();
    }
}
