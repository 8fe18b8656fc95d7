package io.walnut.cli.takeover;

import io.walnut.cli.output.Output;
import io.walnut.client.HostPort;
import io.walnut.node.Node;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.EffectiveConfig;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.Origin;
import io.walnut.node.config.PeerConfig;
import io.walnut.node.raft.bootstrap.Takeover;
import io.walnut.node.raft.members.Member;
import io.walnut.text.Secrets;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;

/** Derives the configuration of the new cluster from that of the standby, so that TLS, limits and ports stay as they were. */
record TakeoverConfig(EffectiveConfig standby) implements Takeover.Configurer {
    @Override
    public Takeover.FirstMember configure(UUID group, Optional<Member> member, Path directory) throws IOException {
        PeerConfig self = self(member);
        Map<String, String> keys = new LinkedHashMap<>();
        standby.values().forEach((key, found) -> {
            if (!(found.origin() instanceof Origin.Default) && !key.startsWith("cluster.")) {
                keys.put(key, found.text());
            }
        });
        if (standby.config().ports().peer() != self.peer().port()) {
            keys.put("peer.port", Integer.toString(standby.config().ports().peer()));
        }
        keys.put("cluster.id", group.toString());
        keys.put("cluster.join", "always");

        StringBuilder yaml =
                new StringBuilder("# Written by 'walnut takeover'. Further members need the same cluster settings.\n");
        keys.forEach((key, value) ->
                yaml.append(key).append(": ").append(Output.json(value)).append('\n'));
        yaml.append("cluster.peers:\n");
        yaml.append("  - id: ").append(Output.json(self.id())).append('\n');
        yaml.append("    peer-address: ")
                .append(Output.json(self.peer().toString()))
                .append('\n');
        yaml.append("    client-address: ")
                .append(Output.json(self.client().toString()))
                .append('\n');

        keys.put(
                "cluster.peers",
                self.id() + "=" + self.peer() + ":" + self.client().port());
        try {
            return new Takeover.FirstMember(
                    Node.options(NodeConfig.load(null, Map.of(), keys), directory), yaml.toString());
        } catch (ConfigException e) {
            throw new IOException(
                    "the new cluster would not start: " + Secrets.hide(String.valueOf(e.getMessage())), e);
        }
    }

    /** The node's own entry in {@code cluster.peers} comes first, because the old cluster may have reached it through a gateway. */
    private PeerConfig self(Optional<Member> member) throws IOException {
        String id = standby.config().nodeId();
        return standby.config().peers().stream()
                .filter(peer -> peer.id().equals(id))
                .findFirst()
                .or(() -> member.filter(known -> !known.clientAddress().isEmpty())
                        .map(known -> new PeerConfig(
                                id, HostPort.parse(known.peerAddress()), HostPort.parse(known.clientAddress()))))
                .orElseThrow(() -> new IOException(
                        "node " + id + " never caught up to the entry that added it, and does not know its address;"
                                + " to take over with the older records that it has, add --set cluster.peers=" + id
                                + "=HOST:PEER_PORT:CLIENT_PORT"));
    }
}
