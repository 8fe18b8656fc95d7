package io.walnut.node.config;

import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/**
 * The numbers by which Kafka clients know the nodes. A broker id depends only on the node's id, so all nodes agree on it and it never
 * changes. Its last three digits are the number at the end of the node's id, and the digits before them are a hash of the rest. The
 * usual ids {@code n1}, {@code n2} and so on need no hash.
 */
public final class BrokerIds {
    private static final Pattern NUMBERED = Pattern.compile("(.*?)(0|[1-9][0-9]{0,2})");
    private static final int NUMBERS = 1_000;

    /** Keeps ids below 2^30: the Java client names its connection to a coordinator {@code Integer.MAX_VALUE - id}. */
    private static final int HASHES = 999_999;

    private BrokerIds() {}

    public static int of(String nodeId) {
        Matcher numbered = NUMBERED.matcher(nodeId);
        if (!numbered.matches()) {
            return hash(nodeId + "/") * NUMBERS; // differs from the same id with a 0 at its end
        }
        String prefix = numbered.group(1);
        return (prefix.equals("n") ? 0 : hash(prefix)) * NUMBERS + Integer.parseInt(numbered.group(2));
    }

    /** Describes the problem if another of these nodes has the broker id of {@code nodeId}. */
    public static Optional<String> clash(String nodeId, Collection<String> nodes) {
        return nodes.stream()
                .filter(other -> !other.equals(nodeId) && of(other) == of(nodeId))
                .findFirst()
                .map(other -> "the nodes " + nodeId + " and " + other + " have the same Kafka broker id, " + of(nodeId)
                        + "; use another node id for one of them");
    }

    private static int hash(String text) {
        CRC32C checksum = new CRC32C();
        checksum.update(text.getBytes(StandardCharsets.UTF_8));
        return 1 + (int) (checksum.getValue() % HASHES);
    }
}
