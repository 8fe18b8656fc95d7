package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestResponse;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.RequestMemory;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.cluster.ForwardedCalls;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;

/**
 * Runs a change at the leader, whichever node has received it. It repeats a change only if the last attempt certainly had no effect.
 * Thread-safe.
 *
 * <pre>
 *  request:   name of the route | log | arguments | body
 *  response:  status | headers | body
 * </pre>
 *
 * Numbers and strings are in the format of {@link DataOutputStream}. A map is its size, followed by its keys and values.
 */
record ChangeForwarder(String nodeId, ForwardedCalls forwarded, LogEndpoints endpoints, NodeMetrics metrics) {
    RestResponse run(CallContext call, String address, RestRequest request, byte[] body, LeaderWait wait)
            throws IOException, ServiceException {
        RestResponse response;
        do {
            call.requireValidToken();
            response = forwarded.isLeader(nodeId)
                    ? endpoints.answer(call, request, body)
                    : forward(call, address, request, body);
        } while (response.status() == ProblemException.UNAVAILABLE && wait.pause());
        return response;
    }

    private RestResponse forward(CallContext call, String address, RestRequest request, byte[] body)
            throws IOException {
        metrics.restForwarded.inc();
        try {
            byte[] answer = forwarded.forward(
                    ForwardedCalls.Protocol.REST, call, request.route().toString(), address, encode(request, body));
            var in = new DataInputStream(new ByteArrayInputStream(answer));
            return new RestResponse(in.readInt(), readMap(in), new String(in.readAllBytes(), UTF_8));
        } catch (ServiceException e) {
            return ProblemException.of(e).response();
        }
    }

    private static byte[] encode(RestRequest request, byte[] body) throws IOException {
        var bytes = new ByteArrayOutputStream();
        var out = new DataOutputStream(bytes);
        out.writeUTF(request.route().name());
        out.writeUTF(request.log());
        writeMap(out, request.arguments());
        out.write(body);
        return bytes.toByteArray();
    }

    /** Never forwards again. If this node no longer leads, the follower gets that error and tries the next leader. */
    byte[] answerFollower(CallContext call, byte[] message) throws IOException {
        var in = new DataInputStream(new ByteArrayInputStream(message));
        RestRoute route = RestRoute.valueOf(in.readUTF());
        RestRequest request = new RestRequest(route, in.readUTF(), readMap(in));
        // A newer follower may pass on a condition that this node would ignore.
        boolean understood = request.arguments().keySet().stream().allMatch(route::knows);
        RestResponse response;
        try (RequestMemory.Share memory = endpoints.service().memory().newShare()) {
            response = understood
                    ? endpoints.answer(call.withMemory(memory), request, in.readAllBytes())
                    : invalid("the leader does not support all arguments of this request; upgrade all nodes")
                            .response();
        }
        var bytes = new ByteArrayOutputStream();
        var out = new DataOutputStream(bytes);
        out.writeInt(response.status());
        writeMap(out, response.headers());
        out.write(response.body().getBytes(UTF_8));
        return bytes.toByteArray();
    }

    private static void writeMap(DataOutputStream out, Map<String, String> map) throws IOException {
        out.writeInt(map.size());
        for (var entry : map.entrySet()) {
            out.writeUTF(entry.getKey());
            out.writeUTF(entry.getValue());
        }
    }

    private static Map<String, String> readMap(DataInputStream in) throws IOException {
        Map<String, String> map = new HashMap<>();
        for (int left = in.readInt(); left > 0; left--) {
            map.put(in.readUTF(), in.readUTF());
        }
        return map;
    }
}
