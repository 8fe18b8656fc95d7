package io.walnut.node.raft.repair;

import io.walnut.node.raft.clean.Consensus;
import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.transport.wire.PeerLink;
import java.io.IOException;
import java.net.ProtocolException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Asks the other members for entries and for parts of their indexes. Thread-safe. */
final class OtherMembers {
    private static final Logger LOG = LoggerFactory.getLogger(OtherMembers.class);
    private static final Duration ENTRIES_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);

    private final Consensus raft;
    private final Supplier<String> history;
    private final JobClock clock;

    OtherMembers(MemberStore store, JobClock clock) {
        this.raft = store.raft();
        this.history = store.history();
        this.clock = clock;
    }

    /** Returns voters and learners. The leader comes first, because it is known to answer. */
    List<String> ids() {
        String leader = leader();
        return raft.others().stream()
                .sorted(Comparator.comparing(id -> !id.equals(leader)))
                .toList();
    }

    /** Returns the id of the leader, or an empty string. */
    String leader() {
        return raft.leader();
    }

    /** Returns null if the member gives no usable answer in time. */
    @Nullable
    RepairResponse ask(String id, long from, long to) {
        return await(id, call(id, from, to, ENTRIES_TIMEOUT));
    }

    /** Sends a request and waits for its answer. */
    ByteString call(String id, String name, ByteString request) throws IOException {
        return clock.await(clock.withTimeout(raft.call(id, name, request), ENTRIES_TIMEOUT));
    }

    /** Returns the members that do not answer a small request quickly. */
    Set<String> silent() {
        Set<String> silent = new TreeSet<>();
        probeAll().forEach((id, call) -> {
            if (await(id, call) == null) {
                silent.add(id);
            }
        });
        return silent;
    }

    /** Returns the members that refuse the request, as older versions do. */
    Set<String> refusing() {
        Set<String> refusing = new TreeSet<>();
        probeAll().forEach((id, call) -> {
            if (await(id, call) == null && call.isCompletedExceptionally()) {
                for (Throwable cause = call.exceptionNow(); cause != null; cause = cause.getCause()) {
                    if (cause instanceof ProtocolException || cause instanceof PeerLink.RefusedException) {
                        refusing.add(id);
                    }
                }
            }
        });
        return refusing;
    }

    private Map<String, CompletableFuture<ByteString>> probeAll() {
        return ids().stream().collect(Collectors.toMap(id -> id, id -> call(id, 0, 0, PROBE_TIMEOUT)));
    }

    private CompletableFuture<ByteString> call(String id, long from, long to, Duration limit) {
        return clock.withTimeout(
                raft.call(id, RepairResponse.NAME, RepairResponse.request(from, to, history.get())), limit);
    }

    private @Nullable RepairResponse await(String id, CompletableFuture<ByteString> call) {
        try {
            return RepairResponse.decode(clock.await(call));
        } catch (CancellationException e) {
            throw e;
        } catch (IOException | RuntimeException e) { // a malformed answer is not this member's fault
            LOG.debug("node={} gets no entries from {}", raft.id(), id, e);
            return null;
        }
    }
}
