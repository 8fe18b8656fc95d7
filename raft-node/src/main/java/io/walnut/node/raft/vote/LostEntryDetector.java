package io.walnut.node.raft.vote;

import io.walnut.node.task.PeriodicTask;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that this member has lost entries that it had acknowledged, for example because a disk dropped its cache or a volume
 * was set back to an older snapshot. The file {@code promised} ({@link AckWatermark}) says how far the log must reach. At start:
 *
 * <pre>
 *   promised   log            members   verdict
 *   ---------  -------------  --------  ------------------------------------------
 *   missing    any            any       may vote: nothing was promised
 *   valid      reaches it     any       may vote
 *   valid      ends before    several   no vote until the member has caught up
 *   voteless   any            several   no vote: it had not caught up before it stopped
 *   damaged    any            several   no vote: it is unknown what was promised
 *   any of the last three     one       refused: RECORDS_LOST or PROMISE_DAMAGED
 * </pre>
 *
 * <p>With its vote, a member asserts that it knows of no newer entry. One that has lost entries cannot assert this. It follows a
 * leader, stores entries and acknowledges them, but neither votes nor stands for election. It has caught up when its log durably
 * holds what was, since this member started, the last entry in a leader's log, of that leader's own term. The
 * members that elected this leader had every acknowledged entry, and the leader itself has everything that it ever sent to this
 * member. See ADR 22.
 *
 * <p>A leader also records in the file what each follower has acknowledged, and tells the follower ({@link LeaderFields}). If a
 * follower's whole directory was set back, including the file, the follower learns of its loss from this, and does not vote until
 * it has caught up.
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

    /** Controls whether the member may stand for election. */
    @FunctionalInterface
    public interface Elections {
        /** Forbidding also ends a candidacy that has begun. */
        void allow(boolean allowed) throws IOException;
    }

    private record Member(Log log, Elections elections) {}

    private final Path file;

    /** For each other member, by peer id, the last entry that it acknowledged to this one as leader, committed or not. */
    private final Map<String, TermIndex> acknowledged = new ConcurrentHashMap<>();

    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("promises").factory());

    /**
     * Invariant: what the file durably holds, or {@link AckWatermark#NONE} while there is no file. The exception is a loss of entries
     * that could not be written yet ({@link #unwritten}): it counts all the same. Changed with the lock held.
     */
    private volatile AckWatermark promise = AckWatermark.NONE;

    private boolean unwritten;
    private final AtomicBoolean due = new AtomicBoolean();

    private volatile @Nullable Member member;

    /** The entry that a member without a vote must reach: a leader's last one, of that leader's own term. Null until known. */
    private volatile @Nullable TermIndex target;

    /** The latest term whose leader's record of this member was compared with the log. */
    private volatile long comparedTerm = -1;

    /** Describes the committed entries that a leader tried to replace, or null if none did. */
    private volatile @Nullable String contradiction;

    private boolean failing;

    private final Candidacy candidacy = new Candidacy();

    public LostEntryDetector(Path groupDirectory) {
        this.file = groupDirectory.resolve(FILE_NAME);
        candidacy.require(() -> !isVoteless());
    }

    /**
     * Compares the log with the promise, as in the table above, and starts the thread that writes the file. To be called when
     * the log is open, before the member takes part in the group.
     *
     * @param alone whether the group has no other member that could send lost entries again
     * @throws StartRefusedException as in the table above; nothing has been written then
     */
    public synchronized void open(Log log, boolean alone, Elections elections) throws IOException {
        promise = AckWatermark.check(file, log, alone);
        if (isVoteless()) {
            store(promise);
        }
        candidacy.enforce(elections);
        member = new Member(log, elections);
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

    /** Durably takes the vote from this running member, until it has caught up anew. Needs no lock of Ratis or the log. */
    public synchronized void forfeitVote() throws IOException {
        target = null;
        if (member != null && (unwritten || !isVoteless())) {
            store(promise.withVoteless(true));
        }
    }

    /** Withholds the vote and the candidacy while there is a reason. Nothing is stored. The supplier must not block. */
    public void abstainWhile(Supplier<Optional<String>> reason) {
        candidacy.abstainWhile(reason);
    }

    /** Withholds only the candidacy while the condition is false. It must not block. */
    public void standOnlyIf(BooleanSupplier condition) {
        candidacy.require(condition);
    }

    public boolean mayStand() {
        return candidacy.isPossible();
    }

    /** Allows or forbids the candidacy now instead of within a second. The caller must not hold Ratis's lock. */
    public void reconsider() throws IOException {
        Member now = member;
        if (now != null && candidacy.hasChanged()) {
            candidacy.enforce(now.elections);
        }
    }

    /** Whether this member has lost entries and therefore must not vote. */
    boolean isVoteless() {
        return promise.voteless();
    }

    /** Says why this member does not vote, or which acknowledged entries its leader has lost. Empty if all is well. */
    public Optional<String> problem() {
        return whyNoVote().or(() -> Optional.ofNullable(contradiction));
    }

    Optional<String> whyNoVote() {
        AckWatermark now = promise;
        return now.voteless()
                ? Optional.of("this node " + (now.end().getIndex() < 0 ? "may lack" : "has lost")
                        + " acknowledged entries; it does not vote until it has caught up with a leader")
                : candidacy.abstention();
    }

    /**
     * Whether the entry at {@code index} must be kept because the file names it as committed. After a restart, Ratis does not
     * know yet what was committed. A leader elected by members that had lost entries would then have them deleted here, too.
     */
    public boolean forbidsReplacing(long index) {
        TermIndex end = promise.end();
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
    void acknowledged(String peer, TermIndex last) {
        acknowledged.put(peer, last);
    }

    /** Returns the last committed entry that the other member is known to have acknowledged, or null if this log has none. */
    @Nullable
    TermIndex rememberedOf(String peer) {
        Member now = member;
        TermIndex entry = promise.others().get(peer);
        return now != null && entry != null && now.log.holds(entry) ? entry : null;
    }

    /**
     * Returns the note that this leader adds to a request for a follower.
     *
     * @param matched the last entry that the follower has acknowledged, or null if its term is unknown
     * @param last the last entry of this log
     */
    public LeaderFields noteFor(String peer, @Nullable TermIndex matched, TermIndex last) {
        if (matched != null) {
            acknowledged(peer, matched);
        }
        return new LeaderFields(last, rememberedOf(peer));
    }

    /** Whether {@link #heard} needs the note of a request from the leader of that term. */
    boolean listensTo(long leaderTerm) {
        return isVoteless() || leaderTerm > comparedTerm;
    }

    /** Processes the note that came with a leader's request. */
    void heard(long leaderTerm, LeaderFields note) {
        compare(leaderTerm, note.remembered());
        TermIndex last = note.lastEntry();
        Member now = member;
        TermIndex old = target;
        // A leader that has been deposed may lack what this member acknowledged to its successor.
        if (isVoteless()
                && now != null
                && last.getTerm() == leaderTerm
                && leaderTerm >= now.log.term()
                && (old == null || old.getTerm() < leaderTerm)) {
            target = last;
        }
        if (isVoteless() && due.compareAndSet(false, true)) {
            Future<?> _ = timer.schedule(this::check, SOON_MS, TimeUnit.MILLISECONDS);
        }
    }

    /**
     * Compares the log with what a new leader remembers this member to have acknowledged. This finds entries that were lost
     * together with the file, when the whole directory was set back.
     */
    private void compare(long leaderTerm, @Nullable TermIndex remembered) {
        Member now = member;
        if (now == null || leaderTerm <= comparedTerm) {
            return;
        }
        comparedTerm = leaderTerm;
        if (remembered != null && !isVoteless() && !now.log.holds(remembered)) {
            LOG.error(
                    "{}: this node has lost entries that it had acknowledged (its leader remembers {}); it does not vote"
                            + " until it has caught up",
                    file,
                    remembered);
            loseVote(remembered);
        }
    }

    private void loseVote(TermIndex end) {
        try {
            synchronized (this) {
                promise = promise.withEnd(end).withVoteless(true); // counts even if the file cannot be written
                unwritten = true;
            }
            reconsider();
            forfeitVote();
        } catch (IOException e) {
            LOG.warn("{}: cannot write the file; retrying every second", file, e);
        }
    }

    /** Runs once a second, which also retries what failed. */
    void check() {
        due.set(false);
        Member now = member;
        try {
            if (now != null) {
                candidacy.enforce(now.elections);
            }
            update();
            reconsider();
            failing = false;
        } catch (IOException | RuntimeException e) {
            if (!failing) {
                failing = true;
                LOG.warn("{}: cannot write the file; retrying every second", file, e);
            }
        }
    }

    private synchronized void update() throws IOException {
        Member now = member;
        if (now == null) {
            return;
        }
        if (!promise.voteless()) {
            advance(now.log);
            return;
        }
        TermIndex reached = target;
        if (reached == null || !now.log.holds(reached)) {
            if (unwritten) {
                store(promise);
            }
            return;
        }
        if (!now.log.holds(promise.end())) {
            LOG.error(
                    "{}: this node had acknowledged entries up to {}; the leader does not have them, so they are lost",
                    file,
                    promise.end());
        }
        TermIndex end = now.log.committed();
        store(promise.withVoteless(false).withEnd(end == null ? TermIndex.INITIAL_VALUE : end));
        target = null;
        LOG.info("{}: caught up with the leader of term {}; this node may vote", file, reached.getTerm());
    }

    private void advance(Log log) throws IOException {
        TermIndex end = log.committed();
        if (end != null && end.getIndex() > promise.end().getIndex()) {
            store(new AckWatermark(end, false, others(log, end.getIndex())));
        }
    }

    private Map<String, TermIndex> others(Log log, long committed) {
        Map<String, TermIndex> others = new HashMap<>(promise.others());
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
        promise = next;
        unwritten = false;
        contradiction = null; // commits continue, so the leader has what was promised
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
        member = null; // a check that is still scheduled must not write
    }
}
