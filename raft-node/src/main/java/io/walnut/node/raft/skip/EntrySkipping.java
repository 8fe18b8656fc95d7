package io.walnut.node.raft.skip;

import io.walnut.node.config.SkipRequest;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.members.Membership;
import io.walnut.node.raft.members.MembershipChanges;
import io.walnut.node.raft.members.SkippedEntries;
import io.walnut.node.raft.members.SkippedEntries.Range;
import io.walnut.node.raft.state.ReplicatedState;
import io.walnut.node.raft.state.SkipRule;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.raft.transport.PeerRequests;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Skips the entry that {@code raft.skip-entry} names, and the commands behind it, on all members alike.
 *
 * <ol>
 *   <li>A member with that key holds the entry back, but votes and replicates.
 *   <li>The leader asks all members about the entry, and makes a {@link SkipDecision}.
 *   <li>It skips tentatively up to the end of its log, because it can append nothing until it has passed those entries.
 *   <li>It appends a configuration with the {@link SkippedEntries}. Every member that has this entry skips, with or without the key.
 * </ol>
 *
 * <p>The applying thread calls the methods of {@link SkipRule}, and one other thread calls {@link #step}.
 */
public final class EntrySkipping implements SkipRule {
    private static final Logger LOG = LoggerFactory.getLogger(EntrySkipping.class);
    private static final String REQUEST = "entry-report";
    private static final Duration ANSWER_TIME = Duration.ofSeconds(1);
    private static final long NO_ENTRY = -1;

    private final long requested;
    private final boolean forced;
    private final Membership members;
    private final ReplicatedState state;
    private final FailureFile failures;
    private final Consumer<Throwable> onFailure;

    private volatile RaftServer.@Nullable Division division;

    /** Whether the requested entry is next and must wait. */
    private volatile boolean holding;

    /** Whether the requested entry must be applied after all. */
    private volatile boolean refused;

    /** What this member has decided to skip as the leader, until the applying thread begins to do so. */
    private volatile @Nullable Range decided;

    /** See {@link #isTentative}. */
    private volatile @Nullable Range tentative;

    /** According to the last applied configuration. */
    private volatile SkippedEntries confirmed = SkippedEntries.NONE;

    /** Why this member, as the leader, has not decided yet. */
    private volatile String lastWait = "";

    /** @param onFailure stops this member, whose state has turned out to differ from that of the Raft group */
    public EntrySkipping(
            Optional<SkipRequest> request,
            Path groupDirectory,
            Membership members,
            ReplicatedState state,
            Consumer<Throwable> onFailure) {
        this.requested = request.map(SkipRequest::index).orElse(NO_ENTRY);
        this.forced = request.filter(SkipRequest::forced).isPresent();
        this.members = members;
        this.state = state;
        this.failures = new FailureFile(groupDirectory);
        this.onFailure = onFailure;
    }

    /** Call it before Ratis starts. */
    public void attach(RaftServer.Division member) {
        division = member;
    }

    private RaftServer.Division division() {
        return Objects.requireNonNull(division);
    }

    // ---- applying

    @Override
    public boolean holds(long index) {
        if (index != requested) {
            return false;
        }
        holding = !refused && decided == null && members.skipped().find(index).isEmpty();
        return holding;
    }

    @Override
    public boolean skips(long index) {
        Range begun = tentative;
        Range due = members.skipped().find(index).orElse(index == requested ? decided : null);
        if (begun != null) {
            if (index > begun.last() && (due == null || due.first() != begun.first())) {
                throw overruled(begun);
            }
            return true;
        }
        if (due != null) {
            if (due.first() != index) {
                throw appliedHere(due);
            }
            LOG.info("node={}: passes over the skipped entries {}", division().getId(), due);
            tentative = due;
        }
        return due != null;
    }

    @Override
    public void applied(LogEntryProto configuration) {
        SkippedEntries listed = SkippedEntries.in(configuration);
        for (Range range : listed.ranges()) {
            if (!confirmed.ranges().contains(range)) {
                Range begun = tentative;
                if (begun == null || begun.first() != range.first()) {
                    throw appliedHere(range);
                }
                tentative = null;
            }
        }
        confirmed = listed;
    }

    @Override
    public void loaded(LogEntryProto configuration) {
        confirmed = SkippedEntries.in(configuration);
        tentative = null;
        holding = false;
    }

    @Override
    public boolean isTentative() {
        return tentative != null;
    }

    @Override
    public void failed(long term, long index) {
        boolean wroteIt =
                division().getInfo().isLeader() && division().getInfo().getCurrentTerm() == term;
        try {
            failures.write(index, wroteIt ? EntryReport.FAILED_AT_ITS_LEADER : EntryReport.FAILED);
        } catch (IOException e) {
            LOG.warn(
                    "node={}: cannot store that entry {} has failed", division().getId(), index, e);
        }
    }

    private static IllegalStateException appliedHere(Range range) {
        return new IllegalStateException("this node has applied entry " + range.first()
                + ", which the cluster has skipped; start the node again, and if it stops again, start it with an empty disk; see "
                + RUNBOOK);
    }

    private static IllegalStateException overruled(Range range) {
        return new IllegalStateException("this node has begun to skip entry " + range.first()
                + ", but another leader has applied it; start the node again; see " + RUNBOOK);
    }

    // ---- deciding

    /** Returns whether {@link #step} has work to do. */
    public boolean isBusy() {
        return holding || isTentative();
    }

    /** Says why this member applies no entries. */
    public Optional<String> problem() {
        String reason = lastWait.isEmpty() ? "" : ": " + lastWait;
        return holding
                ? Optional.of("this node waits for the decision whether entry " + requested + " is skipped" + reason)
                : Optional.empty();
    }

    /** Takes the next step, if there is one. Blocks for at most a few seconds. */
    public void step(MembershipChanges changes) {
        try {
            Range begun = tentative;
            if (begun != null) {
                confirm(begun, changes);
            } else if (holding && division().getInfo().isLeader()) {
                decide();
            } else if (holding && leaderHasApplied(requested)) {
                refuse("a leader has applied it, so it may have been acknowledged");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (SubmitException e) {
            LOG.debug(
                    "node={}: cannot store the skipped entries; retrying",
                    division().getId(),
                    e);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void confirm(Range begun, MembershipChanges changes)
            throws IOException, SubmitException, InterruptedException {
        boolean overruled = leaderHasApplied(begun.first());
        if (members.skipped().find(begun.first()).isPresent()) {
            return;
        }
        if (overruled) {
            onFailure.accept(overruled(begun));
        } else if (division().getInfo().isLeaderReady()) {
            changes.skip(begun.first());
        }
    }

    private void decide() throws IOException, InterruptedException {
        long lastIndex = division().getRaftLog().getNextIndex() - 1;
        boolean allCanSkip = state.supports(StateVersion.SKIPPED_ENTRIES);
        switch (SkipDecision.of(members.members(), reports(), allCanSkip, forced)) {
            case SkipDecision.Skip(boolean proven) -> {
                decided = new Range(requested, lastIndex);
                LOG.warn(
                        "node={}: skips the commands in the entries {}{}",
                        division().getId(),
                        decided,
                        proven ? "" : " by force, without proof that none was acknowledged");
                holding = false;
            }
            case SkipDecision.Apply(String reason) -> refuse(reason);
            case SkipDecision.Wait(String reason) -> {
                if (!reason.equals(lastWait)) {
                    LOG.warn("node={}: cannot skip entry {} yet: {}", division().getId(), requested, reason);
                }
                lastWait = reason;
            }
        }
    }

    private void refuse(String reason) {
        if (members.skipped().find(requested).isEmpty()) {
            LOG.error("node={}: does not skip entry {}: {}", division().getId(), requested, reason);
        }
        refused = true;
        holding = false;
    }

    /** Members that do not answer in time are left out. */
    private Map<String, EntryReport> reports() throws IOException, InterruptedException {
        RaftPeerId self = division().getId();
        Map<String, CompletableFuture<ByteString>> asked = new HashMap<>();
        for (Member member : members.members()) {
            if (!member.id().equals(self.toString())) {
                ByteString index = ByteString.copyFromUtf8(Long.toString(requested));
                asked.put(member.id(), PeerRequests.call(division(), member.id(), REQUEST, index));
            }
        }
        Map<String, EntryReport> reports = new HashMap<>(Map.of(self.toString(), report(requested)));
        long deadline = System.nanoTime() + ANSWER_TIME.toNanos();
        for (var each : asked.entrySet()) {
            try {
                ByteString answer = each.getValue().get(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
                reports.put(each.getKey(), EntryReport.valueOf(answer.toStringUtf8()));
            } catch (ExecutionException | TimeoutException e) {
                LOG.debug("node={}: {} has not reported on entry {}", self, each.getKey(), requested, e);
            }
        }
        return reports;
    }

    /** Returns the interceptor that answers the leader's question about an entry. */
    public PeerCall.Interceptor answers() {
        return PeerRequests.serve(
                REQUEST,
                (_, index) -> ByteString.copyFromUtf8(
                        report(Long.parseLong(index.toStringUtf8())).name()));
    }

    private EntryReport report(long index) throws IOException {
        if (division().getRaftLog().getNextIndex() == 0) {
            return EntryReport.EMPTY;
        }
        boolean passed = division().getInfo().getLastAppliedIndex() >= index;
        return (passed && !isTentative()) || leaderHasApplied(index) ? EntryReport.APPLIED : failures.read(index);
    }

    /** A leader writes a commit mark only for entries that it has applied. The last mark in the log is the highest. */
    private boolean leaderHasApplied(long index) throws IOException {
        RaftLog log = division().getRaftLog();
        for (long at = log.getNextIndex() - 1; at > index; at--) {
            LogEntryProto entry = log.get(at);
            if (entry == null) { // it was purged or truncated meanwhile
                throw new IOException("the log no longer has entry " + at);
            }
            if (entry.hasMetadataEntry()) {
                return entry.getMetadataEntry().getCommitIndex() >= index;
            }
        }
        return false;
    }
}
