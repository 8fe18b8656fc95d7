package io.walnut.node.kafka.wire;

import io.walnut.node.net.GatedConnection;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Permission;
import java.nio.charset.StandardCharsets;
import java.util.List;
import javax.security.sasl.SaslException;
import org.apache.kafka.common.message.SaslAuthenticateResponseData;
import org.apache.kafka.common.message.SaslHandshakeResponseData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.SaslHandshakeRequest;
import org.apache.kafka.common.requests.SaslHandshakeResponse;
import org.apache.kafka.common.security.oauthbearer.internals.OAuthBearerClientInitialResponse;
import org.jspecify.annotations.Nullable;

/** The identity of one connection: that of its certificate, or of the access token that it presents through SASL. For one thread. */
final class KafkaAuthentication {
    private static final String PLAIN = "PLAIN";
    private static final List<String> MECHANISMS = List.of(PLAIN, "OAUTHBEARER");

    private final GatedConnection socket;
    private Caller caller;

    /** Set between a handshake and its token. */
    private @Nullable String mechanism;

    private boolean bareToken;
    private boolean loggedIn;

    /** Must be called after the TLS handshake. Fails before a client without TLS gets as far as sending its token. */
    KafkaAuthentication(GatedConnection socket) {
        this.socket = socket;
        try {
            caller = socket.identify(null);
        } catch (AccessRefusedException e) {
            throw new CloseConnectionException(socket.refused("a Kafka request", e));
        }
    }

    /** Returns the caller of a request, and lifts the limits for strangers. Throws if the caller has no permission at all. */
    Caller admit() throws AccessRefusedException {
        if (caller.hasLapsed()) {
            throw new CloseConnectionException(
                    "its access token is no longer valid; connect again with the current one");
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
        boolean known = MECHANISMS.contains(request.data().mechanism());
        mechanism = known ? request.data().mechanism() : null;
        bareToken = known && request.version() == 0;
        return new SaslHandshakeResponse(new SaslHandshakeResponseData()
                .setErrorCode((known ? Errors.NONE : Errors.UNSUPPORTED_SASL_MECHANISM).code())
                .setMechanisms(MECHANISMS));
    }

    /** Returns whether the next frame is a SASL message without a request around it, as after version 0 of the handshake. */
    boolean expectsBareToken() {
        return bareToken;
    }

    /** Checks a SASL message. If the result has an error, the connection must be closed. */
    SaslAuthenticateResponseData logIn(byte[] message) {
        var response = new SaslAuthenticateResponseData();
        String chosen = mechanism;
        mechanism = null;
        bareToken = false;
        if (chosen == null) {
            return response.setErrorCode(Errors.ILLEGAL_SASL_STATE.code())
                    .setErrorMessage("expected SaslHandshake before SaslAuthenticate");
        }
        try {
            Caller next =
                    socket.identify("Bearer " + (chosen.equals(PLAIN) ? password(message) : bearerToken(message)));
            next.require(Permission.STATUS, "");
            if (loggedIn && !next.who().equals(caller.who())) {
                throw new AccessRefusedException("found a token of " + next.who() + ", expected one of " + caller.who()
                        + "; use a new connection");
            }
            caller = next;
            loggedIn = true;
            socket.admit(next);
            return response.setSessionLifetimeMs(next.tokenLifetime()
                    .map(left -> Math.max(1, left.toMillis()))
                    .orElse(0L));
        } catch (AccessRefusedException e) {
            String reason = socket.refused("SaslAuthenticate", e);
            if (e.isTemporary()) { // clients do not retry after a failed authentication, but they do after a disconnect
                throw new CloseConnectionException(reason);
            }
            return response.setErrorCode(Errors.SASL_AUTHENTICATION_FAILED.code())
                    .setErrorMessage(reason);
        }
    }

    /** RFC 4616: an optional identity, the user name and the password, separated by NUL. */
    private static String password(byte[] message) throws AccessRefusedException {
        String[] parts = new String(message, StandardCharsets.UTF_8).split("\0", -1);
        if (parts.length != 3) {
            throw new AccessRefusedException("the PLAIN message has " + parts.length + " parts; expected 3");
        }
        return parts[2];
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
