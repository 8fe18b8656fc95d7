package io.walnut.node.rest;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.http.HttpResponse;
import java.util.Locale;

/** Checks responses against {@code openapi.yaml}. It is stricter than the file: a field that the file does not list is an error. */
final class OpenApiFile {
    static final JsonNode ROOT = load();

    private OpenApiFile() {}

    private static JsonNode load() {
        try (InputStream file = RestApi.class.getResourceAsStream("openapi.yaml")) {
            return new YAMLMapper().readTree(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static JsonNode resolve(JsonNode node) {
        return node.has("$ref") ? ROOT.requiredAt(node.path("$ref").asText().substring(1)) : node;
    }

    static JsonNode schema(String name) {
        return ROOT.requiredAt("/components/schemas/" + name);
    }

    static void check(HttpResponse<String> response, JsonNode body) {
        String path = response.uri().getPath().replaceFirst("^(/v1/\\w+/).*", "$1{log}");
        JsonNode described = response.statusCode() >= 400
                ? ROOT.requiredAt("/components/responses/Problem")
                : ROOT.path("paths")
                        .required(path)
                        .required(response.request().method().toLowerCase(Locale.ROOT))
                        .path("responses")
                        .required("" + response.statusCode());
        if (described.has("content")) {
            String type =
                    response.headers().firstValue("content-type").orElseThrow().split(";", 2)[0];
            check(path, body, described.path("content").required(type).required("schema"));
        } else {
            assertThat(response.body()).isEmpty();
        }
    }

    static void check(String where, JsonNode value, JsonNode reference) {
        JsonNode schema = resolve(reference);
        if (value.isNull() && schema.path("nullable").asBoolean()) {
            return;
        }
        assertThat(value.isIntegralNumber() ? "integer" : value.getNodeType().name())
                .as(where)
                .isEqualToIgnoringCase(schema.path("type").asText());
        if (schema.has("enum")) {
            assertThat(schema.path("enum")).as(where).contains(value);
        }
        schema.path("required").forEach(name -> value.required(name.asText()));
        value.forEachEntry((name, field) ->
                check(where + "." + name, field, schema.path("properties").required(name)));
        if (value.isArray()) {
            value.forEach(item -> check(where + "[]", item, schema.required("items")));
        }
    }
}
