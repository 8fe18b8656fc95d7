package io.walnut.cli.log;

import io.walnut.cli.output.Terminal;
import io.walnut.client.LogDetails;
import io.walnut.client.LogSettings;
import io.walnut.client.TopicDetails;

/**
 * Warns when histories begin in a log or topic that has records. Nothing is known of the keys of those that were removed earlier, and a
 * deleted partition leaves no trace.
 */
final class HistoryWarnings {
    private HistoryWarnings() {}

    /** Only a compaction removes records from the middle of a single log, but a partition is part of its topic's histories. */
    static void altered(LogDetails before, LogDetails after, Terminal terminal) {
        boolean isPartition = after.log().name().matches(".+/[0-9]+");
        if (!keepsHistories(before.settings())
                && keepsHistories(after.settings())
                && (after.compactedRecords() > 0 || (isPartition && after.log().endOffset() > 0))) {
            warn(terminal);
        }
    }

    static void altered(TopicDetails before, TopicDetails after, Terminal terminal) {
        if (!keepsHistories(before) && keepsHistories(after) && hasHadRecords(after)) {
            warn(terminal);
        }
    }

    static void declared(boolean wasDeclared, TopicDetails after, Terminal terminal) {
        if (!wasDeclared && after.declared() && keepsHistories(after) && hasHadRecords(after)) {
            warn(terminal);
        }
    }

    private static boolean hasHadRecords(TopicDetails topic) {
        return topic.logs().stream().anyMatch(log -> log.endOffset() > 0);
    }

    private static boolean keepsHistories(TopicDetails topic) {
        return keepsHistories(topic.settings()) && !topic.differingSettings().contains("index_keys");
    }

    private static boolean keepsHistories(LogSettings settings) {
        return settings.indexKeys() && !settings.compactByKey();
    }

    private static void warn(Terminal terminal) {
        terminal.err()
                .println("walnut: warning: if a trim, retention, compaction or the deletion of a partition has removed"
                        + " records before now, the history of a key can have gaps");
    }
}
