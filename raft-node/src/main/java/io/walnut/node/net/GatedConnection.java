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

/** One connection, and what its other end has proved. With TLS, it is refused until a handshake says otherwise. Thread-safe. */
public final class GatedConnection {
    final ReadThrottle valve;
    private final ConnectionGate door;
    private final Channel channel;
    private final String address;

    private volatile @Nullable AccessRefusedException refusal;
    private volatile AccessControl.@Nullable Proof proof;
    /** Null while it is a stranger. */
    private volatile @Nullable String owner;

    private volatile @Nullable String member;
    /** The last caller that was admitted. */
    private volatile @Nullable Caller caller;
    /** When to close the connection because that caller has lost its token or its rights. Owned by the guard's thread. */
    private @Nullable Instant closeAt;

    GatedConnection(ConnectionGate door, Channel channel, String address) {
        this.door = door;
        this.channel = channel;
        this.address = address;
        this.valve = new ReadThrottle(channel, this);
        this.refusal = door.guard.usesTls()
                ? new AccessRefusedException(
                        "found plaintext, expected TLS 1.3; connect with TLS and the cluster's CA certificate (--tls-dir or --tls-ca)")
                : null;
    }

    /** Returns the IP address of the other end. */
    public String address() {
        return address;
    }

    /** Called when the handshake has proved that the other end has the key of the first certificate, if there is any. */
    void showed(List<X509Certificate> chain) {
        try {
            proof = chain.isEmpty() ? null : door.guard.verify(chain);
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
        AccessControl.Proof shown = proof;
        return shown == null ? Principal.ANYONE : shown.who();
    }

    /** Returns who makes a call on this connection, given the call's authorization header. */
    public Caller identify(@Nullable String authorization) throws AccessRefusedException {
        return door.guard.identify(certified(), authorization);
    }

    /** Lifts the limits for strangers, for as long as this caller or a later one has some right. */
    public void admit(Caller latest) {
        caller = latest;
        admit(latest.who());
    }

    void admit(Principal who) {
        if (owner == null) {
            String name = who.equals(Principal.ANYONE) ? address : who.toString();
            owner = name;
            door.admit(this, name);
            valve.pause(0);
        }
    }

    /** Admits the other end if it is the member with this id. */
    public void admitMember(String id) throws ProtocolException {
        try {
            door.guard.requireMember(certified(), id);
            member = id;
            admit(certified());
        } catch (AccessRefusedException e) {
            throw new ProtocolException(refused(e));
        }
    }

    /** Records that a call was refused, slows the connection down if that happens often, and returns the message for the caller. */
    public String refused(String call, AccessRefusedException reason) {
        valve.pause(door.missed(Objects.requireNonNullElse(owner, address)));
        return door.guard.refused(address, call, reason);
    }

    /** Reads on, because what the stranger has sent so far was discarded. Counts like a refusal. Call it in the channel's thread. */
    public void discarded() {
        valve.refill(door.missed(address));
    }

    String refused(AccessRefusedException reason) {
        return door.guard.refused(address, door.what, reason);
    }

    /** Closes the connection if its credentials no longer count. The other end connects again, perhaps with new ones. */
    void checkAgain() {
        AccessControl.Proof shown = proof;
        String id = member;
        if (shown != null) {
            try {
                shown.check();
                if (id != null) {
                    door.guard.requireMember(shown.who(), id);
                }
            } catch (AccessRefusedException e) {
                dismiss(shown.who(), String.valueOf(e.getMessage()));
                return;
            }
        }
        Caller latest = caller;
        if (latest == null || (!latest.hasLapsed() && latest.may(Permission.STATUS, ""))) {
            closeAt = null;
        } else if (closeAt == null) { // its calls are refused already, and the next one may bring a new token
            closeAt = door.guard.now().plus(ConnectionGate.STRANGER_TIME);
        } else if (door.guard.now().isAfter(closeAt)) {
            dismiss(latest.who(), "its access token is no longer valid, or it has lost all rights");
        }
    }

    private void dismiss(Principal who, String reason) {
        door.guard.dismissed(who, address, door.what, reason);
        close();
    }

    /** Closes the connection, and records why. */
    public void expel(String reason) {
        String message = refused(new AccessRefusedException(reason));
        if (!isStranger()) {
            door.warnings.warn(message + "; the connection was that of " + owner);
        }
        close();
    }

    public boolean isStranger() {
        return owner == null;
    }

    void closeIfStranger() {
        if (isStranger()) {
            close();
        }
    }

    /** Goes past the handlers, which would wait for open calls. */
    void close() {
        valve.inThread(() -> {
            ChannelHandlerContext first = channel.pipeline().context(valve);
            if (first != null) {
                var _ = first.close();
            }
        });
    }
}
