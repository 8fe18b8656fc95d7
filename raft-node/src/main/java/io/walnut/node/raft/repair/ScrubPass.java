package io.walnut.node.raft.repair;

import io.walnut.node.raft.clean.LiveEntries;
import io.walnut.node.raft.clean.MemberStore;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalGapException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalRangeException;
import io.walnut.wal.WalTrimmedException;
import java.util.Iterator;
import java.util.List;
import java.util.function.IntConsumer;

/** Verifies the segments that were sealed when it began, one at a time. For one thread. */
final class ScrubPass {
    /** The frame of a gap is shorter than that of any entry, unless it is the last of its file and padded. */
    private static final int GAP_BYTES = 48;

    private final MemberStore store;
    private final Iterator<Part> parts;

    ScrubPass(MemberStore store) {
        this.store = store;
        this.parts = store.wal().sealedFiles().parts().iterator();
    }

    /** Verifies the next segment. Returns false if there is none. */
    boolean step(IntConsumer pace) {
        if (!parts.hasNext()) {
            return false;
        }
        verify(store, parts.next(), pace);
        return true;
    }

    /** Verifies the sealed segment that has an entry, at full speed. */
    static void verifySegmentOf(MemberStore store, long index) {
        for (Part part : store.wal().sealedFiles().parts()) {
            if (part.lsns().from() <= index && index < part.lsns().to()) {
                verify(store, part, _ -> {});
            }
        }
    }

    private static void verify(MemberStore store, Part part, IntConsumer pace) {
        store.wal()
                .sealedFiles()
                .verify(part, pace)
                .forEach(range -> store.damage().found(range, "the scrub has found wrong or unreadable bytes"));
    }

    /** Finds live entries that a repair has left out, here or at the member whose snapshot this one has. Checksums do not show them. */
    static void findMissing(MemberStore store) throws WalException {
        List<Part> gapped =
                store.wal().sealedFiles().parts().stream().filter(Part::hasGaps).toList();
        if (gapped.isEmpty()) {
            return;
        }
        LiveEntries needed = new LiveEntries(store.state(), store.floor());
        for (Part part : gapped) {
            long lastFrame = -1;
            for (long index = needed.next(part.lsns().from());
                    index < part.lsns().to();
                    index = needed.next(index + 1)) {
                try {
                    lastFrame = lastFrame < 0
                            ? store.wal().sealedFiles().bytesOf(part.lsns().to() - 1)
                            : lastFrame;
                    long bytes = store.wal().sealedFiles().bytesOf(index);
                    if (bytes == GAP_BYTES || bytes == lastFrame) {
                        long _ = store.wal().tag(index);
                    }
                } catch (WalGapException | WalCorruptException | WalIoException e) {
                    store.damage().found(new LsnRange(index, index + 1), "the entry is needed and cannot be read");
                } catch (WalTrimmedException | WalRangeException e) {
                    // It has left the log meanwhile.
                }
            }
        }
    }
}
