package io.walnut.node.tier;

import io.walnut.node.config.TierConfig;
import io.walnut.node.read.ArchiveUnavailableException;
import io.walnut.wal.logs.ArchiveIndex;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Supplier;

/**
 * Looks for packs that are damaged or missing before a reader needs them. The leader reads all packs slowly, in random order, so that
 * changes of the leader do not keep it at the oldest ones. Every member probes the newest pack, which shows whether it reaches the same
 * store as the leader. For one thread.
 */
final class PackScrubber {
    private static final int PROBE_INTERVALS = 30;

    private final Supplier<ArchiveIndex> index;
    private final PackStore store;
    private final TierProblems problems;
    private final TierConfig config;
    private final List<Pack> pass = new ArrayList<>();
    private long nextProbeMs;
    private long nextPassMs;
    private long nextPackMs;

    PackScrubber(Supplier<ArchiveIndex> index, PackStore store, TierProblems problems, TierConfig config) {
        this.index = index;
        this.store = store;
        this.problems = problems;
        this.config = config;
    }

    /** @param nowMs of a monotonic clock that starts at 0 */
    void step(long nowMs, boolean leads) throws IOException {
        Pack newest = index.get().newestNeededPack().orElse(null);
        problems.damagedPacks().stream().filter(pack -> !isNeeded(pack)).forEach(problems::noLongerDamaged);
        if (newest == null) {
            return;
        }
        if (nowMs >= nextProbeMs) {
            boolean _ = check(newest, false);
            recheck();
            nextProbeMs = nowMs + PROBE_INTERVALS * config.interval().toMillis();
        }
        if (leads && config.scrubRate() > 0 && nowMs >= nextPackMs) {
            scrub(nowMs);
        }
    }

    /** Stops at the first pack that is still damaged, which bounds the downloads while damage persists. */
    private void recheck() throws IOException {
        List<Pack> damaged = new ArrayList<>(problems.damagedPacks());
        Collections.shuffle(damaged);
        for (Pack pack : damaged) {
            if (!check(pack, true)) {
                return;
            }
            problems.noLongerDamaged(pack);
        }
    }

    private void scrub(long nowMs) throws IOException {
        if (pass.isEmpty() && nowMs >= nextPassMs) {
            nextPassMs = nowMs + config.scrubInterval().toMillis();
            pass.addAll(index.get().neededPacks());
            Collections.shuffle(pass);
        }
        if (!pass.isEmpty()) {
            Pack pack = pass.removeLast();
            if (isNeeded(pack)) {
                nextPackMs = nowMs + 1_000L * pack.bytes() / config.scrubRate();
                boolean _ = check(pack, true);
            }
        }
    }

    /** Returns false if the pack is damaged. */
    private boolean check(Pack pack, boolean whole) throws IOException {
        try {
            if (whole) {
                store.verify(pack);
            } else {
                store.probe(pack);
            }
            return true;
        } catch (IOException e) {
            if (!ArchiveUnavailableException.isDamage(e)) {
                throw e;
            }
            if (isNeeded(pack)) {
                problems.damaged(pack, e);
            }
            return false;
        }
    }

    private boolean isNeeded(Pack pack) {
        return index.get().pack(pack.id()).filter(usage -> !usage.isUnused()).isPresent();
    }
}
