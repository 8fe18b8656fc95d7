package io.walnut.node.explain;

import io.walnut.client.ClusterStatus;
import io.walnut.client.Walnut;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Asks every member of a cluster for its own status, several at the same time. An answer belongs to the node whose id it carries,
 * whatever address it came from: a node in a container advertises a name that only other containers can resolve, while the
 * published port that the user gave reaches it.
 */
public final class MemberSurvey {
    private final Walnut walnut;
    private final Map<String, ClusterStatus> answersByAddress = new LinkedHashMap<>();
    private final Map<String, String> failuresByAddress = new HashMap<>();
    private String clusterId = "";

    private MemberSurvey(Walnut walnut) {
        this.walnut = walnut;
    }

    /**
     * Asks the nodes that the user named.
     *
     * @param endpoints as the user gave them, {@code host:port,host:port}
     */
    public static MemberSurvey of(Walnut walnut, String endpoints) {
        MemberSurvey survey = new MemberSurvey(walnut);
        survey.ask(Stream.of(endpoints.split(",", -1)).map(String::strip).filter(endpoint -> !endpoint.isEmpty()));
        return survey;
    }

    /**
     * Returns the first answer that names a leader, or else the most recent one. A node that was removed, or has lost its disk, may
     * name only former members. The first node that has answered decides which cluster is meant.
     */
    public Optional<ClusterStatus> anyAnswer() {
        return answersByAddress.values().stream().reduce((best, next) -> knowsMore(next, best) ? next : best);
    }

    private static boolean knowsMore(ClusterStatus node, ClusterStatus other) {
        return node.clusterId().equals(other.clusterId())
                && other.leaderId().isEmpty()
                && (!node.leaderId().isEmpty() || node.commitIndex() > other.commitIndex());
    }

    /** Returns the status of some node, or of the leader if that node knows none: it may no longer be a member. */
    public static ClusterStatus currentStatus(Walnut walnut, String endpoints) {
        ClusterStatus first = walnut.status();
        if (!first.leaderId().isEmpty()) {
            return first;
        }
        MemberSurvey survey = of(walnut, endpoints);
        return survey.leaderOr(survey.anyAnswer().orElse(first));
    }

    /** Asks the members that {@code first} names, and prefers a leader's answer, because the first may be out of date. */
    public ClusterStatus leaderOr(ClusterStatus first) {
        askMembersOf(first);
        return first.members().stream()
                .map(this::answerOf)
                .filter(Objects::nonNull)
                .filter(answer -> answer.role().equals("leader"))
                .max(Comparator.comparingLong(ClusterStatus::term))
                .orElse(first);
    }

    /** Asks the members that have not answered yet, at the addresses that they advertise. */
    public void askMembersOf(ClusterStatus cluster) {
        clusterId = cluster.clusterId();
        ask(cluster.members().stream()
                .filter(member -> answerOf(member) == null)
                .map(ClusterStatus.Member::clientAddress)
                .filter(address -> !answersByAddress.containsKey(address) && !failuresByAddress.containsKey(address)));
    }

    private void ask(Stream<String> addresses) {
        Map<String, CompletableFuture<ClusterStatus>> asked = new LinkedHashMap<>();
        addresses.distinct().forEach(address -> asked.put(address, walnut.statusAsync(address)));
        asked.forEach(this::await);
    }

    private void await(String address, CompletableFuture<ClusterStatus> answer) {
        try {
            answersByAddress.put(address, answer.join());
        } catch (CompletionException e) {
            // Of any kind: an address that is malformed is as unreachable as one that does not answer.
            Throwable cause = e.getCause() == null ? e : e.getCause();
            failuresByAddress.put(address, String.valueOf(cause.getMessage()));
        }
    }

    /** What the member says of itself; null when it answered at none of the addresses. */
    public @Nullable ClusterStatus answerOf(ClusterStatus.Member member) {
        return answersByAddress.values().stream()
                .filter(answer -> answer.nodeId().equals(member.id())
                        && answer.clusterId().equals(clusterId))
                .findFirst()
                .orElse(null);
    }

    /** Why the member did not answer at the address that it advertises. */
    public String failureOf(ClusterStatus.Member member) {
        ClusterStatus other = answersByAddress.get(member.clientAddress());
        return other == null
                ? failuresByAddress.getOrDefault(member.clientAddress(), "not asked")
                : member.clientAddress() + ": node " + other.nodeId() + " of cluster " + other.clusterId()
                        + " answers there, not " + member.id() + " of cluster " + clusterId;
    }
}
