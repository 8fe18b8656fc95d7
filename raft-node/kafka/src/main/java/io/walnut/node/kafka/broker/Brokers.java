package io.walnut.node.kafka.broker;

import io.walnut.node.config.BrokerIds;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.service.cluster.ClusterOperations;
import io.walnut.node.service.cluster.ClusterOperations.MemberEntry;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.requests.MetadataResponse;

/** Describes the cluster in Kafka's terms: each member is a broker, and the Raft leader leads every partition. Thread-safe. */
public final class Brokers implements AutoCloseable {
    private final ClusterOperations cluster;
    private final String clusterId;
    private final int selfId;
    private final BrokerDiscovery discovery;

    /**
     * The brokers as this node knows them at one moment. All lists are sorted by broker id.
     *
     * @param nodes the reachable members that have the port in question, including learners but not standbys. Without a leader,
     *     the unreachable ones too
     * @param leader one of {@code nodes}; empty if no leader is known or if it does not have that port
     * @param leaderEpoch the term
     * @param replicas the voters, reachable or not
     * @param inSync the voters among {@code nodes} that lead, or that are healthy and have caught up
     * @param isLeader whether this node leads and accepts commands
     */
    public record View(
            List<Node> nodes,
            Optional<Node> leader,
            int leaderEpoch,
            List<Integer> replicas,
            List<Integer> inSync,
            int selfId,
            boolean isLeader,
            String clusterId) {
        public View {
            nodes = nodes.stream().sorted(Comparator.comparingInt(Node::id)).toList();
            replicas = replicas.stream().sorted().toList();
            inSync = inSync.stream().sorted().toList();
        }

        /**
         * As in Kafka, a broker is named even during an election, because any node forwards changes. If none is named, librdkafka does not ask
         * again, and its admin calls wait until they time out.
         */
        public int controllerId() {
            return leader.or(() ->
                            nodes.stream().filter(node -> node.id() == selfId).findAny())
                    .map(Node::id)
                    .orElse(MetadataResponse.NO_CONTROLLER_ID);
        }

        /**
         * Returns the replicas that a topic reports: the leader and the first other voters, or all voters for the factor 0. If there are too
         * few voters, unused ids stand for the missing brokers.
         */
        public List<Integer> replicasFor(int factor) {
            if (factor == 0) {
                return replicas;
            }
            Set<Integer> chosen = new TreeSet<>();
            leader.map(Node::id).ifPresent(chosen::add);
            for (int i = 0; i < replicas.size() && chosen.size() < factor; i++) {
                chosen.add(replicas.get(i));
            }
            for (int missing = 1; chosen.size() < factor; missing++) {
                chosen.add(BrokerIds.of("missing-" + missing));
            }
            return List.copyOf(chosen);
        }
    }

    /** Starts to announce this node to the other members. */
    public Brokers(ClusterOperations cluster, NodeConfig config) {
        this.cluster = cluster;
        this.clusterId = config.clusterId();
        this.selfId = BrokerIds.of(config.nodeId());
        this.discovery = new BrokerDiscovery(cluster, config);
    }

    /**
     * Never waits for the disk or the network.
     *
     * @param external whether to return the addresses of {@code kafka.external-port}
     */
    public View view(boolean external) {
        ClusterOperations.TermStatus status = cluster.termStatus();
        List<Node> nodes = new ArrayList<>();
        List<Integer> replicas = new ArrayList<>();
        List<Integer> inSync = new ArrayList<>();
        Optional<Node> leader = Optional.empty();
        for (MemberEntry member : cluster.members()) {
            if (member.isStandby()) {
                continue; // clients send requests for metadata to any broker that they know
            }
            int id = BrokerIds.of(member.id());
            if (member.votes()) {
                replicas.add(id);
            }
            // Raft knows best whether the leader is reachable.
            boolean leads = member.id().equals(status.leader());
            BrokerDiscovery.Contact contact = discovery.contact(member, status.ready());
            // Without a leader, this node may be the one that is cut off or removed. Its clients must not forget the
            // others.
            if (contact == null
                    || !(leads || contact.reachable() || status.leader().isEmpty())) {
                continue;
            }
            Optional<Node> node = contact.announcement().asNode(id, external);
            node.ifPresent(nodes::add);
            if (leads) {
                leader = node;
            }
            if (node.isPresent()
                    && member.votes()
                    && (leads || (contact.reachable() && contact.announcement().ready()))) {
                inSync.add(id);
            }
        }
        int epoch = Math.clamp(status.term(), 0, Integer.MAX_VALUE);
        return new View(nodes, leader, epoch, replicas, inSync, selfId, status.leading(), clusterId);
    }

    public String clusterId() {
        return clusterId;
    }

    @Override
    public void close() {
        discovery.close();
    }
}
