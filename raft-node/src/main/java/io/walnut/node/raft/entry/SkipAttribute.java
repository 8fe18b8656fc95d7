package io.walnut.node.raft.entry;

import java.util.regex.Pattern;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;

/** The attribute with which a configuration entry lists the entries that the Raft group skips. See ADR 54. */
public final class SkipAttribute {
    public static final String NAME = "skipped";

    private static final Pattern NOT_EMPTY = Pattern.compile("(^|;)" + NAME + "=\\d");

    private SkipAttribute() {}

    /** Returns whether an entry lists any. Releases before 0.6.0 would apply them, and must not get this entry. */
    public static boolean isIn(LogEntryProto entry) {
        return entry.getConfigurationEntry().getPeersList().stream()
                .anyMatch(peer -> NOT_EMPTY.matcher(peer.getAdminAddress()).find());
    }
}
