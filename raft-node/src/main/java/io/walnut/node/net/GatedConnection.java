package io.walnut.node.net;

import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.walnut.node.security.AccessControl;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Permission;
import io.walnut.node.security.Principal;
import java.net.ProtocolException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** One connection and the identity of its other end. With TLS, all calls are refused until a handshake has succeeded. Thread-safe. */
public final class GatedConnection {
    final ReadThrottle throttle;
    private final ConnectionGate gate;
    private final Channel channel;
    private final String address;

    private volatile @Nullable AccessRefusedException refusal;
    private volatile AccessControl.@Nullable Proof proof;
    /** The principal or address that the connection counts against. Null while the connection is unauthenticated. */
    private volatile @Nullable String owner;

    private volatile @Nullable String member;
    /** The last caller that was admitted. */
    private volatile @Nullable Caller caller;
    /** When to close the connection because that caller has lost its token or its permissions. Owned by the thread of {@link AccessControl}. */
    private @Nullable Instant closeAt;

    GatedConnection(ConnectionGate gate, Channel channel, String address) {
        this.gate = gate;
        this.channel = channel;
        this.address = address;
        this.throttle = new ReadThrottle(channel, this);
        this.refusal = gate.access.usesTls()
                ? new AccessRefusedException(
                        "found plaintext, expected TLS 1.3; connect with TLS and the cluster's CA certificate (--tls-dir or --tls-ca)")
                : null;
    }

    /** Returns the IP address of the other end. */
    public String address() {
        return address;
    }

    /** Verifies the certificates of the other end, if it sent any. The handshake has proved that it holds the key of the first one. */
    void handshakeCompleted(List<X509Certificate> chain) {
        try {
            proof = chain.isEmpty() ? null : gate.access.verify(chain);
            refusal = null;
        } catch (AccessRefusedException e) {
            refusal = e;
        }
    }

    private Principal certified() throws AccessRefusedException {
        AccessRefusedException refused = refusal;
        if (refused != null) {
            throw refused;
        }
        AccessControl.Proof presented = proof;
        return presented == null ? Principal.ANYONE : presented.who();
    }

    /** Returns the identity behind a call on this connection, given the call's authorization header. */
    public Caller identify(@Nullable String authorization) throws AccessRefusedException {
        return gate.access.identify(certified(), authorization);
    }

    /** Lifts the limits for unauthenticated connections. The connection stays open while its latest caller has some permission. */
    public void admit(Caller latest) {
        caller = latest;
        admit(latest.who());
    }

    void admit(Principal who) {
        if (owner == null) {
            String name = who.equals(Principal.ANYONE) ? address : who.toString();
            owner = name;
            gate.admit(this, name);
            throttle.pause(0);
        }
    }

    /** Admits the other end if it is the member with this id. */
    public void admitMember(String id) throws ProtocolException {
        try {
            gate.access.requireMember(certified(), id);
            member = id;
            admit(certified());
        } catch (AccessRefusedException e) {
            throw new ProtocolException(refused(e));
        }
    }

    /** Records that a call was refused, slows the connection down if that happens often, and returns the message for the caller. */
    public String refused(String call, AccessRefusedException reason) {
        throttle.pause(gate.countRefusal(Objects.requireNonNullElse(owner, address)));
        return gate.access.refused(address, call, reason);
    }

    /** Stops or resumes reading, for a protocol without flow control of its own. Call it in the channel's thread. */
    public void suspendReading(boolean suspend) {
        throttle.suspend(suspend);
    }

    /** Resumes reading an unauthenticated connection whose input was discarded. Counts as a refusal. Call it in the channel's thread. */
    public void discarded() {
        throttle.refill(gate.countRefusal(address));
    }

    String refused(AccessRefusedException reason) {
        return gate.access.refused(address, gate.what, reason);
    }

    /** Closes the connection if its credentials are no longer valid. The other end can then reconnect with new ones. */
    void recheckCredentials() {
        AccessControl.Proof presented = proof;
        String id = member;
        if (presented != null) {
            try {
                presented.check();
                if (id != null) {
                    gate.access.requireMember(presented.who(), id);
                }
            } catch (AccessRefusedException e) {
                closeRevoked(presented.who(), String.valueOf(e.getMessage()));
                return;
            }
        }
        Caller latest = caller;
        if (latest == null || (!latest.hasLapsed() && latest.may(Permission.STATUS, ""))) {
            closeAt = null;
        } else if (closeAt == null) { // its calls are refused already, and the next one may bring a new token
            closeAt = gate.access.now().plus(ConnectionGate.AUTHENTICATION_TIME);
        } else if (gate.access.now().isAfter(closeAt)) {
            closeRevoked(
                    latest.who(),
                    "its access token is no longer valid, its user is deleted or revoked, or it has lost all permissions");
        }
    }

    private void closeRevoked(Principal who, String reason) {
        gate.access.dismissed(who, address, gate.what, reason);
        close();
    }

    /** Closes the connection, and records why. */
    public void evict(String reason) {
        String message = refused(new AccessRefusedException(reason));
        if (!isUnauthenticated()) {
            gate.warnings.warn(message + "; the connection was that of " + owner);
        }
        close();
    }

    public boolean isUnauthenticated() {
        return owner == null;
    }

    void closeIfUnauthenticated() {
        if (isUnauthenticated()) {
            close();
        }
    }

    /** Closes the socket directly. The protocol's handlers would wait for open calls. */
    void close() {
        throttle.inThread(() -> {
            ChannelHandlerContext first = channel.pipeline().context(throttle);
            if (first != null) {
                var _ = first.close();
            }
        });
    }
}
