package io.walnut.cli.storage;

import io.walnut.cli.explain.MemberSurvey;
import io.walnut.client.ClusterStatus;
import io.walnut.client.Walnut;
import java.util.Map;
import java.util.TreeMap;

/** Finds an address for each member. */
final class MemberAddresses {
    private MemberAddresses() {}

    /** Returns addresses by member id. One of {@code endpoints} is preferred, because an advertised one may not work from here. */
    static Map<String, String> of(Walnut walnut, String endpoints) {
        ClusterStatus cluster = walnut.status();
        Map<String, String> addresses = new TreeMap<>();
        cluster.members().forEach(member -> addresses.put(member.id(), member.clientAddress()));
        for (String endpoint : endpoints.strip().split("\\s*,\\s*", -1)) {
            if (!endpoint.isEmpty() && !addresses.containsValue(endpoint)) {
                MemberSurvey.of(walnut, endpoint)
                        .anyAnswer()
                        .filter(node -> node.clusterId().equals(cluster.clusterId()))
                        .ifPresent(node -> addresses.replace(node.nodeId(), endpoint));
            }
        }
        return addresses;
    }
}
