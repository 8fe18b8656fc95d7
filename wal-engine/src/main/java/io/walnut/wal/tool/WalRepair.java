package io.walnut.wal.tool;

import io.walnut.wal.Wal;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalOptions;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.Storage;
import io.walnut.wal.recovery.RecoveryListener;
import io.walnut.wal.recovery.RecoveryPolicy;
import io.walnut.wal.recovery.RecoveryReport;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * Repairs the damaged log of a directory that no process has open. First verifies every segment. Damaged files are never
 * deleted; they stay in the directory under another name.
 */
public final class WalRepair {
    private WalRepair() {}

    /**
     * The measures that a repair may take. If none is allowed, a damaged log is refused like by any open.
     *
     * @param copies directory with segments from a checkpoint or a backup, from which damaged and lost records are restored
     * @param endLsn LSN at which the log must end; records from there on are dropped
     * @param quarantine whether damaged records without a copy may be given up, which leaves a hole
     */
    public record Consent(Optional<Path> copies, OptionalLong endLsn, boolean quarantine) {}

    /** Returns the report that {@link #run} would return, without changing anything. */
    public static RecoveryReport dryRun(Path directory, Consent consent, RecoveryListener listener) throws IOException {
        return open(WalInspector.overlay(directory), consent, listener);
    }

    /**
     * The former name of {@link #dryRun}.
     *
     * @deprecated use {@link #dryRun}
     */
    @Deprecated
    @SuppressWarnings("InlineMeSuggester") // the engine does not depend on Error Prone's annotations
    public static RecoveryReport look(Path directory, Consent consent, RecoveryListener listener) throws IOException {
        return dryRun(directory, consent, listener);
    }

    /**
     * Repairs the log and closes it in an orderly way. The repaired log is durable on return. After a crash, the log is
     * either unchanged or repaired.
     *
     * @throws WalCorruptException if the allowed measures do not suffice; nothing was changed
     * @throws io.walnut.wal.WalLockedException if a process has the log open
     */
    public static RecoveryReport run(Path directory, Consent consent, RecoveryListener listener) throws IOException {
        WalInspector.requireLog(directory);
        return open(FileChannelStorage.at(directory), consent, listener);
    }

    private static RecoveryReport open(Storage storage, Consent consent, RecoveryListener listener) throws IOException {
        RecoveryPolicy policy = RecoveryPolicy.defaults().withListener(listener);
        if (consent.quarantine) {
            policy = policy.withOnCorruption(RecoveryPolicy.OnCorruption.QUARANTINE);
        }
        if (consent.endLsn.isPresent()) {
            policy = policy.withEndLsn(consent.endLsn.getAsLong());
        }
        if (consent.copies.isEmpty()) {
            return recover(storage, policy);
        }
        try (Storage copies = FileChannelStorage.existing(consent.copies.get())) {
            return recover(storage, policy.withCopies(copies));
        }
    }

    private static RecoveryReport recover(Storage storage, RecoveryPolicy policy) throws IOException {
        WalOptions options = WalOptions.defaults()
                .withVerification(WalOptions.Verification.FULL)
                .withRecovery(policy);
        try (Wal wal = Wal.open(storage, options)) {
            return wal.recoveryReport();
        }
    }
}
