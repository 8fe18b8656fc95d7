package io.walnut.node.tier;

import io.walnut.node.pack.ExtentWriter;
import io.walnut.node.pack.PackWriter;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;

/** Names, uploads, verifies and commits packs. For one thread, because committing a pack bars all earlier names. */
final class PackPublisher {
    private static final int MAX_EXTENTS = 1024;

    private final TierMember member;
    private final PackStore store;
    private final LineageWriter lineages;
    private final int maxExtents;
    private final int uploads;
    private boolean lastCommitFailed;

    /** After a failure, one pack is tried alone, so that a failing store collects few strays. */
    private boolean hasFailed;

    /** @param entryBytes largest command */
    PackPublisher(TierMember member, PackStore store, LineageWriter lineages, int entryBytes, int uploads) {
        this.uploads = uploads;
        this.member = member;
        this.store = store;
        this.lineages = lineages;
        this.maxExtents = Math.min(MAX_EXTENTS, entryBytes / Extent.BYTES);
    }

    int maxExtents() {
        return maxExtents;
    }

    /** Makes the content of the next pack. */
    interface PackContent {
        List<ExtentWriter> next() throws IOException;
    }

    /**
     * Builds packs while {@code hasMore} is true, up to the number of concurrent uploads, and commits them in order. After a failure, an
     * uploaded pack stays in the store, because its command may still be committed. {@link PackSweeper} decides whether to delete it.
     */
    void publishAll(TierMember.Round round, PackContent content, BooleanSupplier hasMore) throws IOException {
        Queue<Future<Command.Archive>> running = new ArrayDeque<>();
        try {
            for (int left = hasFailed ? 1 : uploads; left > 0; left--) {
                List<ExtentWriter> extents = content.next();
                left = hasMore.getAsBoolean() ? left : 1;
                if (extents.isEmpty()) {
                    break;
                }
                if (running.isEmpty()) {
                    store.requireRecentPack(member.state().archive());
                    prepare(round);
                }
                hasFailed = true;
                PackWriter.Encoded pack = PackWriter.encode(lineages.nextId(), round.history(), extents);
                running.add(
                        left == 1 && running.isEmpty()
                                ? CompletableFuture.completedFuture(upload(pack))
                                : store.inBackground(() -> upload(pack)));
            }
            while (!running.isEmpty()) {
                commit(PackStore.await(running.remove()));
                hasFailed = !running.isEmpty();
            }
        } finally {
            running.forEach(PackPublisher::awaitEnd);
        }
    }

    /** Without this wait, the packs of failed attempts could fill the heap. */
    private static void awaitEnd(Future<Command.Archive> upload) {
        try {
            var _ = PackStore.await(upload);
        } catch (IOException e) {
            // The caller reports the first failure.
        }
    }

    /** Publishes a pack even if all recent packs are lost, provided that the lineage shows this to be the right store. */
    void publishAfterLoss(TierMember.Round round, List<ExtentWriter> extents) throws IOException {
        prepare(round);
        commit(upload(PackWriter.encode(lineages.nextId(), round.history(), extents)));
    }

    private void prepare(TierMember.Round round) throws IOException {
        if (lastCommitFailed) {
            // While the Raft group cannot commit, each upload would become a stray pack that cannot be deleted either.
            lineages.confirmLeadership(round);
            lastCommitFailed = false;
        }
        store.requireSharedBy(round.history(), member.votersInDirectory());
        lineages.update(round);
    }

    private Command.Archive upload(PackWriter.Encoded pack) throws IOException {
        store.put(pack.command().pack(), pack.bytes());
        verifyOrDelete(pack.command().pack());
        return pack.command();
    }

    private void commit(Command.Archive command) {
        try {
            member.commit(command);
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
