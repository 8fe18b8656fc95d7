package io.walnut.node.rest;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Calls one REST port, and checks each response against the OpenAPI file. */
record RestCalls(HttpClient http, String url) {
    static final ObjectMapper JSON = new ObjectMapper();

    record Outcome(HttpResponse<String> response, JsonNode json) {
        JsonNode expect(int status) {
            assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
            return json;
        }

        JsonNode expect(int status, String code) {
            assertThat(expect(status).path("code").asText()).isEqualTo(code);
            return json;
        }

        List<String> values() {
            return expect(200).path("records").findValuesAsText("value");
        }

        String header(String name) {
            return response.headers().firstValue(name).orElse("");
        }
    }

    Outcome get(String target, String... headers) throws Exception {
        return send("GET", target, "", headers);
    }

    Outcome put(String target, String... headers) throws Exception {
        return send("PUT", target, "", headers);
    }

    Outcome post(String target, String body, String... headers) throws Exception {
        return send("POST", target, body, headers);
    }

    Outcome send(String method, String target, String body, String... headers) throws Exception {
        return send(method, target, body.getBytes(UTF_8), headers);
    }

    Outcome send(String method, String target, byte[] body, String... headers) throws Exception {
        HttpResponse<String> response =
                http.send(request(method, target, body, headers), HttpResponse.BodyHandlers.ofString());
        JsonNode json = response.headers().firstValue("content-type").orElse("").contains("json")
                ? JSON.readTree(response.body())
                : JSON.valueToTree(response.body());
        if (!List.of("OPTIONS", "HEAD").contains(method)) {
            OpenApiFile.check(response, json);
        }
        return new Outcome(response, json);
    }

    Events tail(String target, String... headers) throws Exception {
        var response = http.send(
                request("GET", "tail/" + target, new byte[0], headers), HttpResponse.BodyHandlers.ofInputStream());
        assertThat(response.statusCode()).isEqualTo(200);
        return new Events(new BufferedReader(new InputStreamReader(response.body(), UTF_8)));
    }

    private HttpRequest request(String method, String target, byte[] body, String... headers) {
        var request = HttpRequest.newBuilder(URI.create(url + "/v1/" + target))
                .timeout(Duration.ofSeconds(90))
                .method(method, HttpRequest.BodyPublishers.ofByteArray(body));
        return (headers.length == 0 ? request : request.headers(headers)).build();
    }

    record SentEvent(String id, JsonNode data) {}

    record Events(BufferedReader lines) implements AutoCloseable {
        /** Returns the next event, which must be of this type. */
        SentEvent next(String type) throws IOException {
            Map<String, String> fields = new HashMap<>();
            for (String line = lines.readLine();
                    !line.isEmpty() || !fields.containsKey("data");
                    line = lines.readLine()) {
                String[] parts = line.split(": ", 2);
                fields.put(parts[0], parts[parts.length - 1]);
            }
            assertThat(fields.getOrDefault("event", "message")).as("%s", fields).isEqualTo(type);
            JsonNode data = JSON.readTree(fields.get("data"));
            if (type.equals("message")) {
                OpenApiFile.check(type, data, OpenApiFile.schema("Record"));
            }
            return new SentEvent(fields.getOrDefault("id", ""), data);
        }

        String nextValue() throws IOException {
            return next("message").data().path("value").asText();
        }

        @Override
        public void close() throws IOException {
            lines.close();
        }
    }
}
