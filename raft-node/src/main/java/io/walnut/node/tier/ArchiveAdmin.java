package io.walnut.node.tier;

import io.walnut.node.task.Environment;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PackUsage;
import io.walnut.wal.logs.machine.ArchiveIndex;
import io.walnut.wal.logs.machine.Batches;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What an operator can ask of a member about the archive. Long work runs in the background, in the order of the requests. Thread-safe. */
public final class ArchiveAdmin implements AutoCloseable {
    private static final int MAX_PLACES = 1_000;
    private static final int MAX_REQUESTS = 16;
    private static final Duration TURN_TIMEOUT = Duration.ofMinutes(30);

    /** A scrub resumes an interrupted one, unless that one last made progress longer ago than this. */
    private static final Duration LONGEST_BREAK = Duration.ofDays(1);

    private final Environment environment;
    private final RaftTierMember member;
    private final TierProblems problems;
    private final PackScrubber scrubber;
    private final TierLeader leader;
    private final ScrubPosition position;
    private final ExecutorService requests;

    /** Separate, because a scrub can take days. */
    private final ExecutorService scrubs;

    private final AtomicInteger pending = new AtomicInteger();
    private final AtomicBoolean scrubbing = new AtomicBoolean();
    private final LongAdder scrubbedBytes = new LongAdder();
    private volatile String failure = "";

    /**
     * A range of records in a pack that this member cannot read. The end is exclusive.
     *
     * @param lost true if the store has answered and exactly these records are known to be missing
     */
    public record Place(String pack, String log, long fromOffset, long toOffset, boolean lost) {}

    /** A folder of the store, and how many of its packs this cluster needs. */
    public record Folder(String name, boolean own, long packs, long bytes) {}

    /** The progress of the requested work. {@code failure} says why the last request failed, or is empty. */
    public record Progress(boolean busy, boolean scrubbing, long scrubbedBytes, String failure) {}

    private interface LeaderWork {
        void run(TierMember.Round round) throws IOException;
    }

    ArchiveAdmin(RaftTierMember member, TierProblems problems, PackScrubber scrubber, TierLeader leader) {
        this.environment = member.environment();
        this.requests = Executors.newSingleThreadExecutor(environment.threads("tier-admin"));
        this.scrubs = Executors.newSingleThreadExecutor(environment.threads("tier-scrub"));
        this.member = member;
        this.problems = problems;
        this.scrubber = scrubber;
        this.leader = leader;
        this.position = new ScrubPosition(
                Optional.of(member.config().dataDir().resolve("scrubbed-packs-on-request")), environment);
    }

    public Progress progress() {
        return new Progress(pending.get() > 0, scrubbing.get(), scrubbedBytes.sum(), failure);
    }

    /** See {@link TierProblems#sharing}. Only the leader knows it. */
    public Optional<String> sharing() {
        return problems.sharing();
    }

    /** Returns this cluster's own folder, followed by those of other clusters in which it still needs packs. */
    public List<Folder> folders() {
        String own = member.raft().history();
        Map<String, HeapUsage.Amount> sizes = new LinkedHashMap<>(Map.of(own, new HeapUsage.Amount(0, 0)));
        sizes.putAll(index().neededByHistory());
        List<Folder> folders = new ArrayList<>();
        sizes.forEach((history, size) ->
                folders.add(new Folder(Pack.prefix(history), history.equals(own), size.count(), size.bytes())));
        return own.isEmpty() ? List.of() : folders;
    }

    /** Returns the first {@code MAX_PLACES} ranges of unreadable records, sorted by pack, log and offset. */
    public List<Place> places() {
        return problems.findings().entrySet().stream()
                .sorted(Comparator.comparing(found -> found.getKey().id()))
                .flatMap(found -> extentsIn(found.getKey())
                        .flatMap(extent -> placesIn(
                                found.getKey(), extent, found.getValue().losses())))
                .limit(MAX_PLACES)
                .toList();
    }

    private Stream<Extent> extentsIn(Pack pack) {
        try {
            return scrubber.extents.in(pack.id()).stream();
        } catch (IOException e) {
            failure = "archive: cannot find the records of " + pack.name() + ": " + e.getMessage();
            return Stream.empty();
        }
    }

    private Stream<Place> placesIn(Pack pack, Extent extent, @Nullable List<PackSalvage.Loss> losses) {
        var whole = List.of(new PackSalvage.Loss(extent.logId(), extent.fromOffset(), extent.toOffset()));
        return member.state().batches().keptSpan(extent.logId()).map(Batches.Span::log).stream()
                .flatMap(log -> Objects.requireNonNullElse(losses, whole).stream()
                        .filter(loss -> loss.logId() == log.id()
                                && loss.toOffset() > Math.max(log.startOffset(), extent.fromOffset())
                                && loss.toOffset() <= extent.toOffset())
                        .map(loss -> new Place(
                                pack.name(),
                                nameOf(log.id()),
                                Math.max(log.startOffset(), loss.fromOffset()),
                                loss.toOffset(),
                                losses != null)));
    }

    private String nameOf(long logId) {
        return member.state()
                .logs()
                .describe(logId)
                .map(LogInfo::name)
                .or(() -> member.state()
                        .batches()
                        .keptSpan(logId)
                        .map(deleted -> deleted.log().name() + " (deleted)"))
                .orElse("");
    }

    /** Starts verifying the packs that have a known problem. The leader verifies all packs. */
    public void scrub() {
        if (scrubbing.compareAndSet(false, true)) {
            scrubs.execute(() -> run(this::scrubAll, () -> scrubbing.set(false)));
        }
    }

    private void scrubAll() throws IOException {
        if (member.raft().leader().isEmpty() && index().packCount() > 0) {
            throw new IOException("there is no leader to verify the packs; try again, or use --local");
        }
        boolean leads = member.raft().isReadyLeader();
        if (position.idleMs() > LONGEST_BREAK.toMillis()) {
            position.moveTo(PackId.NONE);
        }
        for (Pack pack : problems.findings().keySet()) {
            if (!leads || pack.id().compareTo(position.last()) <= 0) {
                scrubber.verifyUnlessOutage(pack);
                scrubbedBytes.add(pack.bytes());
            }
        }
        if (leads) {
            scrubber.scrubAll(position, scrubbedBytes::add);
        }
    }

    /** Verifies the packs of these places. */
    public void verify(List<Place> places) {
        begin(() -> packsOf(places).forEach(scrubber::verify));
    }

    /** At the leader, gives up the records of these places that the store still lacks. */
    public void acceptLoss(List<Place> places) {
        begin(() -> {
            for (Pack pack : packsOf(places)) {
                ifLeading(round -> leader.rewriter.acceptLoss(round, pack, loss -> covers(places, pack, loss)));
            }
        });
    }

    private boolean covers(List<Place> places, Pack pack, PackSalvage.Loss loss) {
        String log = nameOf(loss.logId());
        return places.stream()
                .anyMatch(place -> place.pack.equals(pack.name())
                        && place.log.equals(log)
                        && place.fromOffset <= loss.fromOffset()
                        && place.toOffset >= loss.toOffset());
    }

    /**
     * Claims the store's folder for this cluster, by abandoning the copies of the cluster that have written to it. Only the leader does
     * this.
     */
    public void claim() {
        begin(() -> ifLeading(leader.sweeper::claim));
    }

    private List<Pack> packsOf(List<Place> places) {
        return places.stream()
                .flatMap(place ->
                        PackId.parse(place.pack.substring(place.pack.lastIndexOf('/') + 1))
                                .flatMap(index()::pack)
                                .stream())
                .map(PackUsage::pack)
                .distinct()
                .toList();
    }

    private void ifLeading(LeaderWork work) throws IOException {
        if (!takeTurn()) {
            throw new IOException("the leader's work on the archive hangs; see 'walnut alarm ls'");
        }
        try {
            Optional<TierMember.Round> round = member.round();
            if (round.isPresent()) {
                work.run(round.get());
            }
        } finally {
            leader.turn.unlock();
        }
    }

    private boolean takeTurn() throws InterruptedIOException {
        try {
            return environment.await(leader.turn::tryLock, TURN_TIMEOUT.toNanos());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("this node is stopping");
        }
    }

    /** Call this before new work of any kind, whose report should not show an earlier failure. */
    public void forgetFailure() {
        failure = "";
    }

    private void begin(TieredStorage.StoreWork work) {
        if (pending.get() >= MAX_REQUESTS) {
            failure = MAX_REQUESTS + " earlier requests are waiting for the store; try again later";
        } else {
            pending.incrementAndGet();
            requests.execute(() -> run(work, pending::decrementAndGet));
        }
    }

    private void run(TieredStorage.StoreWork work, Runnable done) {
        try {
            work.run();
        } catch (IOException | RuntimeException e) {
            failure = "archive: " + e.getMessage();
        } finally {
            done.run();
        }
    }

    private ArchiveIndex index() {
        return member.state().archive();
    }

    @Override
    public void close() {
        requests.shutdownNow();
        scrubs.shutdownNow();
    }
}
