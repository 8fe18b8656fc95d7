package io.walnut.node.kafka.broker;

import io.walnut.client.HostPort;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import org.apache.kafka.common.Node;

/**
 * What a member with a Kafka port tells the others. It is encoded in UTF-8 with one line per component. Readers ignore further lines.
 *
 * @param rack empty for none
 * @param ready whether the member is healthy and has caught up with the leader
 */
record Announcement(HostPort address, Optional<HostPort> externalAddress, String rack, boolean ready) {
    private static final int LINES = 4;

    byte[] encode() {
        String external = externalAddress.map(HostPort::toString).orElse("");
        return String.join("\n", address.toString(), external, rack, String.valueOf(ready))
                .getBytes(StandardCharsets.UTF_8);
    }

    /** Returns empty for no bytes, which is the answer of a member without a Kafka port. */
    static Optional<Announcement> decode(byte[] bytes) {
        if (bytes.length == 0) {
            return Optional.empty();
        }
        String[] lines = new String(bytes, StandardCharsets.UTF_8).split("\n", LINES + 1);
        if (lines.length < LINES) {
            throw new IllegalArgumentException(
                    "found an announcement of " + lines.length + " lines, expected " + LINES);
        }
        return Optional.of(new Announcement(
                HostPort.parse(lines[0]),
                Optional.of(lines[1]).filter(line -> !line.isEmpty()).map(HostPort::parse),
                lines[2],
                Boolean.parseBoolean(lines[3])));
    }

    /** Returns empty if the member does not have that port. */
    Optional<Node> asNode(int brokerId, boolean external) {
        return (external ? externalAddress : Optional.of(address))
                .map(at -> new Node(brokerId, withoutBrackets(at.host()), at.port(), rack.isEmpty() ? null : rack));
    }

    /** Kafka's protocol has IPv6 addresses without brackets. */
    private static String withoutBrackets(String host) {
        return host.startsWith("[") ? host.substring(1, host.length() - 1) : host;
    }
}
