package io.walnut.node.tier;

import io.walnut.node.pack.ExtentWriter;
import io.walnut.node.pack.PackWriter;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletionException;

/** Names, uploads, verifies and commits packs. For one thread, because committing a pack bars all earlier names. */
final class PackPublisher {
    private static final int MAX_EXTENTS = 4096;

    private final TierMember member;
    private final PackStore store;
    private final LineageWriter lineages;
    private final int maxExtents;
    private boolean lastCommitFailed;

    /** @param entryBytes largest command */
    PackPublisher(TierMember member, PackStore store, LineageWriter lineages, int entryBytes) {
        this.member = member;
        this.store = store;
        this.lineages = lineages;
        this.maxExtents = Math.min(MAX_EXTENTS, entryBytes / Extent.BYTES);
    }

    int maxExtents() {
        return maxExtents;
    }

    void publish(TierMember.Round round, List<ExtentWriter> extents) throws IOException {
        if (!extents.isEmpty()) {
            store.requireRecentPack(member.index().archive());
            publishAfterLoss(round, extents);
        }
    }

    /**
     * Also works if all recent packs are lost, provided that the lineage shows this to be the right store. After a failed commit, the
     * object stays in the store, because the command may still be committed. {@link PackSweeper} decides.
     */
    void publishAfterLoss(TierMember.Round round, List<ExtentWriter> extents) throws IOException {
        if (lastCommitFailed) {
            // While the group cannot commit, each upload would become a stray pack that cannot be deleted either.
            lineages.confirmLeadership(round);
            lastCommitFailed = false;
        }
        store.requireSharedBy(round.history(), member.votersInDirectory());
        lineages.update(round);
        PackWriter.Encoded encoded = PackWriter.encode(lineages.nextId(), round.history(), extents);
        store.put(encoded.command().pack(), encoded.bytes());
        verifyOrDelete(encoded.command().pack());
        try {
            member.commit(encoded.command());
        } catch (CompletionException e) {
            lastCommitFailed = true;
            throw e;
        }
    }

    /** No command names the pack yet. Without the deletion, a store that cannot be read would collect one for each attempt. */
    private void verifyOrDelete(Pack pack) throws IOException {
        try {
            store.verify(pack);
        } catch (IOException e) {
            try {
                store.delete(pack.name(), "it could not be read back, and no command names it");
            } catch (IOException again) {
                e.addSuppressed(again);
            }
            throw e;
        }
    }
}
