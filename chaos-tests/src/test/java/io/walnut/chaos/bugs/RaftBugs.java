package io.walnut.chaos.bugs;

import io.walnut.node.raft.entry.Entry;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.jboss.byteman.rule.Rule;

/** Bugs that need the types of Ratis. */
public class RaftBugs extends BugHelper {
    private static final long KEPT_FOR_FOLLOWERS = 10;

    public RaftBugs(Rule rule) {
        super(rule);
    }

    public void purgeEarly(RaftProperties keys) {
        RaftServerConfigKeys.Log.setPurgePreservationLogNum(keys, KEPT_FOR_FOLLOWERS);
        RaftServerConfigKeys.Log.setPurgeGap(keys, 1);
    }

    /** As if the last of these entries were durable. */
    public CompletableFuture<Long> lastOf(List<Entry> entries) {
        return CompletableFuture.completedFuture(entries.getLast().index());
    }
}
