package io.walnut.chaos.workload;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.client.Walnut;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Clients that are connected to one node each, whatever its role. Other clients avoid members that look unhealthy. Only these
 * clients show whether a lagging follower, or an old leader that does not know that it was replaced, also returns everything that was
 * acknowledged. When a client meets an error it discovers other nodes and uses those from then on, so each client is replaced
 * after a few calls. Not for appends. Used by one thread.
 */
final class NodeClients implements AutoCloseable {
    private static final Duration DEADLINE = Duration.ofSeconds(5);
    private static final int MOST_USES = 5;

    private static final class Used {
        private final Walnut walnut;
        private int uses;

        Used(Cluster.Node node) {
            walnut = Walnut.builder()
                    .endpoints(node.endpoint())
                    .spreadReads(false)
                    .deadline(DEADLINE)
                    .build();
        }
    }

    private final Workload.Context context;
    private final Map<Cluster.Node, Used> clients = new HashMap<>();

    NodeClients(Workload.Context context) {
        this.context = context;
    }

    Cluster.Node any() {
        return context.nodes().get(context.random().nextInt(context.nodes().size()));
    }

    /** Returns a client that is connected to this node, for one call. */
    Walnut at(Cluster.Node node) {
        Used client = clients.computeIfAbsent(node, Used::new);
        if (client.uses == MOST_USES) {
            client.walnut.close();
            client = new Used(node);
            clients.put(node, client);
        }
        client.uses++;
        return client.walnut;
    }

    @Override
    public void close() {
        clients.values().forEach(client -> client.walnut.close());
    }
}
