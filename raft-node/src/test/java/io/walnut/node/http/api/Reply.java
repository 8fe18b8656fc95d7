package io.walnut.node.http.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;

/** The response to a request that was sent byte for byte as it is given, which no HTTP client would do with a bad one. */
record Reply(int status, String headers, String body) {
    /** @param headers each line ends with CR LF */
    static Reply of(Socket socket, String methodAndTarget, String headers) throws IOException {
        try (socket) {
            socket.setSoTimeout(60_000);
            socket.getOutputStream().write((methodAndTarget + " HTTP/1.1\r\n" + headers + "\r\n").getBytes(UTF_8));
            String[] parts = new String(socket.getInputStream().readAllBytes(), UTF_8).split("\r\n\r\n", 2);
            return new Reply(Integer.parseInt(parts[0].substring(9, 12)), parts[0], parts[1]);
        }
    }

    JsonNode json() {
        try {
            return new ObjectMapper().readTree(body);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    JsonNode ok() {
        assertThat(status).as(body).isEqualTo(200);
        return json();
    }
}
