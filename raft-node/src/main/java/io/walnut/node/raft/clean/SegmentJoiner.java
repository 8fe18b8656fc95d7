package io.walnut.node.raft.clean;

import io.walnut.node.raft.storage.Damage;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalGapException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Plans the joining of small segments, which arise because every snapshot seals a segment. All entries are copied, live or not, so joining
 * needs no snapshot and no purge. For one thread.
 *
 * <p>A run is joined once it has sixteen times the entries of its largest segment, so an entry is copied once for each sixteenfold
 * growth of its file. Entries are counted instead of bytes, because a tiny file consists mostly of its header and padding.
 *
 * <p>A quiet cluster produces up to 144 small files a day. In the simulation of three quiet years in {@code SegmentJoinerTest}, 157,680
 * segments ended up as 22 files, and an entry was copied 3.9 times on average.
 */
final class SegmentJoiner {
    /** A file is small below this fraction of a full segment. */
    private static final int SMALL = 4;

    private static final int GROWTH = 16;

    /** A run that a large segment follows cannot grow, and is joined if it has this many files. */
    private static final int LEAST_ENDED_RUN = 8;

    /** A run is also joined when it reaches this many files, or half of the bytes of a full segment. */
    private static final int LONGEST_RUN = 256;

    private final Wal wal;
    private final Damage damage;
    private final long segmentBytes;
    private final IntConsumer pace;

    /** @param pace is told the bytes of each copied entry, and may block or throw */
    SegmentJoiner(Wal wal, Damage damage, long segmentBytes, IntConsumer pace) {
        this.wal = wal;
        this.damage = damage;
        this.segmentBytes = segmentBytes;
        this.pace = pace;
    }

    /**
     * Returns the runs that are due to be joined, in order.
     *
     * @param end the entries before it are committed
     * @param floor followers may need the entries from here on
     */
    List<LsnRange> plan(long end, long floor) {
        List<LsnRange> plan = new ArrayList<>();
        List<Part> run = new ArrayList<>();
        for (Part part : wal.sealedFiles().parts()) {
            if (part.lsns().to() > end) {
                break;
            }
            boolean large = part.bytes() >= segmentBytes / SMALL;
            if (large || !isWhole(part)) {
                finish(run, large && run.size() >= LEAST_ENDED_RUN, plan);
                continue;
            }
            if (!run.isEmpty() && !mayFollow(run, part, floor)) {
                finish(run, false, plan);
            }
            run.add(part);
            if (run.size() == LONGEST_RUN || run.stream().mapToLong(Part::bytes).sum() >= segmentBytes / 2) {
                finish(run, true, plan);
            }
        }
        finish(run, false, plan);
        return plan;
    }

    private boolean isWhole(Part part) {
        return !part.isHole()
                && part.lsns().from() >= wal.startLsn()
                && damage.firstFrom(part.lsns().from()) >= part.lsns().to();
    }

    /** After a restart, no entry of a segment with gaps is sent to a follower. So those that one may need stay apart from gaps. */
    private static boolean mayFollow(List<Part> run, Part next, long floor) {
        return next.lsns().to() - run.getFirst().lsns().from() < Integer.MAX_VALUE
                && (next.lsns().to() < floor || !(next.hasGaps() || run.stream().anyMatch(Part::hasGaps)));
    }

    /** Adds the whole run to the plan, or those of its parts that have grown enough, and empties it. */
    private static void finish(List<Part> run, boolean whole, List<LsnRange> plan) {
        if (whole) {
            plan.add(lsns(run));
        } else {
            addGrown(run, plan);
        }
        run.clear();
    }

    private static void addGrown(List<Part> run, List<LsnRange> plan) {
        if (run.size() < GROWTH) {
            return;
        }
        int largest = 0;
        for (int i = 1; i < run.size(); i++) {
            if (length(run.get(i).lsns()) > length(run.get(largest).lsns())) {
                largest = i;
            }
        }
        if (length(lsns(run)) >= GROWTH * length(run.get(largest).lsns())) {
            plan.add(lsns(run));
        } else {
            addGrown(run.subList(0, largest), plan);
            addGrown(run.subList(largest + 1, run.size()), plan);
        }
    }

    private static LsnRange lsns(List<Part> run) {
        return new LsnRange(run.getFirst().lsns().from(), run.getLast().lsns().to());
    }

    private static long length(LsnRange lsns) {
        return lsns.to() - lsns.from();
    }

    /** Returns the first entry of a range, live or not. */
    @Nullable
    WalRecord firstEntry(long from, long to) throws WalException {
        long next = Math.max(from, wal.startLsn());
        while (next < to) {
            try {
                WalRecord entry = wal.read(next);
                pace.accept(entry.payload().remaining());
                return entry;
            } catch (WalGapException e) {
                next = e.gap().lsns().to(); // it stays a gap
            } catch (WalCorruptException | WalIoException e) {
                return damage.readOrRecord(next, () -> {
                    throw e;
                });
            }
        }
        return null;
    }
}
