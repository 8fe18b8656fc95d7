package io.walnut.node.tier;

import io.walnut.node.config.TierConfig;
import io.walnut.node.read.ArchiveReader;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.ArchiveIndex;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Queue;

/**
 * Applies the limits on age and bytes within the first extent of a log. That takes the download of a block, so it handles one log per
 * step. Ordinary retention removes whole extents, and does not depend on the store. For one thread.
 */
final class ArchiveRetention {
    private static final int SEARCH_INTERVALS = 30;

    private final TierMember member;
    private final ArchiveReader reader;
    private final TierConfig config;
    private final Queue<ArchiveIndex.ExpiringExtent> due = new ArrayDeque<>();
    private long searchedMs;

    ArchiveRetention(TierMember member, ArchiveReader reader, TierConfig config) {
        this.member = member;
        this.reader = reader;
        this.config = config;
    }

    /** Always returns false, because the next log should wait for the next interval. */
    boolean step(TierMember.Round round) throws IOException {
        ArchiveIndex index = member.state().archive();
        if (due.isEmpty() && round.isAfter(searchedMs, config.interval().multipliedBy(SEARCH_INTERVALS))) {
            searchedMs = round.nowMs();
            due.addAll(index.expiringExtents(searchedMs));
        }
        ArchiveIndex.ExpiringExtent next = due.poll();
        if (next != null
                && next.range() instanceof Extent extent
                && index.extents(extent.logId()).has(extent)) {
            long logId = extent.logId();
            long withinAge =
                    next.cutoffMs() > extent.batches().firstMs() ? reader.offsetAt(index, extent, next.cutoffMs()) : 0;
            long before = Math.max(withinAge, offsetWithinBytes(index, extent, next));
            if (removesRecords(logId, before)) {
                boolean byAge = before == withinAge && member.state().supports(StateVersion.HISTORY_GAPS);
                var trim = new Command.Retain.Due(logId, before, next.cutoffMs(), byAge ? 0 : next.maxBytes());
                member.commit(member.prepare(searchedMs, trim));
            }
        }
        return false;
    }

    private long offsetWithinBytes(ArchiveIndex index, Extent extent, ArchiveIndex.ExpiringExtent expiring)
            throws IOException {
        if (expiring.excessBytes() <= 0) {
            return 0;
        }

        BatchLocation batch = reader.batchAfter(index, extent, expiring.excessBytes());
        boolean exceeds = expiring.excessBytes() > extent.batches().bytes() - batch.bytes();
        return exceeds && !expiring.hasNewestBatch() ? batch.endOffset() : batch.baseOffset();
    }

    private boolean removesRecords(long logId, long beforeOffset) {
        return member.state()
                .batches()
                .span(logId, 0, 0)
                .filter(log -> Math.min(
                                log.compaction().removed().skipBack(beforeOffset),
                                member.state().retention().dueOffset(new Command.Retain.Due(logId, beforeOffset, 0, 0)))
                        > log.log().startOffset())
                .isPresent();
    }
}
