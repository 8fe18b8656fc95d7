package io.walnut.cli.log;

import io.walnut.cli.output.Terminal;
import io.walnut.client.LogDetails;
import io.walnut.client.LogSettings;
import io.walnut.client.TopicDetails;
import io.walnut.text.Printable;

/** Warns when histories begin in a log or topic that has records. Nothing is known of the keys of those that were removed earlier. */
final class HistoryWarnings {
    private HistoryWarnings() {}

    /** Only a compaction removes records from the middle of a single log. */
    static void print(LogDetails before, LogDetails after, Terminal terminal) {
        if (!keepsHistories(before.settings()) && keepsHistories(after.settings()) && after.compactedRecords() > 0) {
            warn(after.log().name(), "compaction has removed some of them", terminal);
        }
    }

    static void print(TopicDetails before, TopicDetails after, Terminal terminal) {
        if (!keepsHistories(before)) {
            print(after, terminal);
        }
    }

    static void print(TopicDetails topic, Terminal terminal) {
        if (keepsHistories(topic) && topic.logs().stream().anyMatch(log -> log.endOffset() > 0)) {
            warn(topic.topic().name(), "a trim, retention or compaction may have removed some of them", terminal);
        }
    }

    private static boolean keepsHistories(TopicDetails topic) {
        return topic.declared()
                && keepsHistories(topic.settings())
                && !topic.differingSettings().contains("index_keys");
    }

    private static boolean keepsHistories(LogSettings settings) {
        return settings.indexKeys() && !settings.compactByKey();
    }

    private static void warn(String name, String reason, Terminal terminal) {
        terminal.err()
                .println(Printable.of("walnut: warning: the histories in '" + name
                        + "' are complete from now on. Among the earlier records they can have gaps, because "
                        + reason));
    }
}
