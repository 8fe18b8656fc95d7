package io.walnut.node.http.api;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.walnut.client.GroupState;
import io.walnut.node.http.api.Route.Call;
import io.walnut.node.lag.LagMonitor;
import io.walnut.node.lag.LagReading;
import io.walnut.node.lag.LagReport;
import io.walnut.node.service.GroupOperations;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.append.LetterLogs;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.cluster.ForwardedCalls;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.node.service.cursor.WorkerFailures;
import io.walnut.node.status.ReportJson;
import io.walnut.node.timeline.LagHistory;
import io.walnut.wal.logs.QueueInfo;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The routes about consumer groups. Only the leader knows the members of Kafka's groups, so a follower passes these requests on, and all
 * nodes give the same answer. Without a leader, the list comes from this node's data.
 */
final class GroupRoutes {
    private static final int DEFAULT_LIMIT = 100;

    /** The most members, and the most positions, that are listed for one group. */
    private static final int MOST_ROWS = 200;

    private final NodeService service;
    private final LagHistory lagHistory;
    private final ForwardedCalls forwarded;
    private final Route list = new Route("groups", Rule.SOME_LOG, List.of("contains", "limit"), this::list);
    private final Route page = new Route("group", Rule.SOME_LOG, List.of("name"), this::describe);

    /** A request as a follower passes it on. */
    record Forwarded(String route, Map<String, String> query) {}

    GroupRoutes(NodeService service, LagHistory lagHistory, ForwardedCalls forwarded) {
        this.service = service;
        this.lagHistory = lagHistory;
        this.forwarded = forwarded;
        forwarded.serve(ForwardedCalls.Protocol.CONSOLE, this::answerFollower);
    }

    Stream<Route> all() {
        return Stream.of(list, page)
                .map(route -> new Route(route.path(), route.rule(), route.parameters(), (call, answer) -> {
                    if (!askLeader(route, call, answer)) {
                        route.handler().answer(call, answer);
                    }
                }));
    }

    /** Returns false if this node leads, or the leader has given no answer. */
    private boolean askLeader(Route route, Call call, ObjectNode answer) throws ApiException, IOException {
        byte[] request = ReportJson.MAPPER.writeValueAsBytes(
                new Forwarded(route.path(), call.query().values()));
        JsonNode reply;
        try {
            CallContext context = call.context();
            reply = ReportJson.MAPPER.readTree(forwarded.forward(
                    ForwardedCalls.Protocol.CONSOLE,
                    context,
                    "GET " + Api.ROOT + route.path(),
                    context.address(),
                    request));
        } catch (ServiceException e) {
            return false;
        }
        if (reply.has("error")) {
            throw new ApiException(
                    ApiException.Code.valueOf(reply.path("error").asText()),
                    reply.path("message").asText());
        }
        answer.setAll((ObjectNode) reply);
        return true;
    }

    private byte[] answerFollower(CallContext context, byte[] request) throws IOException {
        Forwarded asked = ReportJson.MAPPER.readValue(request, Forwarded.class);
        Route route = Stream.of(list, page)
                .filter(each -> each.path().equals(asked.route))
                .findFirst()
                .orElseThrow(() -> new IOException("it does not know the route " + asked.route));
        ObjectNode answer = JsonNodeFactory.instance.objectNode();
        try {
            route.handler().answer(new Call(context.withTimeout(Api.TIMEOUT), new Query(asked.query), true), answer);
        } catch (ServiceException e) {
            put(ApiException.of(e), answer);
        } catch (ApiException e) {
            put(e, answer);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("it is stopping", e);
        }
        return ReportJson.MAPPER.writeValueAsBytes(answer);
    }

    private static void put(ApiException refusal, ObjectNode answer) {
        answer.removeAll().put("error", refusal.code.name()).put("message", refusal.getMessage());
    }

    /**
     * Lists the latest lag measurement by group and topic. The cursors are sorted worst first, so the group with the worst one comes first.
     */
    private void list(Call call, ObjectNode answer) throws ApiException, ServiceException {
        long limit = call.query().number("limit", 1, LagMonitor.MIN_REPORTED, DEFAULT_LIMIT);
        String wanted = call.query().text("contains").toLowerCase(Locale.ROOT);
        ArrayNode rows = answer.putArray("groups");
        LogRoutes.markIfStale(service.reads(), answer);
        LagReport report = service.lag().report(call.context()).orElse(null);
        if (report == null) {
            return;
        }
        record Key(String group, String topic) {}
        Map<Key, List<LagReading>> folded = new LinkedHashMap<>();
        Map<String, String> kafkaNames =
                report.worst().stream().anyMatch(reading -> reading.cursor().startsWith(ConsumerGroup.KAFKA_PREFIX))
                        ? service.groups().kafkaNames(call.context())
                        : Map.of();
        for (LagReading reading : report.worst()) {
            Key key = new Key(
                    kafkaNames.getOrDefault(reading.cursor(), reading.cursor()),
                    service.catalog().names().topicOrLog(reading.log()));
            boolean matches = Stream.of(key.group, key.topic)
                    .anyMatch(name -> name.toLowerCase(Locale.ROOT).contains(wanted));
            if (matches
                    && service.catalog()
                            .find(reading.log())
                            .filter(GroupOperations::isRoster)
                            .isEmpty()) {
                folded.computeIfAbsent(key, _ -> new ArrayList<>()).add(reading);
            }
        }
        List<Key> shown = folded.keySet().stream().limit(limit).toList();
        Map<String, Boolean> active = service.groups()
                .activity(call.context(), shown.stream().map(Key::group).collect(Collectors.toSet()));
        answer.put("measured_ms", report.measuredMs()).put("complete", report.complete() && folded.size() <= limit);
        for (Key key : shown) {
            List<LagReading> readings = folded.getOrDefault(key, List.of());
            ObjectNode row = rows.addObject()
                    .put("name", key.group)
                    .put("topic", key.topic)
                    .put("logs", readings.size())
                    .put("active", active.get(key.group))
                    .put("lag", readings.stream().mapToLong(LagReading::records).sum())
                    .put(
                            "lag_ms",
                            readings.stream().mapToLong(LagReading::lagMs).max().orElse(0))
                    .put(
                            "stalled_ms",
                            readings.stream()
                                    .mapToLong(LagReading::stalledMs)
                                    .max()
                                    .orElse(0));
            List<QueueInfo> queues = readings.stream()
                    .map(LagReading::queue)
                    .filter(Objects::nonNull)
                    .toList();
            List<WorkerFailures.Failure> failures = readings.stream()
                    .flatMap(at -> service.failures().of(call.context(), at.log(), at.cursor()).stream())
                    .limit(1)
                    .toList();
            boolean failing = putTroubles(call, key.group, queues, failures, row);
            GroupState state = GroupState.of(
                    queues.stream().anyMatch(queue -> queue.settings().paused()),
                    queues.isEmpty() && !active.getOrDefault(key.group, true),
                    failing,
                    readings.stream().mapToLong(LagReading::records).sum());
            row.put("state", state.text());
        }
    }

    private void describe(Call call, ObjectNode answer) throws ApiException, ServiceException {
        String name = call.query().text("name");
        if (name.isEmpty()) {
            throw ApiException.invalid("the parameter 'name' is missing; expected the name of a group");
        }
        CallContext context = call.context();
        ConsumerGroup group;
        try {
            group = service.groups().describe(context, name);
        } catch (ServiceException e) {
            throw switch (e.code()) {
                case LOG_NOT_FOUND -> new ApiException(ApiException.Code.NOT_FOUND, String.valueOf(e.getMessage()));
                case NOT_LEADER ->
                    new ApiException(
                            ApiException.Code.UNAVAILABLE,
                            "only the leader knows the members of a group, and this node has no answer from one");
                default -> ApiException.of(e);
            };
        }
        answer.put("name", group.name())
                .put("kind", group.kind().name().toLowerCase(Locale.ROOT))
                .put(
                        "lag",
                        group.positions().stream()
                                .mapToLong(ConsumerGroup.Position::lag)
                                .sum())
                .put("member_count", group.members().size())
                .put("alive_members", group.aliveMembers())
                .put("position_count", group.positions().size());
        group.positions().stream()
                .map(ConsumerGroup.Position::topic)
                .distinct()
                .limit(MOST_ROWS)
                .forEach(answer.putArray("topics")::add);
        answer.set(
                "members",
                ReportJson.MAPPER.valueToTree(
                        group.members().stream().limit(MOST_ROWS).toList()));
        ArrayNode positions = answer.putArray("positions");
        group.positions().stream()
                .sorted(Comparator.comparingLong(ConsumerGroup.Position::lagMs).reversed())
                .limit(MOST_ROWS)
                .forEach(position -> positions
                        .addObject()
                        .put("log", position.log())
                        .put("offset", position.offset())
                        .put("end_offset", position.endOffset())
                        .put("lag", position.lag())
                        .put("lag_ms", position.lagMs())
                        .put("member", position.member()));
        answer.set(
                "lag_history",
                ReportJson.MAPPER.valueToTree(lagHistory.of(
                        service.groups().cursorName(name), topic -> context.may(ServiceOperation.DESCRIBE, topic))));
        boolean failing =
                putTroubles(call, name, group.queues(), service.failures().of(context, group), answer);
        answer.put("state", group.state(failing).text());
    }

    /** Returns whether the group has a failure, or letters to replay. */
    private boolean putTroubles(
            Call call, String group, List<QueueInfo> queues, List<WorkerFailures.Failure> failures, ObjectNode json) {
        ArrayNode rows = json.putArray("failures");
        failures.forEach(failure -> rows.addObject()
                .put("log", failure.log())
                .put("offset", failure.offset())
                .put("records", failure.records())
                .put("error", failure.error())
                .put("first_ms", failure.firstMs())
                .put("last_ms", failure.lastMs()));
        LetterLogs.Letters letters = service.letterLogs().of(call.context(), group, queues);
        letters.logs().forEach(json.put("letters_to_replay", letters.toReplay()).putArray("dead_letter_logs")::add);
        if (!queues.isEmpty()) {
            json.putObject("queue")
                    .put("locked", sum(queues, QueueInfo::locked))
                    .put("retrying", sum(queues, QueueInfo::retrying))
                    .put(
                            "paused",
                            queues.stream().anyMatch(queue -> queue.settings().paused()))
                    .put("dead_pending", sum(queues, QueueInfo::dead))
                    .put("redeliveries", sum(queues, queue -> queue.totals().redeliveries()))
                    .put("dead_letters", sum(queues, queue -> queue.totals().deadLetters()));
        }
        return letters.toReplay() > 0 || !failures.isEmpty();
    }

    private static long sum(List<QueueInfo> queues, ToLongFunction<QueueInfo> field) {
        return queues.stream().mapToLong(field).sum();
    }
}
