package io.walnut.node.kafka.wire;

import io.walnut.node.net.GatedConnection;
import io.walnut.node.security.AccessControl;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Permission;
import io.walnut.node.security.StoredPassword;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.BooleanSupplier;
import javax.security.sasl.SaslException;
import org.apache.kafka.common.message.SaslAuthenticateResponseData;
import org.apache.kafka.common.message.SaslHandshakeResponseData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.SaslHandshakeRequest;
import org.apache.kafka.common.requests.SaslHandshakeResponse;
import org.apache.kafka.common.security.oauthbearer.internals.OAuthBearerClientInitialResponse;
import org.jspecify.annotations.Nullable;

/** The identity of one connection: that of its certificate, or of the token or password that it presents through SASL. For one thread. */
final class KafkaAuthentication {
    private static final String PLAIN = "PLAIN";
    private static final List<String> WITH_TOKENS = List.of(PLAIN, "OAUTHBEARER");
    private static final List<String> WITH_PASSWORDS = List.of(PLAIN, "OAUTHBEARER", "SCRAM-SHA-256", "SCRAM-SHA-512");

    private final GatedConnection socket;
    private final AccessControl access;
    private final BooleanSupplier catchUp;
    private Caller caller;

    /** Set from a handshake until the end of its login. */
    private @Nullable String mechanism;

    private @Nullable ScramExchange scram;

    /** Whether this node may not know the newest password of the login in progress. */
    private boolean behind;

    private boolean bareToken;
    private boolean loggedIn;

    /** Must be called after the TLS handshake. Fails before a client without TLS gets as far as sending its token.
     *
     * @param catchUp waits briefly for a read barrier, and returns whether that has succeeded
     */
    KafkaAuthentication(GatedConnection socket, BooleanSupplier catchUp) {
        this.socket = socket;
        this.catchUp = catchUp;
        try {
            caller = socket.identify(null);
        } catch (AccessRefusedException e) {
            throw new CloseConnectionException(socket.refused("a Kafka request", e));
        }
        access = caller.access();
    }

    /** Returns the caller of a request, and lifts the limits for strangers. Throws if the caller has no permission at all. */
    Caller admit() throws AccessRefusedException {
        if (caller.hasLapsed()) {
            throw new CloseConnectionException(socket.refused(
                    "a Kafka request",
                    new AccessRefusedException("the access token or user of " + caller.who()
                            + " is no longer valid; connect again with the current one")));
        }
        caller.require(Permission.STATUS, "");
        socket.admit(caller);
        return caller;
    }

    void admitIfPermitted() {
        if (socket.isUnauthenticated() && caller.may(Permission.STATUS, "")) {
            socket.admit(caller);
        }
    }

    SaslHandshakeResponse handshake(SaslHandshakeRequest request) {
        List<String> offered = access.usesTls() ? WITH_PASSWORDS : WITH_TOKENS;
        boolean known = offered.contains(request.data().mechanism());
        scram = null;
        behind = false;
        mechanism = known ? request.data().mechanism() : null;
        bareToken = known && request.version() == 0;
        return new SaslHandshakeResponse(new SaslHandshakeResponseData()
                .setErrorCode((known ? Errors.NONE : Errors.UNSUPPORTED_SASL_MECHANISM).code())
                .setMechanisms(offered));
    }

    /** Returns whether the next frame is a SASL message without a request around it, as after version 0 of the handshake. */
    boolean expectsBareToken() {
        return bareToken;
    }

    /** Checks a SASL message. If the result has an error, the connection must be closed. */
    SaslAuthenticateResponseData logIn(byte[] message) {
        var response = new SaslAuthenticateResponseData();
        String chosen = mechanism;
        if (chosen == null) {
            return response.setErrorCode(Errors.ILLEGAL_SASL_STATE.code())
                    .setErrorMessage("expected SaslHandshake before SaslAuthenticate");
        }
        try {
            Caller next = identify(chosen, message, response);
            if (next == null) {
                return response;
            }
            mechanism = null;
            bareToken = false;
            next.require(Permission.STATUS, "");
            if (loggedIn && !next.who().equals(caller.who())) {
                throw new AccessRefusedException("found credentials of " + next.who() + ", expected those of "
                        + caller.who() + "; use a new connection");
            }
            caller = next;
            loggedIn = true;
            socket.admit(next);
            return response.setSessionLifetimeMs(next.tokenLifetime()
                    .map(left -> Math.max(1, left.toMillis()))
                    .orElse(0L));
        } catch (AccessRefusedException e) {
            String reason = socket.refused("SaslAuthenticate", e);
            if (e.isTemporary()
                    || behind) { // clients do not retry after a failed authentication, but they do after a disconnect
                throw new CloseConnectionException(reason);
            }
            return new SaslAuthenticateResponseData()
                    .setErrorCode(Errors.SASL_AUTHENTICATION_FAILED.code())
                    .setErrorMessage(reason);
        }
    }

    /** Returns null if the client must send another message. */
    private @Nullable Caller identify(String chosen, byte[] message, SaslAuthenticateResponseData response)
            throws AccessRefusedException {
        StoredPassword.Mechanism hash = StoredPassword.Mechanism.named(chosen).orElse(null);
        if (hash == null) {
            return chosen.equals(PLAIN) ? identifyPlain(message) : socket.identify("Bearer " + bearerToken(message));
        }
        if (scram == null) {
            scram = new ScramExchange(hash, this::currentPasswords);
        }
        response.setAuthBytes(scram.answer(message));
        StoredPassword proved = scram.proved().orElse(null);
        return proved == null ? null : access.identifyUser(proved);
    }

    /** A client may log in at any node as soon as its user has been created. */
    private List<StoredPassword> currentPasswords(String user) {
        behind = !catchUp.getAsBoolean();
        return access.passwordsOf(user);
    }

    /** RFC 4616: an optional identity, the user name and the password, separated by NUL. With a token, the name is ignored. */
    private Caller identifyPlain(byte[] message) throws AccessRefusedException {
        String[] parts = new String(message, StandardCharsets.UTF_8).split("\0", -1);
        if (parts.length != 3) {
            throw new AccessRefusedException("the PLAIN message has " + parts.length + " parts; expected 3");
        }
        try {
            return socket.identify("Bearer " + parts[2]);
        } catch (AccessRefusedException noToken) {
            if (currentPasswords(parts[1]).isEmpty()) {
                throw noToken;
            }
            return access.identifyUser(parts[1], parts[2]);
        }
    }

    private static String bearerToken(byte[] message) throws AccessRefusedException {
        try {
            return new OAuthBearerClientInitialResponse(message).tokenValue();
        } catch (SaslException
                | StackOverflowError e) { // its regular expression recurses, and its message may quote the token
            throw new AccessRefusedException("the OAUTHBEARER message is malformed; expected the form of RFC 7628");
        }
    }
}
