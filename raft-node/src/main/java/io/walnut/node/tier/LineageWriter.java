package io.walnut.node.tier;

import io.walnut.node.config.TierConfig;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.random.RandomGenerator;

/** Gives out pack ids, keeps this cluster's {@link Lineage} in the store up to date, and reports the marks of copies. For one thread. */
final class LineageWriter {
    static final int KEPT_LINKS = 256;

    /** A listing is not atomic, and could miss both a new mark and the one that it replaces. */
    private static final int KEPT_MARKS = 2;

    private static final int MARKS_PER_DELETE_DELAY = 4;
    private static final Duration LONGEST_PAUSE = Duration.ofMinutes(10);

    private final TierMember member;
    private final PackStore store;
    private final TierProblems problems;
    private final TierConfig config;
    private final RandomGenerator random;
    private PackId lastId = PackId.NONE;
    private PackId linkedTo = PackId.NONE;
    private PackId marked = PackId.NONE;
    private long advancedMs;

    LineageWriter(TierMember member, PackStore store, TierProblems problems, TierConfig config) {
        this.member = member;
        this.random = member.environment().random();
        this.store = store;
        this.problems = problems;
        this.config = config;
    }

    /**
     * Updates the mark if necessary, and always returns false. Even an idle cluster writes marks, because a copy of the cluster must learn
     * of its existence before the copy's delete delay ends.
     */
    boolean step(TierMember.Round round) throws IOException {
        if (!marked.equals(barred()) || (member.state().archive().packCount() > 0 && isDue(round))) {
            update(round);
            PackId barred = barred();
            deleteOldMarks(round);
            marked = barred;
        }
        return false;
    }

    private boolean isDue(TierMember.Round round) {
        return barred().term() != round.term()
                || round.isAfter(advancedMs, LONGEST_PAUSE)
                || round.isAfter(advancedMs, config.deleteDelay().dividedBy(MARKS_PER_DELETE_DELAY));
    }

    /** Returns an id that is above those of all earlier packs, and is never returned again. Call {@link #update} first. */
    PackId nextId() {
        lastId = new PackId(lastId.term(), lastId.number() + 1);
        return lastId;
    }

    /**
     * Commits this leader's run if necessary, and makes sure that the store has a mark for the highest barred id. At regular intervals, it
     * first bars all ids that have been given out.
     */
    void update(TierMember.Round round) throws IOException {
        Lineage lineage = read(round);
        if (!mayContinueRun(round, lineage)) {
            beginRun(round, lineage);
        }
        if (isDue(round) || !isInRun(barred())) {
            bar(nextId());
            advancedMs = round.nowMs();
        }
        PackId barred = barred();
        requireCurrent(round);
        if (!lineage.ownMarks().contains(barred)) {
            store.putEmpty(Lineage.folder(round.history()) + Lineage.markName(barred));
        }
    }

    /** Kept separate from {@link #update}, because a store that refuses deletions must not stop archiving. */
    private void deleteOldMarks(TierMember.Round round) throws IOException {
        Lineage lineage = read(round);
        List<PackId> marks = lineage.ownMarks();
        for (int i = 0; i < marks.size(); i++) {
            if (i < marks.size() - KEPT_MARKS || !lineage.isLinked(marks.get(i))) {
                store.deleteEmpty(Lineage.folder(round.history()) + Lineage.markName(marks.get(i)));
            }
        }
    }

    /** A virtual machine that was copied together with its memory finds the marks of its source in its own run. */
    private boolean mayContinueRun(TierMember.Round round, Lineage lineage) {
        return lastId.term() == round.term()
                && lineage.hasLink(lastId)
                && (isInRun(barred()) || barred().equals(linkedTo))
                // The run must have enough ids left for a mark and the packs.
                && isInRun(new PackId(lastId.term(), lastId.number() + 1 + TierConfig.MAX_UPLOADS))
                && lineage.foreignMarks().stream().noneMatch(this::isInRun);
    }

    private boolean isInRun(PackId id) {
        return Lineage.runOf(id).equals(Lineage.runOf(lastId));
    }

    private void beginRun(TierMember.Round round, Lineage lineage) throws IOException {
        linkedTo = barred();
        // Verify the store first: a link written to the wrong store would be missing from the right one.
        if (!lineage.hasLink(linkedTo)) {
            store.requireSharedBy(round.history(), member.votersInDirectory());
            store.requireRecentPack(member.state().archive());
        }
        long number = linkedTo.term() == round.term()
                ? linkedTo.number() + random.nextLong(1L << Lineage.RUN_BITS, 1L << (2 * Lineage.RUN_BITS))
                : random.nextLong(1L << 62);
        lastId = Lineage.runOf(new PackId(round.term(), number));
        store.putEmpty(Lineage.folder(round.history()) + Lineage.linkName(lastId, linkedTo));
        if (!read(round).hasLink(lastId)) { // without its link, a run makes all earlier marks look like those of a copy
            throw new IOException("the store has confirmed " + Lineage.folder(round.history())
                    + Lineage.linkName(lastId, linkedTo) + ", but does not list it");
        }
    }

    /** Reads the lineage from the store, and raises or ends the alarm about the marks of a copy. */
    Lineage read(TierMember.Round round) throws IOException {
        List<String> names = new ArrayList<>();
        store.list(Lineage.folder(round.history()), names::add);
        var lineage = new Lineage(names, barred(), !member.state().supports(StateVersion.LINEAGE));
        requireCurrent(round);
        List<PackId> foreign = lineage.foreignMarks();
        if (!foreign.isEmpty() && problems.sharing().isEmpty()) {
            confirmLeadership(round);
        }
        problems.foreignMark(
                foreign.isEmpty() ? "" : Lineage.folder(round.history()) + Lineage.markName(foreign.getLast()));
        return lineage;
    }

    /** Throws unless this member can still commit. To a deposed leader, its successor looks like a copy. */
    void confirmLeadership(TierMember.Round round) {
        bar(PackId.NONE);
        requireCurrent(round);
    }

    /** Call this only if no copy of the cluster and no stray pack was found. Without the links, their runs can no longer be identified. */
    void deleteOldLinks(TierMember.Round round, Lineage lineage) throws IOException {
        List<String> links = lineage.linksAfter(PackId.NONE).toList();
        for (int i = 0; i < links.size() - KEPT_LINKS && marked.equals(barred()); i++) {
            store.deleteEmpty(Lineage.folder(round.history()) + links.get(i));
        }
    }

    private void bar(PackId id) {
        member.commit(new Command.SweepPacks(member.nowMs(), Long.MAX_VALUE, id));
    }

    private void requireCurrent(TierMember.Round round) {
        if (barred().term() > round.term()) {
            throw new CompletionException(new IOException("term " + round.term() + " has ended"));
        }
    }

    private PackId barred() {
        return member.state().archive().barred();
    }
}
