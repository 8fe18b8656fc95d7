package io.walnut.node.raft.vote;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.StartRefusedException.Reason;
import io.walnut.node.raft.vote.VotingRule.Effect;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.jspecify.annotations.Nullable;

/**
 * Stops a member whose leader lacks an entry that the member has committed. A majority that has lost entries can elect such a leader.
 * Ratis never compares committed entries, so the member would follow that leader and serve other records, or install its snapshot.
 *
 * <p>The guard passes each entry that a heartbeat, a probe or a snapshot names to {@link VotingRule#checkLeaderEntry}, before Ratis
 * sees the request, and the leader's fingerprints to {@link VotingRule#checkFingerprint}. It writes a finding as text to the file {@code diverged}, which prevents every further start, because a later
 * leader might no longer know the entries that prove the difference. Thread-safe.
 */
public final class DivergenceGuard implements PeerCall.Interceptor {
    public static final String FILE_NAME = "diverged";

    private final Path file;
    private final LostEntryDetector lostEntries;
    private final LongFunction<@Nullable TermFingerprint> fingerprints;
    private final Consumer<TermFingerprint> adopt;
    private final Consumer<Throwable> stop;
    private final AtomicReference<@Nullable String> finding = new AtomicReference<>();

    /** The latest term of which a heartbeat or a probe has passed. */
    private final AtomicLong heardTerm = new AtomicLong(-1);

    /** The term of an entry that this member has committed. Leaders up to that term need no check. */
    private volatile long committedTerm = -1;

    /**
     * @param fingerprints those of this member, by term
     * @param adopt gets each fingerprint of a leader that covers only committed entries of this member, and contradicts none of its own
     * @param stop stops the member, and must not block
     */
    public DivergenceGuard(
            Path groupDirectory,
            LostEntryDetector lostEntries,
            LongFunction<@Nullable TermFingerprint> fingerprints,
            Consumer<TermFingerprint> adopt,
            Consumer<Throwable> stop) {
        this.file = groupDirectory.resolve(FILE_NAME);
        this.lostEntries = lostEntries;
        this.fingerprints = fingerprints;
        this.adopt = adopt;
        this.stop = stop;
    }

    /** Refuses the start of a member that this guard has stopped. */
    public static void checkDirectory(Path groupDirectory) throws IOException {
        Path file = groupDirectory.resolve(FILE_NAME);
        if (Files.exists(file)) {
            throw new StartRefusedException(Reason.DIVERGED, file, new String(Files.readAllBytes(file), UTF_8).strip());
        }
    }

    @Override
    public CompletableFuture<? extends MessageLite> intercept(PeerCall call, PeerCall.Handler next) {
        // Only heartbeats and probes have commit infos. Other entries follow a probe that was accepted.
        if (call.request() instanceof AppendEntriesRequestProto request && request.getCommitInfosCount() > 0) {
            if (request.getLeaderTerm() > committedTerm) {
                check(call.from(), request.getLeaderTerm(), entriesNamedBy(request, call));
            }
            for (TermFingerprint fingerprint : LeaderFields.fingerprintsOf(request)) {
                check(call.from(), fingerprint);
            }
            heardTerm.accumulateAndGet(request.getLeaderTerm(), Math::max);
        } else if (call.request() instanceof InstallSnapshotRequestProto request) {
            if (request.getLeaderTerm() > heardTerm.get()) {
                return refuse("this node waits for a heartbeat of term " + request.getLeaderTerm());
            }
            TermIndex last = TermIndex.valueOf(request.getSnapshotChunk().getTermIndex());
            check(call.from(), request.getLeaderTerm(), List.of(last));
        }
        String found = finding.get();
        return found == null ? next.handle(call) : refuse("this node has stopped: " + found);
    }

    private static List<TermIndex> entriesNamedBy(AppendEntriesRequestProto request, PeerCall call) {
        List<TermIndex> entries = new ArrayList<>();
        LeaderFields.of(request).ifPresent(fields -> {
            entries.addAll(fields.termChanges());
            entries.add(fields.lastEntry());
        });
        entries.add(TermIndex.valueOf(request.getPreviousLog()));
        call.entries().forEach(entry -> entries.add(entry.termIndex()));
        return entries;
    }

    private void check(String leader, long leaderTerm, List<TermIndex> leaderEntries) {
        TermIndex committed = lostEntries.lastCommitted();
        if (committed == null) {
            return;
        }
        committedTerm = committed.getTerm();
        long ownTerm =
                lostEntries.term(); // read second, so that it is at least the term in which the entry was committed
        for (TermIndex entry : leaderEntries) {
            if (VotingRule.checkLeaderEntry(ownTerm, committed, leaderTerm, entry)
                            .effect()
                    == Effect.STOP_NODE) {
                diverged("the leader lacks committed entries: this node has committed entry " + describe(committed)
                        + ", but " + leader + ", the leader of term " + leaderTerm + ", has entry " + describe(entry));
                return;
            }
        }
    }

    private void check(String leader, TermFingerprint leaders) {
        TermFingerprint own = fingerprints.apply(leaders.term());
        if (own != null && VotingRule.checkFingerprint(own, leaders).effect() == Effect.STOP_NODE) {
            diverged("the leader lacks committed entries: term " + own.term() + " was used twice, so its entries from "
                    + own.firstIndex() + " on differ from those of the leader " + leader);
        } else if (finding.get() == null && !leaders.equals(own) && hasCommitted(leaders)) {
            adopt.accept(leaders);
        }
    }

    private boolean hasCommitted(TermFingerprint entries) {
        TermIndex committed = lostEntries.lastCommitted();
        return committed != null
                && committed.getTerm() >= entries.term()
                && committed.getIndex()
                        >= entries.firstIndex() + entries.checksums().size() - 1;
    }

    private void diverged(String found) {
        if (finding.compareAndSet(null, found)) {
            var failure = new StartRefusedException(Reason.DIVERGED, file, found);
            try {
                DurableFiles.replace(file, UTF_8.encode(found + "\n"));
            } catch (IOException e) {
                failure.addSuppressed(e);
            }
            stop.accept(failure);
        }
    }

    private static String describe(TermIndex entry) {
        return entry.getIndex() + " of term " + entry.getTerm();
    }

    private static CompletableFuture<MessageLite> refuse(String reason) {
        return CompletableFuture.failedFuture(new IOException(reason));
    }
}
