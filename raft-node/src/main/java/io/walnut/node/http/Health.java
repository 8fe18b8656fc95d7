package io.walnut.node.http;

import java.util.List;

/**
 * The health of a node, for probes.
 *
 * @param live false only if a restart is the only remedy
 * @param started whether the node has started; once true, it stays true
 * @param ready whether the node works normally, knows a leader and has applied nearly everything that is committed
 * @param reason why the node is not live, started or ready; empty if it is all of them
 * @param alarms the active alarms of all members, as lines for people
 */
public record Health(boolean live, boolean started, boolean ready, String reason, List<String> alarms) {
    public Health(boolean live, boolean started, boolean ready, String reason) {
        this(live, started, ready, reason, List.of());
    }

    public Health withAlarms(List<String> lines) {
        return new Health(live, started, ready, reason, lines);
    }
}
