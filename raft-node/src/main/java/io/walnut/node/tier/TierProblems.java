package io.walnut.node.tier;

import io.walnut.node.read.ArchiveUnavailableException;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The current reasons for this member's alarms about the archive. Logs each when it begins and ends. Thread-safe. */
final class TierProblems {
    private static final Logger LOG = LoggerFactory.getLogger(TierProblems.class);

    /** If the whole store is gone, a list of all its packs would help nobody. */
    private static final int MAX_DAMAGED = 1_000;

    private final Map<String, Exception> byAction = new ConcurrentHashMap<>();
    private final Set<Pack> damaged = ConcurrentHashMap.newKeySet();

    /** @param action completes the message "cannot ..." */
    void failed(String action, Exception failure) {
        Exception before = byAction.put(action, failure);
        if (before == null
                || ArchiveUnavailableException.isDamage(before) != ArchiveUnavailableException.isDamage(failure)) {
            LOG.warn(
                    "archive: cannot {}; trying again: {}",
                    action,
                    failure.getMessage(),
                    failure instanceof IOException ? null : failure);
        }
    }

    void ended(String action) {
        if (byAction.remove(action) != null) {
            LOG.info("archive: no longer fails to {}", action);
        }
    }

    void report(String action, Optional<IOException> failure) {
        failure.ifPresentOrElse(cause -> failed(action, cause), () -> ended(action));
    }

    void damaged(Pack pack, IOException failure) {
        if (damaged.size() < MAX_DAMAGED && damaged.add(pack)) {
            LOG.error("archive: {} is damaged or missing: {}", pack.name(), failure.getMessage());
        }
    }

    void noLongerDamaged(Pack pack) {
        if (damaged.remove(pack)) {
            LOG.info("archive: {} is intact again, or no longer needed", pack.name());
        }
    }

    List<Pack> damagedPacks() {
        return List.copyOf(damaged);
    }

    boolean isUnavailable() {
        return !byAction.values().stream().allMatch(ArchiveUnavailableException::isDamage);
    }

    boolean hasDamage() {
        return !damaged.isEmpty() || byAction.values().stream().anyMatch(ArchiveUnavailableException::isDamage);
    }
}
