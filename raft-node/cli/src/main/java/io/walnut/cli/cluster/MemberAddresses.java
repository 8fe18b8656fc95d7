package io.walnut.cli.cluster;

import io.walnut.client.ClusterStatus;
import io.walnut.client.Walnut;
import io.walnut.node.explain.MemberSurvey;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** Finds an address for each member. */
public final class MemberAddresses {
    private MemberAddresses() {}

    /** Returns addresses by member id. One of {@code endpoints} is preferred, because an advertised one may not work from here. */
    public static Map<String, String> of(Walnut walnut, String endpoints) {
        ClusterStatus cluster = MemberSurvey.currentStatus(walnut, endpoints);
        Map<String, String> addresses = new TreeMap<>();
        cluster.members().forEach(member -> addresses.put(member.id(), member.clientAddress()));
        Map<String, CompletableFuture<Optional<ClusterStatus>>> asked = new LinkedHashMap<>();
        for (String endpoint : endpoints.strip().split("\\s*,\\s*", -1)) {
            if (!endpoint.isEmpty() && !addresses.containsValue(endpoint)) {
                asked.put(endpoint, walnut.statusAsync(endpoint).handle((node, failure) -> Optional.ofNullable(node)));
            }
        }
        asked.forEach((endpoint, answer) -> answer.join()
                .filter(node -> node.clusterId().equals(cluster.clusterId()))
                .ifPresent(node -> addresses.replace(node.nodeId(), endpoint)));
        return addresses;
    }
}
