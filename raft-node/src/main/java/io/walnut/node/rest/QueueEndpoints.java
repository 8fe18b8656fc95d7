package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.common.hash.Hashing;
import io.walnut.json.RecordWriter;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestExchange;
import io.walnut.node.rest.wire.RestResponse;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.queue.Delivery;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.node.web.StoredRecords;
import io.walnut.text.LogEdge;
import io.walnut.text.Printable;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.record.BatchWriter;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.ToLongFunction;

/** Answers the requests about queues and their jobs. Thread-safe. */
record QueueEndpoints(NodeService service) {
    private static final RestResponse NO_JOBS = RestResponse.of(200, "application/json", "{\"jobs\":[]}\n");
    private static final List<String> OUTCOMES = List.of("ack", "release", "extend", "reject", "return");

    RestResponse configure(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        var changes = new QueueOperations.Changes(
                request.number("lock_ms"),
                request.number("max_attempts"),
                request.number("backoff_ms"),
                request.number("delay_ms"),
                Optional.of(request.text("dead_letter_log")).filter(_ -> request.has("dead_letter_log")),
                request.flag("paused"),
                request.flag("keep_unfinished"));
        if (changes.deadLetterLog().filter(String::isEmpty).isPresent()) { // e.g. from an unset shell variable
            throw invalid("dead_letter_log is empty; expected the name of a log, or leave the parameter out");
        }
        LogEdge edge = LogEdge.parse(request.has("start") ? request.text("start") : "first")
                .orElseThrow(() -> RestRequest.unknown("start", request.text("start"), List.of("first", "end")));
        OffsetSpec start = edge == LogEdge.START ? OffsetSpec.START : OffsetSpec.END;
        String queue = request.required("queue");
        return status(queue, service.queues().configure(audited(call, request), request.log(), queue, changes, start));
    }

    RestResponse describe(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        String queue = request.required("queue");
        return status(queue, service.queues().describe(call, request.log(), queue));
    }

    RestResponse delete(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        service.queues().delete(audited(call, request), request.log(), request.required("queue"));
        return RestResponse.NO_CONTENT;
    }

    private static CallContext audited(CallContext call, RestRequest request) {
        return call.withRequest(() -> Printable.of(new TreeMap<>(request.arguments()).toString()));
    }

    private static RestResponse status(String queue, List<QueueOperations.Status> logs) {
        QueueSettings settings = logs.getFirst().queue().settings();
        ObjectNode json = JsonNodeFactory.instance
                .objectNode()
                .put("queue", queue)
                .put("lock_ms", settings.lockMs())
                .put("max_attempts", settings.maxAttempts())
                .put("backoff_ms", settings.backoffMs())
                .put("delay_ms", settings.delayMs())
                .put("dead_letter_log", settings.deadLetterLog())
                .put("paused", settings.paused())
                .put("keep_unfinished", settings.keepsUnfinished())
                .put("depth", sum(logs, QueueInfo::depth))
                .put(
                        "oldest_ms",
                        logs.stream()
                                .mapToLong(QueueOperations.Status::oldestMs)
                                .max()
                                .orElse(0))
                .put("locked", sum(logs, QueueInfo::locked))
                .put("retrying", sum(logs, QueueInfo::retrying))
                .put("scheduled", sum(logs, QueueInfo::scheduled))
                .put("dead_pending", sum(logs, QueueInfo::dead))
                .put("redeliveries", sum(logs, info -> info.totals().redeliveries()))
                .put("dead_letters", sum(logs, info -> info.totals().deadLetters()))
                .put("trimmed", sum(logs, info -> info.totals().trimmed()));
        return RestResponse.json(200, json);
    }

    private static long sum(List<QueueOperations.Status> logs, ToLongFunction<QueueInfo> field) {
        return logs.stream().map(QueueOperations.Status::queue).mapToLong(field).sum();
    }

    /**
     * Waits for jobs on the node that has the client's connection, and forwards only the takes to the leader. The leader has few slots for
     * forwarded requests, so a request must not occupy one for long.
     */
    void poll(CallContext call, RestRequest request, RestExchange exchange, ChangeForwarder changes)
            throws IOException, ServiceException, ProblemException {
        long waitMs = request.has("wait_ms")
                ? RestRequest.parseNumber("wait_ms", request.text("wait_ms"), 0, JobOperations.MAX_WAIT.toMillis())
                : 0;
        if (waitMs > 0) {
            exchange.beginWaiting();
        }
        RestResponse response;
        try {
            response = service.jobs()
                    .poll(
                            call,
                            request.log(),
                            request.required("queue"),
                            request.limit(1, JobOperations.MAX_JOBS),
                            Duration.ofMillis(waitMs),
                            () -> !exchange.isOpen() || exchange.isStopping(),
                            () -> {
                                try {
                                    return Optional.of(changes.run(
                                                    call,
                                                    exchange.address(),
                                                    request,
                                                    new byte[0],
                                                    new LeaderWait(exchange)))
                                            .filter(answer -> !answer.equals(NO_JOBS));
                                } catch (IOException e) {
                                    throw new UncheckedIOException(e);
                                }
                            })
                    .orElse(NO_JOBS);
        } catch (UncheckedIOException e) {
            throw e.getCause();
        } catch (ServiceException e) {
            if (e.code() != ServiceException.Code.UNAVAILABLE || waitMs == 0) {
                throw e;
            }
            response = NO_JOBS; // this node is stopping, and every client can handle this answer
        }
        exchange.respond(response);
    }

    RestResponse take(CallContext call, RestRequest request) throws IOException, ServiceException, ProblemException {
        long requestId = request.has("idempotency-key")
                ? Hashing.sha256()
                        .hashString(LogEndpoints.idempotencyKey(request.text("idempotency-key")), UTF_8)
                        .asLong()
                : 0;
        var demand = new JobOperations.Demand(
                request.limit(1, JobOperations.MAX_JOBS),
                JobOperations.MAX_BYTES,
                request.number("lock_ms").orElse(Settlement.DEFAULT_DURATION),
                requestId);
        Delivery delivery = service.jobs()
                .take(call, request.log(), request.required("queue"), demand)
                .orElse(null);
        if (delivery == null) {
            return NO_JOBS;
        }
        var body = new ByteArrayOutputStream();
        try (JsonGenerator json = RecordWriter.generator(body)) {
            json.writeStartObject();
            json.writeArrayFieldStart("jobs");
            for (Delivery.Job job : delivery.jobs()) {
                write(json, delivery, job);
            }
            json.writeEndArray();
            json.writeEndObject();
        }
        return RestResponse.of(200, "application/json", body.toString(UTF_8) + "\n");
    }

    private static void write(JsonGenerator json, Delivery delivery, Delivery.Job job)
            throws IOException, ServiceException {
        json.writeStartObject();
        json.writeStringField("receipt", job.receipt().toString());
        json.writeNumberField("attempt", job.attempt());
        json.writeNumberField("lock_ms", delivery.lockMs());
        if (!job.lastError().isEmpty()) {
            json.writeStringField("last_error", job.lastError());
        }
        RecordWriter.writeFields(
                json, delivery.log().name(), StoredRecords.first(job.record()), RecordWriter::writeWhole);
        json.writeEndObject();
    }

    RestResponse settle(CallContext call, RestRequest request, byte[] body, int maxBatchBytes)
            throws ServiceException, ProblemException {
        String word = request.has("outcome") ? request.text("outcome") : "ack";
        if (!OUTCOMES.contains(word)) {
            throw RestRequest.unknown("outcome", word, OUTCOMES);
        }
        requireOnlyWith(
                request,
                "delay_ms",
                word.equals("release") || word.equals("return"),
                "outcome=release or outcome=return");
        requireOnlyWith(request, "lock_ms", word.equals("extend"), "outcome=extend");
        requireOnlyWith(
                request, "error", word.equals("release") || word.equals("reject"), "outcome=release or outcome=reject");
        requireOnlyWith(request, "key", request.has("result_log"), "result_log");
        SettlementBody parts = SettlementBody.of(request, body);
        if (parts.result().length > 0 && !request.has("result_log")) {
            throw invalid(
                    "the request has a body, but no log for it; add result_log=LOG to the query to append the body as the result");
        }
        var outcome = word.equals("return")
                ? Settlement.Outcome.UNDO
                : Settlement.Outcome.valueOf(word.toUpperCase(Locale.ROOT));
        long durationMs =
                request.number(word.equals("extend") ? "lock_ms" : "delay_ms").orElse(Settlement.DEFAULT_DURATION);
        String error = request.has("error") ? new String(request.bytes("error"), UTF_8) : "";
        List<JobOperations.Answer> answers = parts.receipts().stream()
                .map(receipt -> new JobOperations.Answer(receipt, outcome, durationMs, error))
                .toList();
        List<NewBatch> results = List.of();
        if (request.has("result_log")) {
            BatchWriter records = AppendBody.parse(request, parts.result(), maxBatchBytes);
            results = service.router()
                    .partition(
                            call,
                            NewBatch.of(
                                    request.text("result_log"),
                                    records.bytes(),
                                    records.count(),
                                    request.text("traceparent")));
        }
        List<AppendReceipt> receipts =
                service.jobs().settle(call, request.log(), request.required("queue"), answers, results);
        ObjectNode json = JsonNodeFactory.instance.objectNode();
        ArrayNode appended = json.putArray("results");
        for (int i = 0; i < receipts.size(); i++) {
            appended.addObject()
                    .put("log", results.get(i).log())
                    .put("first_offset", receipts.get(i).firstOffset())
                    .put("next_offset", receipts.get(i).nextOffset());
        }
        return RestResponse.json(200, json);
    }

    private static void requireOnlyWith(RestRequest request, String parameter, boolean allowed, String condition)
            throws ProblemException {
        if (request.has(parameter) && !allowed) {
            throw invalid("the parameter '" + parameter + "' goes only with " + condition
                    + "; add that, or leave the parameter out");
        }
    }
}
