package io.walnut.node.raft.members;

import io.walnut.node.raft.transport.PeerRequests;
import java.io.IOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/**
 * The answers of several nodes, by id.
 *
 * @param failures why the other nodes did not answer
 */
record MemberPoll(Map<String, MembershipReport> reports, Map<String, String> failures) {
    static final Duration TIMEOUT = Duration.ofSeconds(2);

    /** Asks the nodes, except for this one, at the same time. */
    static MemberPoll of(MemberView view, List<String> ids) throws InterruptedException {
        Map<String, CompletableFuture<ByteString>> asked = new TreeMap<>();
        ids.stream()
                .filter(id -> !id.equals(view.self))
                .forEach(id -> asked.put(
                        id, PeerRequests.call(view.division(), id, MembershipReport.REQUEST, ByteString.EMPTY)));
        MemberPoll poll = new MemberPoll(new TreeMap<>(), new TreeMap<>());
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        for (var each : asked.entrySet()) {
            try {
                MembershipReport report = MembershipReport.decode(
                        each.getValue().get(deadline - System.nanoTime(), TimeUnit.NANOSECONDS));
                if (report.bootstrapped()
                        && view.isForeign(MemberList.of(report.configuration()).history())) {
                    throw new IOException("its data directory belongs to another cluster with the same cluster.id");
                }
                poll.reports.put(each.getKey(), report);
            } catch (TimeoutException e) {
                poll.failures.put(each.getKey(), "no answer within " + TIMEOUT.toSeconds() + " s");
            } catch (IOException | ExecutionException e) {
                Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
                poll.failures.put(
                        each.getKey(),
                        cause instanceof ConnectException ? "connection refused" : String.valueOf(cause.getMessage()));
            }
        }
        return poll;
    }

    /** Returns the nodes that have refused this one, which a node with TLS does if it does not know the caller as a member. */
    List<String> refusedBy() {
        return failures.entrySet().stream()
                .filter(each -> each.getValue().contains("is not a member"))
                .map(Map.Entry::getKey)
                .toList();
    }
}
