package io.walnut.node.raft.transport.wire;

import io.walnut.wal.logs.StateVersion;
import java.net.ProtocolException;
import java.util.function.IntSupplier;

/**
 * The versions of the peer protocol that a member speaks. Releases 0.2.0 and 0.3.0 speak version 1. Each later version has the same
 * messages, and says that the member supports the state version with that number. A member speaks no version below that of its state,
 * so a program that is too old gets neither entries nor votes. Even the releases that know nothing of this rule log the reason.
 *
 * @param stateVersion returns the version of the state that this member's log needs, without blocking
 */
public record PeerVersions(IntSupplier stateVersion, int newest) {
    public PeerVersions(IntSupplier stateVersion) {
        this(stateVersion, StateVersion.latest());
    }

    int oldest() {
        int state = stateVersion.getAsInt();
        return state < StateVersion.OLDER_RELEASES_REFUSED ? 1 : state;
    }

    /** Returns the newest version that both members speak. */
    int agree(String self, String other, int otherOldest, int otherNewest) throws ProtocolException {
        if (otherOldest > newest) {
            throw tooOld(self, otherOldest);
        }
        check(other, otherNewest);
        return Math.min(newest, otherNewest);
    }

    /** Called for each request, because the state may have switched since the connection was opened. */
    void check(String other, int agreed) throws ProtocolException {
        int oldest = oldest();
        if (agreed < oldest) {
            throw tooOld(other, oldest);
        }
    }

    private static ProtocolException tooOld(String node, int version) {
        return new ProtocolException("the cluster uses version " + version + " of the state, which node " + node
                + " does not support; upgrade that node to " + StateVersion.releases(version));
    }
}
