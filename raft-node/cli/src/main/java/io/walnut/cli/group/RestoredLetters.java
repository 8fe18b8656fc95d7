package io.walnut.cli.group;

import io.walnut.cli.group.LetterOrigins.BadLetterException;
import io.walnut.cli.log.RawDetails;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.protocol.v1.LogDetails;
import io.walnut.protocol.v1.OriginalLog;
import java.util.Arrays;

/** Checks the letters that a dead-letter log has got from a backup. Its cursor does not show whether they were used in the original log. */
final class RestoredLetters {
    private final Walnut walnut;
    private final LogDetails copy;
    private final boolean allowed;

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
                        "its log is a copy of the deleted log '" + name + "', which has a cursor of its own",
                        "undelete that log and use its letters, or remove it with 'walnut log purge'; its id is "
                                + original.getDeletionId());
            }
            if (has(name, letter)) {
                throw new BadLetterException(
                        "its log is a copy, and log '" + name + "' has it too",
                        "use the letters of that log, and add --skip to pass over their copies");
            }
        }
        if (!allowed) {
            throw new BadLetterException(
                    "its log was restored from a backup, and it may have been used after that backup was made",
                    "if it was not, add --restored to use such letters; otherwise add --skip to pass over them for good");
        }
    }

    /** If the whole cluster has been restored from an earlier backup, the original may have another letter at that offset. */
    private boolean has(String original, StoredRecord letter) {
        if (letter.offset() >= walnut.describe(original).endOffset()) {
            return false;
        }
        try (LogReader reader = walnut.read(
                original, ReadOptions.from(letter.offset()).max(1).skipTrimmed().skipLost())) {
            StoredRecord twin = reader.next();
            return twin != null
                    && twin.offset() == letter.offset()
                    && twin.timestamp().equals(letter.timestamp())
                    && Arrays.equals(twin.value(), letter.value());
        }
    }
}
