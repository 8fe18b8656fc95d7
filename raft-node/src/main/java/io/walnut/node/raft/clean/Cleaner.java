package io.walnut.node.raft.clean;

import io.walnut.node.raft.log.CatchingUp;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.Wal;
import io.walnut.wal.WalException;
import io.walnut.wal.WalRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Copies the live entries of mostly dead segments into new ones. Entries keep their indexes and bytes. For one thread. */
public final class Cleaner {
    private static final Logger LOG = LoggerFactory.getLogger(Cleaner.class);

    private static final int MOST_LIVE_PERCENT = 40;
    /** Header, padding and trailer of a new file. */
    private static final int FILE_BYTES = 12 << 10;
    /** A file below this fraction of a segment joins a neighbour that is cleaned, so that small files do not pile up. */
    private static final int SMALL = 16;

    private final MemberStore store;
    private final IntConsumer pace;
    private final AtomicLong freed = new AtomicLong();

    /** Adjacent segments that become one. */
    private record Run(long from, long to, long bytes, long liveBytes, boolean worthwhile) {
        Run and(Run next) {
            return new Run(
                    from, next.to, bytes + next.bytes, liveBytes + next.liveBytes, worthwhile || next.worthwhile);
        }
    }

    /** @param pace is told the bytes of each copied entry, and may block or throw */
    public Cleaner(MemberStore store, IntConsumer pace) {
        this.store = store;
        this.pace = pace;
    }

    /** Returns the bytes freed since the start. Thread-safe. */
    public long freedBytes() {
        return freed.get();
    }

    /**
     * Cleans if that frees at least {@code leastBytes}. The space is free once no snapshot links to the old files.
     *
     * @param allowed asked only if there is something to do
     */
    public void run(long leastBytes, BooleanSupplier allowed) throws IOException {
        long limit = limit();
        if (store.wal().bytesBelow(limit) - store.wal().bytesBelow(store.state().neededLsn()) < leastBytes) {
            return;
        }
        LiveEntries live = new LiveEntries(store.state(), limit);
        List<Run> runs = plan(live, limit);
        if (runs.stream().mapToLong(run -> run.bytes - run.liveBytes).sum() < leastBytes || !allowed.getAsBoolean()) {
            return;
        }
        // The snapshot is taken after the live entries were collected, so it needs no others.
        long _ = store.replaceSnapshots();
        store.log().purgeAllBefore(runs.getLast().to - 1);
        long findings = store.damage().findings();
        for (Run run : runs) {
            if (run.to <= store.floor() && store.damage().findings() == findings) { // repairs come first
                clean(run, live);
            }
        }
    }

    /** Spares the entries that a member lacks, unless it is so far behind that a purge would not spare them either. */
    private long limit() {
        long applied = store.applied();
        long everywhere = store.division().getCommitInfos().stream()
                .mapToLong(CommitInfoProto::getCommitIndex)
                .min()
                .orElse(applied);
        return Math.clamp(everywhere, applied - CatchingUp.PRESERVED_ENTRIES, applied);
    }

    private List<Run> plan(LiveEntries live, long limit) throws WalException {
        List<Run> runs = new ArrayList<>();
        for (Part part : store.wal().sealedFiles().parts()) {
            LsnRange lsns = part.lsns();
            // Segments before the first live entry are trimmed.
            if (part.isHole()
                    || lsns.to() > limit
                    || lsns.to() <= live.next(0)
                    || store.damage().firstFrom(lsns.from()) < lsns.to()) {
                continue;
            }
            long most = part.bytes() * MOST_LIVE_PERCENT / 100 - FILE_BYTES;
            long liveBytes = liveBytes(lsns, live, most);
            boolean worthwhile = liveBytes <= most;
            if (worthwhile || part.bytes() < store.segmentBytes() / SMALL) {
                Run run = new Run(
                        lsns.from(), lsns.to(), part.bytes(), worthwhile ? liveBytes : part.bytes(), worthwhile);
                runs.add(
                        !runs.isEmpty() && fit(runs.getLast(), run)
                                ? runs.removeLast().and(run)
                                : run);
            }
        }
        return runs.stream().filter(Run::worthwhile).toList();
    }

    private boolean fit(Run run, Run next) {
        return run.to == next.from
                && run.liveBytes + next.liveBytes <= store.segmentBytes()
                && next.to - run.from < Integer.MAX_VALUE;
    }

    /** Stops counting above {@code most}. */
    private long liveBytes(LsnRange lsns, LiveEntries live, long most) throws WalException {
        long bytes = 0;
        for (long next = live.next(lsns.from()); next < lsns.to() && bytes <= most; next = live.next(next + 1)) {
            long index = next;
            bytes += store.damage()
                    .noticing(index, () -> store.wal().sealedFiles().bytesOf(index));
        }
        return bytes;
    }

    private void clean(Run run, LiveEntries live) throws IOException {
        Wal wal = store.wal();
        OptionalLong end = wal.sealedFiles()
                .replace(
                        new LsnRange(run.from, run.to),
                        from -> {
                            long index = live.next(from);
                            if (index >= run.to) {
                                return null;
                            }
                            WalRecord entry = store.damage().noticing(index, () -> wal.read(index));
                            pace.accept(entry.payload().remaining());
                            return entry;
                        },
                        null);
        if (end.isPresent()) {
            long bytes = run.bytes - (wal.bytesBelow(run.to) - wal.bytesBelow(run.from));
            freed.addAndGet(bytes);
            LOG.info("node={} cleaned lsn={}..{} freed={}", store.division().getId(), run.from, run.to, bytes);
        }
    }
}
