package io.walnut.chaos.differential;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.NameCallback;
import javax.security.auth.callback.PasswordCallback;
import org.apache.kafka.common.errors.UnsupportedVersionException;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslAuthenticateResponseData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.message.SaslHandshakeResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;
import org.apache.kafka.common.security.scram.internals.ScramMechanism;
import org.apache.kafka.common.security.scram.internals.ScramSaslClient;
import org.apache.kafka.common.utils.Utils;

/** A connection of one user, which sends requests as they are, without the checks and retries of a client. */
final class LoggedInConnection implements AutoCloseable {

    private final Socket socket;
    private int correlationId;

    LoggedInConnection(Socket socket) throws IOException {
        this.socket = socket;
        socket.setSoTimeout(60_000);
        socket.setTcpNoDelay(true);
    }

    /**
     * Returns the error of the login.
     *
     * @param version of SaslAuthenticate; -1 for version 0 of the handshake, after which the messages have no requests around them
     */
    Errors logIn(String user, String password, ScramMechanism mechanism, int version) throws Exception {
        var handshake = (SaslHandshakeResponseData)
                call(new SaslHandshakeRequestData().setMechanism(mechanism.mechanismName()), (short)
                                (version < 0 ? 0 : 1))
                        .data();
        var client = new ScramSaslClient(mechanism, callbacks -> {
            for (Callback callback : callbacks) {
                if (callback instanceof NameCallback name) {
                    name.setName(user);
                } else if (callback instanceof PasswordCallback secret) {
                    secret.setPassword(password.toCharArray());
                }
            }
        });
        Errors error = Errors.forCode(handshake.errorCode());
        for (byte[] message = client.evaluateChallenge(new byte[0]); error == Errors.NONE && !client.isComplete(); ) {
            var answer = version < 0
                    ? new SaslAuthenticateResponseData().setAuthBytes(exchange(message))
                    : (SaslAuthenticateResponseData)
                            call(new SaslAuthenticateRequestData().setAuthBytes(message), (short) version)
                                    .data();
            error = Errors.forCode(answer.errorCode());
            message = error == Errors.NONE ? client.evaluateChallenge(answer.authBytes()) : null;
        }
        return error;
    }

    /** @throws UnsupportedVersionException if the version cannot express the request */
    AbstractResponse call(ApiMessage request, short version) throws IOException {
        var header = new RequestHeader(ApiKeys.forId(request.apiKey()), version, "comparison", correlationId++);
        byte[] frame = Utils.toArray(RequestUtils.serialize(header.data(), header.headerVersion(), request, version));
        return AbstractResponse.parseResponse(ByteBuffer.wrap(exchange(frame)), header);
    }

    private byte[] exchange(byte[] frame) throws IOException {
        socket.getOutputStream()
                .write(ByteBuffer.allocate(Integer.BYTES + frame.length)
                        .putInt(frame.length)
                        .put(frame)
                        .array());
        var in = new DataInputStream(socket.getInputStream());
        return in.readNBytes(in.readInt());
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
