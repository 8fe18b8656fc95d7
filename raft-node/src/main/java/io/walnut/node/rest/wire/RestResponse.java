package io.walnut.node.rest.wire;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.HashMap;
import java.util.Map;

/** A response that is complete before it is sent. */
public record RestResponse(int status, Map<String, String> headers, String body) {
    public static final RestResponse NO_CONTENT = new RestResponse(204, Map.of(), "");

    public RestResponse {
        headers = Map.copyOf(headers);
    }

    public static RestResponse json(int status, ObjectNode body) {
        return of(status, "application/json", body + "\n");
    }

    /** Names the character set, because Windows PowerShell assumes ISO 8859-1 otherwise. */
    public static RestResponse of(int status, String mediaType, String body) {
        return new RestResponse(status, Map.of("content-type", mediaType + "; charset=utf-8"), body);
    }

    public RestResponse with(String header, String value) {
        Map<String, String> more = new HashMap<>(headers);
        more.put(header, value);
        return new RestResponse(status, more, body);
    }
}
