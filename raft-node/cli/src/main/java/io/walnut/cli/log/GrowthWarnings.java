package io.walnut.cli.log;

import io.walnut.cli.output.Terminal;
import io.walnut.client.ConsumerGroups;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.text.Printable;
import java.util.regex.Pattern;

/** Names the consumers that can get the records of a key out of order, because their topic has just grown. */
final class GrowthWarnings {
    private static final int BOUNDARIES_STATE_VERSION = 6;
    private static final String EFFECT = " can get a key's new records before its older ones";

    private GrowthWarnings() {}

    static void print(Walnut walnut, String topic, Terminal terminal) {
        try {
            if (!walnut.hasStateVersion(BOUNDARIES_STATE_VERSION)) {
                warn(terminal, "until 'walnut upgrade finalize' has been run, a consumer that lags" + EFFECT);
            }
            for (ConsumerGroups.Summary group : walnut.groups().list()) {
                long lag = group.kind() == ConsumerGroups.Kind.KAFKA && group.lag() > 0 ? lag(walnut, group, topic) : 0;
                if (lag > 0) {
                    warn(
                            terminal,
                            "group '" + group.name() + "' has a lag of " + lag + " in '" + topic
                                    + "'. As with Kafka, it" + EFFECT);
                }
            }
        } catch (WalnutException e) { // the topic has grown all the same
            warn(terminal, "a Kafka group that lags" + EFFECT + ". Cannot check the groups: " + e.getMessage());
        }
    }

    private static long lag(Walnut walnut, ConsumerGroups.Summary group, String topic) {
        Pattern partition = Pattern.compile(Pattern.quote(topic) + "/[0-9]+");
        return walnut.groups().describe(group.name()).positions().stream()
                .filter(at -> partition.matcher(at.log()).matches())
                .mapToLong(ConsumerGroups.Position::lag)
                .sum();
    }

    private static void warn(Terminal terminal, String text) {
        terminal.err().println(Printable.of("walnut: warning: " + text));
    }
}
