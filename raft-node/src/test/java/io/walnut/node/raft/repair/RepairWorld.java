package io.walnut.node.raft.repair;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.Rot;
import io.walnut.node.raft.repair.EntryHistory.Proposal;
import io.walnut.node.raft.storage.DroppedSegments;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.vote.VotingRule;
import io.walnut.node.raft.vote.VotingRule.Effect;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.node.simulation.Scheduler;
import io.walnut.node.simulation.World;
import io.walnut.wal.WalException;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.random.RandomGenerator;
import java.util.stream.LongStream;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * Three members that scrub, repair, clean and install snapshots while their files are corrupted, their power fails and their network splits.
 * The world never damages the last good copy of an entry, so any loss is a bug in the members.
 */
public final class RepairWorld implements World {
    /** A good length for a run. */
    public static final int STEPS = 120;

    private static final Path MEMORY = Path.of("/dev/shm");
    private static final int MAX_JOB_STEPS = 5_000;
    private static final int SECONDS_TO_HEAL = 120;
    private static final Duration ERASE_WITHIN = Duration.ofMinutes(4);

    private enum Event {
        APPEND(8),
        TRIM(2),
        REMOVE(2),
        REPLICATE(3),
        ELECT(1),
        STEP_JOBS(3),
        SECONDS(6),
        DAYS(1),
        SNAPSHOT(3),
        SCRUB(1),
        CLEAN(1),
        ROT(6),
        WRECK(1),
        CRASH(1),
        POWER_CUT(1),
        STALL(2),
        RESTART(4),
        CUT_OFF(2),
        RECONNECT(2);

        final int weight;

        Event(int weight) {
            this.weight = weight;
        }
    }

    private final Scheduler scheduler;
    private final Path directory;
    final ScriptedRaft raft;
    private final DiskCopies copies;
    final LogTraffic traffic;
    private final RemovedRecords removed;

    /** Each seed has its own mixture. */
    private final List<Event> events = new ArrayList<>();

    public RepairWorld(Scheduler scheduler, RandomGenerator random) throws IOException {
        this(scheduler, random, List.of(LogTraffic.Log.values()));
    }

    /** Only a world with all logs can take steps and finish. */
    RepairWorld(Scheduler scheduler, RandomGenerator random, List<LogTraffic.Log> logs) throws IOException {
        this.scheduler = scheduler;
        this.directory = Files.isWritable(MEMORY)
                ? Files.createTempDirectory(MEMORY, "walnut-repair")
                : Files.createTempDirectory("walnut-repair");
        this.raft = new ScriptedRaft(directory, scheduler, random.nextBoolean() ? 8 : IndexMaintenance.HEAP_BATCHES);
        this.copies = new DiskCopies(raft, scheduler);
        this.traffic = new LogTraffic(raft, scheduler);
        this.removed = new RemovedRecords(raft, scheduler);
        for (Event event : Event.values()) {
            events.addAll(Collections.nCopies(event.weight << random.nextInt(3), event));
        }
        for (SimulatedMember member : raft.members) {
            member.eraseWithin = random.nextInt(3) == 0 ? ERASE_WITHIN : Duration.ZERO;
            member.start();
        }
        SimulatedMember first = raft.members.getFirst();
        raft.stand(first);
        raft.propose(first, new Command.Upgrade(StateVersion.latest()));
        traffic.create(first, logs);
        raft.replicate(Integer.MAX_VALUE);
    }

    @Override
    public void step(RandomGenerator random) throws IOException {
        Event event = events.get(random.nextInt(events.size()));
        SimulatedMember member = raft.members.get(random.nextInt(raft.members.size()));
        switch (event) {
            case APPEND -> append(member, random);
            case TRIM -> traffic.trim(random);
            case REMOVE -> traffic.remove(random);
            case REPLICATE -> raft.replicate(random.nextInt(1, 8));
            case ELECT -> raft.stand(member);
            case STEP_JOBS -> {
                for (int left = random.nextInt(1, 20); left > 0; left--) {
                    var _ = stepJob(member);
                }
            }
            case SECONDS -> pass(random.nextInt(2, 40), ChronoUnit.SECONDS);
            case DAYS -> pass(random.nextInt(2, 40), ChronoUnit.DAYS);
            case SNAPSHOT -> member.run(() -> snapshot(member, random.nextBoolean()));
            case SCRUB -> ifUp(member, " is asked to scrub.", () -> member.maintenance.scrub());
            case CLEAN -> ifUp(member, " is asked to clean.", () -> member.maintenance.clean());
            case ROT -> rot(member, random);
            case WRECK -> wreck(member, random);
            case CRASH -> ifUp(member, " crashes.", member::crash);
            case POWER_CUT -> member.changesUntilPowerCut = random.nextInt(1, 30);
            case STALL ->
                raft.leader().ifPresent(leader -> {
                    scheduler.say("The disk of " + leader + " stalls.");
                    leader.stalled = true;
                });
            case RESTART ->
                restart(
                        raft.members.stream()
                                .filter(each -> !each.isUp())
                                .findFirst()
                                .orElse(member),
                        random.nextBoolean());
            case CUT_OFF -> {
                reconnect();
                scheduler.say(member + " is cut off.");
                member.cutOff = true;
                member.breakConnections();
            }
            case RECONNECT -> reconnect();
        }
        scheduler.runReady();
        checkVotes();
        checkCopies();
        raft.members.forEach(this::checkReducedEntries);
        removed.checkDeadlines();
    }

    // ---- events

    private void append(SimulatedMember asked, RandomGenerator random) throws IOException {
        SimulatedMember leader = asked.leads() ? asked : raft.leader().orElse(null);
        if (leader == null) {
            return;
        }
        traffic.append(leader, random);
        if (random.nextInt(4) > 0) {
            raft.replicate(Integer.MAX_VALUE);
        }
        if (random.nextBoolean()) {
            raft.markCommit(leader);
        }
    }

    private void snapshot(SimulatedMember member, boolean purge) throws IOException {
        scheduler.say(
                member + " takes a snapshot of entry " + member.applied() + (purge ? ", and purges its log." : "."));
        try {
            long index = member.takeSnapshot();
            if (purge) {
                member.log.purgeAllBefore(index);
            }
        } catch (WalException e) {
            scheduler.say("The snapshot fails at a damaged entry.");
        }
    }

    /** Often hits the same entry on two members, and one near the end of a log, where the members know the least about it. */
    @SuppressWarnings("DistinctVarargsChecker") // two draws
    private void rot(SimulatedMember member, RandomGenerator random) throws IOException {
        long end = raft.promisedBy(member).getIndex();
        long index = random.nextInt(3) == 0
                ? random.nextLong(end + 5)
                : end - Math.min(random.nextInt(4), random.nextInt(4));
        List<String> victims = random.nextInt(3) == 0 ? List.of(member.id()) : member.others();
        for (Proposal entry : raft.history.proposed()) {
            if (entry.index() == index) {
                for (String victim : victims) {
                    copies.rot(raft.member(victim), entry);
                }
            }
        }
    }

    private void wreck(SimulatedMember member, RandomGenerator random) throws IOException {
        ifUp(member, " crashes.", member::crash);
        copies.wreck(member, random);
        do {
            start(member); // until then, its files would seem to have good copies
        } while (!member.isUp());
    }

    private void restart(SimulatedMember member, boolean orderly) throws IOException {
        if (orderly) {
            ifUp(member, " stops.", () -> {
                member.store.terms().store();
                member.log.close();
                member.crash();
            });
        }
        ifUp(member, " crashes.", member::crash);
        start(member);
    }

    private void start(SimulatedMember member) throws IOException {
        scheduler.say(member + " starts.");
        member.start();
        member.run(member::apply);
        if (member.isUp()) {
            member.eligibility.whyNoVote().ifPresent(why -> scheduler.say(member + " reports that " + why + "."));
        }
    }

    private void reconnect() {
        for (SimulatedMember member : raft.members) {
            if (member.cutOff) {
                scheduler.say(member + " is connected again.");
                member.cutOff = false;
            }
        }
    }

    private void ifUp(SimulatedMember member, String what, SimulatedMember.Work work) throws IOException {
        if (member.isUp()) {
            scheduler.say(member + what);
            member.run(work);
        }
    }

    private void pass(int amount, ChronoUnit unit) throws IOException {
        scheduler.say(amount + " " + unit.toString().toLowerCase(Locale.ROOT) + " pass.");
        runAfter(Duration.of(amount, unit));
    }

    /** Lets time pass, and then each member does what is due. */
    private void runAfter(Duration time) throws IOException {
        for (SimulatedMember member : raft.members) {
            raft.endStall(member);
        }
        scheduler.jump(time);
        raft.timeOut();
        List<SimulatedMember> members = new ArrayList<>(raft.members);
        Collections.shuffle(members, scheduler.random());
        for (SimulatedMember member : members) {
            if (raft.leader().isEmpty()) {
                raft.stand(member);
            }
            for (int steps = 0; stepJob(member); steps++) {
                BrokenRule.check(steps < MAX_JOB_STEPS, "progress", () -> "the jobs of " + member + " never rest");
            }
            raft.replicate(Integer.MAX_VALUE);
        }
    }

    private boolean stepJob(SimulatedMember member) throws IOException {
        scheduler.jump(Duration.ofMillis(10)); // so that no job has to wait for its rate limit
        long repaired = member.maintenance.progress().repairedEntries();
        boolean more = member.stepJob();
        if (member.maintenance.progress().repairedEntries() > repaired) {
            checkReducedEntries(member); // before it catches up, or takes a snapshot
        }
        checkVotes();
        return more;
    }

    // ---- promises

    private void checkVotes() {
        for (SimulatedMember member : raft.members) {
            TermIndex promised = raft.promisedBy(member);
            BrokenRule.check(
                    !member.isUp()
                            || member.votingRule().effect() == Effect.ABSTAIN
                            || member.lastEntry().compareTo(promised) >= 0,
                    "no vote after a loss",
                    () -> member + " has acknowledged " + promised + ", and votes with a log that ends at "
                            + member.lastEntry());
        }
    }

    private void checkCopies() throws IOException {
        for (Proposal entry : raft.history.live()) {
            BrokenRule.check(
                    copies.exists(entry), "last good copy", () -> "no member has entry " + entry.index() + " any more");
        }
    }

    /** A member that lags needs records which the others have removed. */
    private void checkReducedEntries(SimulatedMember member) {
        if (!member.isUp()) {
            return;
        }
        member.state.state().batches().eachBatch(0, member.applied() + 1, (log, batch) -> {
            if (!member.hasSynced(batch.lsn())) {
                return; // reading it would end a stall
            }
            try {
                StoredFrame.StoredEntry entry = stored(member, batch.lsn());
                long snapshot = member.snapshot().getIndex();
                BrokenRule.check(
                        !EntryTag.isReduced(entry.tag())
                                || (batch.lsn() <= snapshot
                                        && raft.history
                                                .valuesAt(batch.lsn(), snapshot)
                                                .allMatch(entry.payload()::contains)),
                        "reduced too far",
                        () -> member + "'s entry " + batch.lsn() + " lacks a record that its snapshot needs");
                OffsetRanges gaps = member.state
                        .state()
                        .batches()
                        .span(log.id(), 0, 0)
                        .orElseThrow()
                        .compaction()
                        .removed();
                BrokenRule.check(
                        LongStream.range(Math.max(log.startOffset(), batch.baseOffset()), batch.endOffset())
                                .filter(offset -> gaps.skip(offset) == offset)
                                .allMatch(offset -> entry.payload().contains(raft.history.value(log.id(), offset))),
                        "reduced too far",
                        () -> member + "'s entry " + batch.lsn() + " lacks a record that its log '" + log.name()
                                + "' still has");
            } catch (WalException e) {
                // The member can notice this damage.
            }
        });
    }

    private static StoredFrame.StoredEntry stored(SimulatedMember member, long index) throws WalException {
        WalRecord entry = member.log.wal().read(index);
        return new StoredFrame.StoredEntry(
                index, entry.tag(), ISO_8859_1.decode(entry.payload()).toString());
    }

    private void checkErasure() throws IOException {
        List<SimulatedMember> erasing = raft.members.stream()
                .filter(member -> member.eraseWithin.isPositive())
                .toList();
        scheduler.say("An operator deletes the logs that were set aside.");
        for (SimulatedMember member : erasing) {
            for (Path file : Rot.files(member.directory, "")) {
                if (file.getFileName().toString().startsWith("damaged-")) {
                    DurableFiles.deleteTree(file);
                }
            }
            for (DroppedSegments.Kept dropped : new DroppedSegments(member.directory).list()) {
                // As the runbook says, the file stays until the log is that long again.
                for (long index = member.applied() + 1;
                        index < dropped.entries().to();
                        index++) {
                    raft.markCommit(raft.leader().orElseThrow());
                }
            }
        }
        if (!erasing.isEmpty()) {
            scheduler.say("Half of the deadline for erasure passes."); // the other half is for hidden logs
            awaitErasure(erasing, 8);
            traffic.appendAndRemove(scheduler.random());
            raft.replicate(Integer.MAX_VALUE);
            scheduler.say("One pass of erasure becomes due, and has time to end.");
            awaitErasure(erasing, 5);
        }
    }

    private void awaitErasure(List<SimulatedMember> erasing, int sixteenthsOfDeadline) throws IOException {
        for (int i = 0; i < sixteenthsOfDeadline; i++) {
            runAfter(ERASE_WITHIN.dividedBy(16));
        }
        for (SimulatedMember member : erasing) {
            removed.checkErased(member, Long.MAX_VALUE);
            BrokenRule.check(
                    !member.maintenance.isErasureOverdue(), "erasure", () -> member + " reports that it is late");
            checkRecords(member);
        }
    }

    private void checkCleaning() throws IOException {
        if (scheduler.random().nextBoolean()) {
            traffic.appendGarbage(scheduler.random());
        }
        for (int i = 0; i < 2; i++) { // Raft needs its last entry, so that must be a new one
            raft.markCommit(raft.leader().orElseThrow());
            raft.replicate(Integer.MAX_VALUE);
        }
        raft.replicate(Integer.MAX_VALUE);
        for (SimulatedMember member : raft.members) {
            ifUp(member, " is asked to clean.", () -> member.maintenance.clean());
        }
        if (heal()) {
            for (SimulatedMember member : raft.members) {
                removed.checkCleaned(member);
                checkRecords(member);
            }
        }
    }

    @Override
    public void finish() throws IOException {
        if (repairAll()) {
            checkErasure();
            checkCleaning();
        }
    }

    /** Ends all faults, and demands that every member has every live record. Returns false if the cluster needs an operator. */
    boolean repairAll() throws IOException {
        scheduler.say("All faults end.");
        reconnect();
        for (SimulatedMember member : raft.members) {
            member.changesUntilPowerCut = 0;
            raft.endStall(member);
        }
        if (!heal()) {
            return false;
        }
        for (SimulatedMember member : raft.members) {
            ifUp(member, " is asked to scrub.", () -> member.maintenance.scrub());
        }
        if (!heal()) {
            return false;
        }
        raft.members.forEach(this::checkRecords);
        return true;
    }

    /** Returns false if the cluster needs an operator. */
    private boolean heal() throws IOException {
        for (int seconds = 0; seconds < SECONDS_TO_HEAL && !troubles().isEmpty(); seconds += 5) {
            for (SimulatedMember member : raft.members) {
                if (!member.isUp()) {
                    start(member);
                }
            }
            runAfter(Duration.ofSeconds(5));
            SimulatedMember leader = raft.leader().orElse(null);
            if (leader != null && waitsForAnAppend(leader.lastEntry().getIndex())) {
                raft.markCommit(leader);
            }
            checkCopies();
        }
        // ADR 22: "If a majority has lost entries, no leader can be elected until the operator accepts the loss". Bug:
        // repair-snapshot-overwrites-last-copy.
        if (raft.leader().isEmpty()
                && raft.members.stream().filter(this::needsLeader).count() > 1) {
            scheduler.say("A majority has lost entries, and waits for an operator.");
            return false;
        }
        BrokenRule.check(troubles().isEmpty(), "repair", () -> String.join("; ", troubles()));
        return true;
    }

    /**
     * storage.md: if no member has a good copy of one of the two newest entries, a member can "report it until the next append". Raft needs
     * its last entry, and the term of the one before it.
     */
    private boolean waitsForAnAppend(long last) {
        return raft.members.stream().allMatch(RepairWorld::lacksItsLastEntry)
                || (raft.members.stream().allMatch(member -> member.isUp() && termAt(member, last - 1) == 0)
                        && raft.members.stream()
                                .anyMatch(member -> member.applied() == last
                                        && member.log.damage().firstFrom(last - 1) == last - 1));
    }

    private static boolean lacksItsLastEntry(SimulatedMember member) {
        return member.isUp() && member.log.damage().firstFrom(member.lastEntry().getIndex()) == member.applied();
    }

    /**
     * The limits of ADR 22 and {@link StorageMaintenance}: the member has lost its vote, or no copy of its missing entries is both
     * provably the right one and of use to it.
     */
    private boolean needsLeader(SimulatedMember member) {
        long hole = member.log.damage().firstFrom(member.applied() + 1);
        return switch (member.votingRule()) {
            case LOST_ENTRIES, MAY_LACK_ENTRIES -> true;
            case DAMAGED_LOG_WITHOUT_COPY ->
                raft.members.stream()
                        .noneMatch(other -> termAt(other, hole) > 0
                                && !Collections.disjoint(termsFrom(member, hole), termsFrom(other, hole))
                                && !isReducedAndBehind(other, hole, member));
            default -> false;
        };
    }

    /**
     * ADR 46, on reduced copies: "If it has not applied the entry, it gets a whole copy or the leader's snapshot." The holder of the copy
     * cannot become that leader if its log is behind. Bug: repair-takes-any-reduced-copy.
     */
    private static boolean isReducedAndBehind(SimulatedMember holder, long index, SimulatedMember damaged) {
        try {
            return EntryTag.isReduced(holder.log.wal().tag(index))
                    && holder.lastEntry().compareTo(damaged.lastEntry()) < 0;
        } catch (WalException e) {
            return false;
        }
    }

    private static List<Long> termsFrom(SimulatedMember member, long index) {
        return LongStream.range(index, member.log.wal().endLsn())
                .map(at -> termAt(member, at))
                .filter(term -> term > 0)
                .boxed()
                .toList();
    }

    /** Returns 0 if the member cannot read the entry. */
    private static long termAt(SimulatedMember member, long index) {
        try {
            return EntryTag.term(member.log.wal().tag(index));
        } catch (WalException e) {
            return 0;
        }
    }

    private List<String> troubles() {
        List<String> troubles = new ArrayList<>();
        SimulatedMember leader = raft.leader().orElse(null);
        for (SimulatedMember member : raft.members) {
            if (!member.isUp()) {
                troubles.add(member + " is down");
            } else if (leader == null
                    || member.applied() < leader.lastEntry().getIndex()
                    || member.votingRule() != VotingRule.ELIGIBLE
                    || member.maintenance.damagedPlaces() > 0
                    || member.log.damage().uncheckedLogs() > 0
                    || member.maintenance.progress().busy()) {
                troubles.add("%s is %s, follows '%s', has applied %d of %s, and lacks %s %s"
                        .formatted(
                                member,
                                member.votingRule(),
                                member.leader,
                                member.applied(),
                                member.lastEntry(),
                                member.log.damage().entries(),
                                member.maintenance.progress().failure()));
            }
        }
        return troubles;
    }

    private void checkRecords(SimulatedMember member) {
        for (Proposal entry : raft.history.live()) {
            try {
                BrokenRule.check(
                        stored(member, entry.index()).isCopy(entry, raft.history.liveValues(entry)),
                        "one history",
                        () -> member + " has another entry " + entry.index());
            } catch (WalException e) {
                throw new BrokenRule("repair", member + " cannot read entry " + entry.index() + ": " + e);
            }
        }
    }

    @Override
    public void close() throws IOException {
        for (SimulatedMember member : raft.members) {
            member.run(member::crash);
        }
        DurableFiles.deleteTree(directory);
    }
}
