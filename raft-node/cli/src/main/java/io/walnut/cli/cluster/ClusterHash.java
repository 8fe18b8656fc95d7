package io.walnut.cli.cluster;

import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.admin.v1.HashPosition;
import io.walnut.protocol.admin.v1.HashRequest;
import io.walnut.protocol.admin.v1.HashResponse;
import io.walnut.protocol.admin.v1.HashServiceGrpc;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Compares the live records of all members, range by range, while the cluster is in use. Records that are appended meanwhile are
 * left out. A range is compared again if records were removed from it meanwhile.
 */
public final class ClusterHash {
    private static final int RANGE_BYTES = 32 << 20;
    /** Each attempt has half the range of the one before it. */
    private static final int ATTEMPTS = 20;

    private final Walnut walnut;
    private final Map<String, String> addresses;
    private final Map<String, Member> members = new TreeMap<>();
    private @Nullable String difference;

    /** What a member has. After a failure, the numbers are incomplete. */
    public record Member(
            String id,
            long records,
            long high,
            long low,
            @Nullable WalnutException failure) {
        /** Returns 32 hexadecimal digits. */
        public String hash() {
            return String.format("%016x%016x", high, low);
        }

        private Member plus(HashResponse range) {
            return new Member(id, records + range.getRecords(), high + range.getHigh(), low + range.getLow(), failure);
        }
    }

    private ClusterHash(Walnut walnut, Map<String, String> addresses) {
        this.walnut = walnut;
        this.addresses = addresses;
        addresses.keySet().forEach(id -> members.put(id, new Member(id, 0, 0, 0, null)));
    }

    /** Has every member read all its live records. */
    public static ClusterHash of(Walnut walnut) {
        return of(walnut, "");
    }

    /** Like {@link #of(Walnut)}, for members that may be reachable only at these endpoints. */
    public static ClusterHash of(Walnut walnut, String endpoints) {
        return of(walnut, endpoints, false);
    }

    /** Like {@link #of(Walnut, String)}, but can leave out archived records. */
    public static ClusterHash of(Walnut walnut, String endpoints, boolean localOnly) {
        ClusterHash hash = new ClusterHash(walnut, MemberAddresses.of(walnut, endpoints));
        HashResponse range = hash.compare(HashRequest.newBuilder().setLocalOnly(localOnly));
        while (!range.getNext().getLog().isEmpty()) {
            range = hash.compare(HashRequest.newBuilder()
                    .setLocalOnly(localOnly)
                    .setIndex(range.getIndex())
                    .setFrom(range.getNext()));
        }
        return hash;
    }

    public List<Member> members() {
        return List.copyOf(members.values());
    }

    /** Whether every member has answered, and all have the same records. */
    public boolean agrees() {
        return difference == null && answering().size() == members.size();
    }

    /**
     * Returns the hash that all members have.
     *
     * @throws IllegalStateException unless they {@linkplain #agrees agree}
     */
    public String hash() {
        if (!agrees()) {
            throw new IllegalStateException("the members have no common hash: " + members());
        }
        return members().get(0).hash();
    }

    /** Describes the first range in which members differ. */
    public Optional<String> difference() {
        return Optional.ofNullable(difference);
    }

    private List<String> answering() {
        return members.values().stream()
                .filter(member -> member.failure == null)
                .map(Member::id)
                .toList();
    }

    /** Lets one member choose the end of the next range, and asks the others for the same range. */
    private HashResponse compare(HashRequest.Builder next) {
        for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
            List<String> ids = answering();
            if (ids.isEmpty()) {
                return HashResponse.getDefaultInstance();
            }
            HashResponse first =
                    ask(ids.get(0), next.setMaxBytes(RANGE_BYTES >> attempt).build());
            if (first == null) {
                continue;
            }
            // A later attempt must not include newer records, which are the most likely ones to be removed.
            next.setIndex(first.getIndex());
            HashRequest range = HashRequest.newBuilder()
                    .setLocalOnly(next.getLocalOnly())
                    .setFrom(next.getFrom())
                    .setTo(first.getNext())
                    .setIndex(first.getIndex())
                    .build();
            Map<String, HashResponse> answers = new HashMap<>(Map.of(ids.get(0), first));
            ids.forEach(id -> answers.computeIfAbsent(id, other -> ask(other, range)));
            boolean equal = answers.values().stream().allMatch(first::equals);
            if (equal || first.equals(ask(ids.get(0), range))) {
                answers.forEach((id, answer) -> members.computeIfPresent(id, (same, member) -> member.plus(answer)));
                if (!equal && difference == null) {
                    difference = "the members have different records between " + words(range.getFrom(), "the start")
                            + " and " + words(range.getTo(), "the end");
                }
                return first;
            }
        }
        throw new UncheckedIOException(new IOException("records after " + words(next.getFrom(), "the start")
                + " are removed faster than they can be compared; try again when there are fewer trims"));
    }

    private @Nullable HashResponse ask(String id, HashRequest request) {
        try {
            return walnut.admin()
                    .callAt(Objects.requireNonNull(addresses.get(id)), HashServiceGrpc.getHashMethod(), request);
        } catch (WalnutException e) {
            members.put(id, new Member(id, 0, 0, 0, e));
            return null;
        }
    }

    private static String words(HashPosition position, String otherwise) {
        return position.getLog().isEmpty()
                ? otherwise
                : "offset " + position.getOffset() + " of log '" + position.getLog() + "'";
    }
}
