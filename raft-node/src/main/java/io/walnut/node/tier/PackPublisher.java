package io.walnut.node.tier;

import io.walnut.node.pack.ExtentWriter;
import io.walnut.node.pack.PackWriter;
import io.walnut.wal.logs.Command;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.List;
import java.util.concurrent.CompletionException;

/** Names, uploads, verifies and commits packs. For one thread, because committing a pack bars all earlier names. */
final class PackPublisher {
    private static final int MAX_EXTENTS = 4096;
    private static final int MAX_PROBES = 16;

    private final TierMember member;
    private final PackStore store;
    private final int maxExtents;
    private boolean lastCommitFailed;

    /** Begins at random, so that names differ even if a term recurs after all disks were set back to a snapshot of their volumes. */
    private long lastNumber = new SecureRandom().nextLong(1L << 62);

    /** @param entryBytes largest command */
    PackPublisher(TierMember member, PackStore store, int entryBytes) {
        this.member = member;
        this.store = store;
        this.maxExtents = Math.min(MAX_EXTENTS, entryBytes / Extent.BYTES);
    }

    int maxExtents() {
        return maxExtents;
    }

    /** Returns an id that is above those of all earlier packs, and is never returned again. */
    PackId nextId(TierMember.Round round) {
        return new PackId(round.term(), ++lastNumber);
    }

    /** After a failed commit, the object stays in the store, because the command may still be committed. {@link PackSweeper} decides. */
    void publish(TierMember.Round round, List<ExtentWriter> extents) throws IOException {
        if (!extents.isEmpty()) {
            if (lastCommitFailed) {
                // While the group cannot commit, each upload would become a stray pack that cannot be deleted either.
                member.commit(new Command.SweepPacks(round.nowMs(), Long.MAX_VALUE, nextId(round)));
                lastCommitFailed = false;
            }
            store.requireSharedBy(round.history(), member.votersInDirectory());
            store.requireOneOf(member.index().archive().neededPacks().reversed().stream()
                    .limit(MAX_PROBES)
                    .toList());
            PackWriter.Encoded encoded = PackWriter.encode(nextId(round), round.history(), extents);
            store.put(encoded.command().pack(), encoded.bytes());
            verifyOrDelete(encoded.command().pack());
            try {
                member.commit(encoded.command());
            } catch (CompletionException e) {
                lastCommitFailed = true;
                throw e;
            }
        }
    }

    /** No command names the pack yet. Without the deletion, a store that cannot be read would collect one for each attempt. */
    private void verifyOrDelete(Pack pack) throws IOException {
        try {
            store.verify(pack);
        } catch (IOException e) {
            try {
                store.delete(pack.history(), pack.id().fileName());
            } catch (IOException again) {
                e.addSuppressed(again);
            }
            throw e;
        }
    }
}
