package io.walnut.cli.backup;

import java.io.IOException;

/** A stored part of a backup is missing, or differs from what was written. */
public final class DamagedBackupException extends IOException {
    private static final long serialVersionUID = 1;

    DamagedBackupException(String message) {
        super(message);
    }
}
