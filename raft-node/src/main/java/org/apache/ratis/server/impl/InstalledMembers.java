package org.apache.ratis.server.impl;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServer;

/**
 * Sets the members that a follower knows after it has installed a snapshot. Ratis would take them from the request, even from one
 * that it has refused, and would forget the configurations that follow in the log.
 */
public final class InstalledMembers {
    private InstalledMembers() {}

    /** Continues from {@code configuration}, the entry that is in force at the snapshot's index. */
    public static void set(RaftServer.Division division, LogEntryProto configuration, long snapshotIndex)
            throws IOException {
        ServerState state = ((RaftServerImpl) division).getState();
        synchronized (division) {
            List<LogEntryProto> configurations = new ArrayList<>(List.of(configuration));
            for (long index = snapshotIndex + 1; index < state.getLog().getNextIndex(); index++) {
                LogEntryProto entry = state.getLog().get(index);
                if (entry != null && entry.hasConfigurationEntry()) {
                    configurations.add(entry);
                }
            }
            state.updateConfiguration(configurations);
        }
    }
}
