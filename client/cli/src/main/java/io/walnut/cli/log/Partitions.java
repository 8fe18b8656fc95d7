package io.walnut.cli.log;

import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.util.List;

/** Lets a command take the name of partitions. A log with that very name has precedence. */
public final class Partitions {
    private Partitions() {}

    /**
     * Returns the partitions of a name, or an empty list if the name is that of a log.
     *
     * @param findLog throws if there is no such log, or if the caller may not use it
     */
    public static List<String> of(Walnut walnut, String name, Runnable findLog) {
        try {
            findLog.run();
            return List.of();
        } catch (WalnutException.LogNotFound | WalnutException.PermissionDenied noLog) {
            try {
                List<String> logs = walnut.partitioned(name).logs();
                if (!logs.contains(name)) {
                    return logs;
                }
            } catch (WalnutException.LogNotFound | WalnutException.PermissionDenied e) {
                noLog.addSuppressed(e);
            }
            throw noLog;
        }
    }
}
