package io.walnut.node.raft.vote;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.transport.wire.PeerCall;
import io.walnut.node.raft.vote.VotingRule.Effect;
import io.walnut.node.raft.vote.VotingRule.Forfeiture;
import io.walnut.node.task.Environment;
import io.walnut.node.task.PeriodicTask;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that this member has lost entries that it had acknowledged, for example because a disk dropped its cache or a volume
 * was restored from an older snapshot. It maintains the {@link AckWatermark}, which says how far the log must reach and whether the
 * member has forfeited its vote. {@link VotingRule} decides when the member loses its vote and when it gets it back. See ADR 22.
 *
 * <p>A leader also records in the file what each follower has acknowledged, and tells the follower ({@link LeaderFields}). This is how
 * a follower learns of its loss if its whole directory was restored, including the file.
 *
 * <p>A separate thread writes the file about a second behind the log, so appends do not wait for it. The file names only
 * committed entries. These are never truncated, so the file is never ahead of an intact log.
 */
public final class LostEntryDetector {
    public static final String FILE_NAME = "promised";

    private static final Logger LOG = LoggerFactory.getLogger(LostEntryDetector.class);
    private static final long INTERVAL_MS = 1_000;
    private static final long SOON_MS = 50;

    /** The member's log. Called from any thread. */
    public interface Log {
        /** Returns the last entry that is committed, and durable on this member, or null while that is unknown. */
        @Nullable
        TermIndex committed();

        /** Returns the entry at {@code index}, or null if the log does not have it, even if a snapshot covers it. */
        @Nullable
        TermIndex entry(long index);

        /** Whether the entry is durable in this log or covered by a snapshot. */
        boolean holds(TermIndex entry);

        /** Returns the latest term that this member has seen. */
        long term();
    }

    private record Opened(Log log, Eligibility eligibility) {}

    private final Path file;

    /** For each other member, by peer id, the last entry that it acknowledged to this one as leader, committed or not. */
    private final Map<String, TermIndex> acknowledged = new ConcurrentHashMap<>();

    private final ScheduledExecutorService timer;

    /**
     * Invariant: what the file durably holds, or {@link AckWatermark#NONE} while there is no file. The exception is a loss of entries
     * that could not be written yet ({@link #unwritten}): it takes effect anyway. Changed with the lock held.
     */
    private volatile AckWatermark watermark = AckWatermark.NONE;

    private boolean unwritten;
    private final AtomicBoolean due = new AtomicBoolean();

    private volatile @Nullable Opened opened;

    /** The entry that a member without a vote must reach: a leader's last one, of that leader's own term. Null until known. */
    private volatile @Nullable TermIndex target;

    /** The latest term whose leader's record of this member was compared with the log. */
    private volatile long comparedTerm = -1;

    /** Describes the committed entries that a leader tried to replace, or null if none did. */
    private volatile @Nullable String contradiction;

    private boolean failing;

    public LostEntryDetector(Path groupDirectory) {
        this(groupDirectory, Environment.system());
    }

    public LostEntryDetector(Path groupDirectory, Environment environment) {
        this.timer = environment.newTimer("ack-watermark");
        this.file = groupDirectory.resolve(FILE_NAME);
    }

    /**
     * Compares the log with the watermark, and starts the thread that writes the file and enforces the member's eligibility. Call it
     * when the log is open, before the member takes part in the Raft group.
     *
     * @param alone whether the group has no other member that could send lost entries again
     * @throws StartRefusedException as {@link VotingRule#checkWatermark} decides; nothing has been written then
     */
    public synchronized void open(Log log, boolean alone, Eligibility eligibility) throws IOException {
        watermark = AckWatermark.check(file, log, alone);
        if (isVoteless()) {
            store(watermark);
        }
        eligibility.enforce();
        opened = new Opened(log, eligibility);
        Duration interval = Duration.ofMillis(INTERVAL_MS);
        new PeriodicTask("record the acknowledged entries", this::check).schedule(timer, interval, interval);
    }

    /** Durably takes the vote from a member that has not been opened yet, until it has caught up with a leader. */
    public static void forfeitVote(Path groupDirectory) throws IOException {
        Path file = groupDirectory.resolve(FILE_NAME);
        DurableFiles.replace(
                file,
                AckWatermark.read(file)
                        .orElse(AckWatermark.NONE)
                        .withVoteless(true)
                        .encode());
    }

    /** Whether a member that has not been opened yet was still catching up when it stopped. */
    public static boolean hasForfeited(Path groupDirectory) throws IOException {
        return AckWatermark.read(groupDirectory.resolve(FILE_NAME))
                .filter(AckWatermark::voteless)
                .isPresent();
    }

    /** Returns the end (exclusive) of the entries that a stopped member is known to have had on its disk. */
    public static long durableEnd(Path groupDirectory) throws IOException {
        return AckWatermark.read(groupDirectory.resolve(FILE_NAME))
                .filter(mark -> !mark.voteless())
                .map(mark -> mark.end().getIndex() + 1)
                .orElse(0L);
    }

    /** Durably takes the vote from this running member, until it has caught up anew. Needs no lock of Ratis or the log. */
    public synchronized void forfeitVote() throws IOException {
        target = null;
        if (opened != null && (unwritten || !isVoteless())) {
            store(watermark.withVoteless(true));
        }
    }

    boolean isOpen() {
        return opened != null;
    }

    /** Whether this member has forfeited its vote and has not caught up since. */
    boolean isVoteless() {
        return watermark.voteless();
    }

    Forfeiture forfeiture() {
        AckWatermark now = watermark;
        if (!now.voteless()) {
            return Forfeiture.NONE;
        }
        return now.end().getIndex() < 0 ? Forfeiture.ENTRIES_UNKNOWN : Forfeiture.ENTRIES_LOST;
    }

    /**
     * Returns the last entry that this member holds and knows to be committed, or null. After a restart, the watermark can be ahead of
     * the commit index.
     */
    @Nullable
    TermIndex lastCommitted() {
        Opened now = opened;
        if (now == null) {
            return null;
        }
        TermIndex end = watermark.end();
        TermIndex committed = now.log.committed();
        boolean ahead = end.getIndex() > (committed == null ? -1 : committed.getIndex());
        return ahead && end.equals(now.log.entry(end.getIndex())) ? end : committed;
    }

    /** Returns the latest term that this member has seen. After it has closed, every leader counts as deposed. */
    long term() {
        Opened now = opened;
        return now == null ? Long.MAX_VALUE : now.log.term();
    }

    /** Describes the committed entries that the leader has tried to replace. */
    Optional<String> contradiction() {
        return Optional.ofNullable(contradiction);
    }

    /**
     * Whether the entry at {@code index} must be kept because the file names it as committed. After a restart, Ratis does not
     * know yet what was committed. A leader elected by members that had lost entries would then have them deleted here, too.
     */
    public boolean forbidsReplacing(long index) {
        TermIndex end = watermark.end();
        if (isVoteless() || index > end.getIndex()) {
            return false;
        }
        if (contradiction == null) {
            contradiction = "the leader has lost acknowledged entries, at least " + index + " to " + end.getIndex()
                    + "; this node keeps them and accepts no entries from that leader";
            LOG.error("{}: {}", file, contradiction);
        }
        return true;
    }

    /** Records that a follower has acknowledged this leader's entries up to {@code last}. */
    public void acknowledged(String peer, TermIndex last) {
        acknowledged.put(peer, last);
    }

    /** Returns the last committed entry that the other member is known to have acknowledged, or null if this log has none. */
    @Nullable
    TermIndex rememberedOf(String peer) {
        Opened now = opened;
        TermIndex entry = watermark.others().get(peer);
        return now != null && entry != null && now.log.holds(entry) ? entry : null;
    }

    /**
     * Returns the fields that this leader adds to a request for a follower.
     *
     * @param matched the last entry that the follower has acknowledged, or null if its term is unknown
     * @param last the last entry of this log
     */
    public LeaderFields fieldsFor(String peer, @Nullable TermIndex matched, TermIndex last) {
        if (matched != null) {
            acknowledged(peer, matched);
        }
        return new LeaderFields(last, rememberedOf(peer));
    }

    /** Returns an interceptor that reads the {@link LeaderFields} in a leader's requests. */
    public PeerCall.Interceptor receiver() {
        return (call, next) -> {
            if (call.request() instanceof AppendEntriesRequestProto request
                    && (isVoteless() || request.getLeaderTerm() > comparedTerm)) {
                LeaderFields.of(request).ifPresent(fields -> received(request.getLeaderTerm(), fields));
            }
            return next.handle(call);
        };
    }

    /** Processes the fields that came with a leader's request. */
    void received(long leaderTerm, LeaderFields fields) {
        compare(leaderTerm, fields.remembered());
        TermIndex last = fields.lastEntry();
        Opened now = opened;
        TermIndex old = target;
        // The target stays the same within a term, because the leader's log may grow as fast as this one.
        if (isVoteless()
                && now != null
                && VotingRule.regainVote(now.log.term(), leaderTerm, last.getTerm())
                                .effect()
                        == Effect.REGAIN_VOTE
                && (old == null || old.getTerm() < leaderTerm)) {
            target = last;
        }
        if (isVoteless() && due.compareAndSet(false, true)) {
            Future<?> _ = timer.schedule(this::check, SOON_MS, TimeUnit.MILLISECONDS);
        }
    }

    /**
     * Compares the log with what a new leader remembers this member to have acknowledged. This finds entries that were lost
     * together with the file, when the whole directory was restored.
     */
    private void compare(long leaderTerm, @Nullable TermIndex remembered) {
        Opened now = opened;
        if (now == null || leaderTerm <= comparedTerm) {
            return;
        }
        comparedTerm = leaderTerm;
        if (remembered != null
                && !isVoteless()
                && VotingRule.checkLeaderRecord(now.log.holds(remembered)).effect() == Effect.FORFEIT_VOTE) {
            LOG.error(
                    "{}: this node has lost entries that it had acknowledged (its leader remembers {}); it does not vote"
                            + " until it has caught up",
                    file,
                    remembered);
            loseVote(remembered, now.eligibility);
        }
    }

    private void loseVote(TermIndex end, Eligibility eligibility) {
        try {
            synchronized (this) {
                watermark = watermark.withEnd(end).withVoteless(true); // counts even if the file cannot be written
                unwritten = true;
            }
            eligibility.reconsider();
            forfeitVote();
        } catch (IOException e) {
            LOG.warn("{}: cannot write the file; retrying every second", file, e);
        }
    }

    /** Runs once a second, and so also retries a write that has failed. */
    void check() {
        due.set(false);
        Opened now = opened;
        try {
            if (now != null) {
                now.eligibility.enforce();
                update();
                now.eligibility.reconsider();
            }
            failing = false;
        } catch (IOException | RuntimeException e) {
            if (!failing) {
                failing = true;
                LOG.warn("{}: cannot write the file; retrying every second", file, e);
            }
        }
    }

    private synchronized void update() throws IOException {
        Opened now = opened;
        if (now == null) {
            return;
        }
        if (!watermark.voteless()) {
            advance(now.log);
            return;
        }
        TermIndex reached = target;
        if (reached == null || !now.log.holds(reached)) {
            if (unwritten) {
                store(watermark);
            }
            return;
        }
        if (!now.log.holds(watermark.end())) {
            LOG.error(
                    "{}: this node had acknowledged entries up to {}; the leader does not have them, so they are lost",
                    file,
                    watermark.end());
        }
        TermIndex end = now.log.committed();
        store(watermark.withVoteless(false).withEnd(end == null ? TermIndex.INITIAL_VALUE : end));
        target = null;
        LOG.info("{}: caught up with the leader of term {}; this node may vote", file, reached.getTerm());
    }

    private void advance(Log log) throws IOException {
        TermIndex end = log.committed();
        if (end != null && end.getIndex() > watermark.end().getIndex()) {
            store(new AckWatermark(end, false, others(log, end.getIndex())));
        }
    }

    private Map<String, TermIndex> others(Log log, long committed) {
        Map<String, TermIndex> others = new HashMap<>(watermark.others());
        acknowledged.forEach((peer, last) -> {
            // If the log still holds the last acknowledged entry, none before it has been replaced since.
            TermIndex entry = log.holds(last) ? log.entry(Math.min(last.getIndex(), committed)) : null;
            if (entry != null) {
                others.merge(peer, entry, (old, latest) -> latest.getIndex() > old.getIndex() ? latest : old);
            }
        });
        return others;
    }

    private void store(AckWatermark next) throws IOException {
        DurableFiles.replace(file, next.encode());
        watermark = next;
        unwritten = false;
        contradiction = null; // commits continue, so the leader has everything up to the watermark
    }

    /**
     * Stops the thread.
     *
     * @param orderly whether to write the file once more, which is possible only if the log has not failed
     */
    public void close(boolean orderly) {
        timer.shutdown(); // does not interrupt a write
        try {
            if (orderly) {
                update();
            }
        } catch (IOException | RuntimeException e) {
            LOG.warn("{}: cannot write the file", file, e);
        }
        opened = null; // a check that is still scheduled must not write
    }
}
