package io.walnut.client;

import io.walnut.protocol.v1.WebHookRules;
import java.util.List;

/**
 * How a log or a topic turns a web hook into a record. A source has the form {@code header:NAME} or {@code json:/POINTER}. The values of
 * those sources that a request has are joined with spaces.
 *
 * @param headers the request headers that the record keeps. A name may end with {@code *}
 * @param key the sources of the record's key
 * @param idempotencyKey the sources of the id by which a repeated delivery is recognised
 */
public record WebHookSettings(List<String> headers, List<String> key, List<String> idempotencyKey) {
    /** No headers and no keys. */
    public static final WebHookSettings NONE = new WebHookSettings(List.of(), List.of(), List.of());

    /** Copies the lists. */
    public WebHookSettings {
        headers = List.copyOf(headers);
        key = List.copyOf(key);
        idempotencyKey = List.copyOf(idempotencyKey);
    }

    static WebHookSettings of(WebHookRules rules) {
        return new WebHookSettings(items(rules.getHeaders()), items(rules.getKey()), items(rules.getIdempotencyKey()));
    }

    private static List<String> items(String list) {
        return list.isEmpty() ? List.of() : List.of(list.split(",", -1));
    }

    WebHookRules protocol() {
        return WebHookRules.newBuilder()
                .setHeaders(String.join(",", headers))
                .setKey(String.join(",", key))
                .setIdempotencyKey(String.join(",", idempotencyKey))
                .build();
    }
}
