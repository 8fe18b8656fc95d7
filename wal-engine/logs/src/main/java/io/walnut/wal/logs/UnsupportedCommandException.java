package io.walnut.wal.logs;

/**
 * Thrown instead of applying a command of a later release. The state is unchanged. The caller must apply no further command, because
 * the results could differ from those on the replicas that understand this one.
 */
public final class UnsupportedCommandException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public UnsupportedCommandException(long lsn, String problem) {
        super("cannot apply entry " + lsn + " (" + problem + "); the data is intact, but needs "
                + StateVersion.releases(StateVersion.latest() + 1));
    }
}
