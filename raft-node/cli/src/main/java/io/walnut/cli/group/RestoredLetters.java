package io.walnut.cli.group;

import io.walnut.cli.group.LetterOrigins.BadLetterException;
import io.walnut.cli.log.RawDetails;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.LogDetails;
import io.walnut.protocol.v1.OriginalLog;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Checks the letters that a dead-letter log has got from a backup. Its cursor does not show whether they were used in the original log. */
final class RestoredLetters implements AutoCloseable {
    private final Walnut walnut;
    private final LogDetails copy;
    private final boolean allowed;
    private final Map<String, Original> originals = new HashMap<>();

    /** @param allowed whether the operator has said that the restored letters have not been used */
    RestoredLetters(Walnut walnut, String log, boolean allowed) {
        this.walnut = walnut;
        this.copy = RawDetails.of(walnut, log);
        this.allowed = allowed;
    }

    void requireUsable(StoredRecord letter) throws BadLetterException {
        if (letter.offset() >= copy.getRestoredEndOffset()) {
            return;
        }
        for (OriginalLog original : copy.getOriginalsList()) {
            String name = original.getName();
            if (original.getDeletionId() != 0) {
                throw new BadLetterException(
                        "its log is a copy of the deleted '" + name
                                + "', which shows whether the letter was used, and may have later ones",
                        "run 'walnut log undelete " + name + " --id " + original.getDeletionId()
                                + " --as NAME', and use the letters there",
                        SkipReasons.DELETED_ORIGINAL);
            }
            if (has(name, letter)) {
                throw new BadLetterException(
                        "its log is a copy, and log '" + name + "' has it too",
                        "use the letters of that log",
                        SkipReasons.COPY);
            }
        }
        if (!allowed) {
            throw new BadLetterException(
                    "its log was restored from a backup, and it may have been used since, in the original or in another copy",
                    "if it was not, add --restored to use such letters",
                    SkipReasons.RESTORED);
        }
    }

    private boolean has(String original, StoredRecord letter) throws BadLetterException {
        try {
            if (!original.isEmpty()) {
                return originals
                        .computeIfAbsent(original, name -> new Original(walnut, name, letter.offset()))
                        .has(letter);
            }
        } catch (WalnutException.PermissionDenied e) {
            // The same as for an original whose name the cluster has left out.
        }
        throw new BadLetterException(
                "its log is a copy of one that you may not read",
                "get the permissions 'describe' and 'read' on the original, which may have the letter too",
                SkipReasons.HIDDEN_ORIGINAL);
    }

    @Override
    public void close() {
        originals.values().forEach(original -> original.reader.close());
    }

    /** Reads an original log alongside its copy. */
    private static final class Original {
        private final LogReader reader;
        private @Nullable StoredRecord next;

        Original(Walnut walnut, String name, long offset) {
            long from = Math.min(offset, walnut.describe(name).endOffset());
            reader = walnut.read(name, ReadOptions.from(from).skipTrimmed().skipLost());
        }

        /** If the whole cluster has been restored from an earlier backup, the original may have another letter at that offset. */
        boolean has(StoredRecord letter) {
            while (next == null || next.offset() < letter.offset()) {
                next = reader.next();
                if (next == null) {
                    return false;
                }
            }
            return next.offset() == letter.offset()
                    && next.timestamp().equals(letter.timestamp())
                    && Arrays.equals(next.value(), letter.value());
        }
    }
}
