package io.walnut.node.http.api;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.http.api.Route.Call;
import io.walnut.node.lag.LagMonitor;
import io.walnut.node.lag.LagReading;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.cursor.LagOperations;
import io.walnut.node.service.log.DeletedLogOperations;
import io.walnut.node.service.log.LogDescription;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.read.ReadOperations;
import io.walnut.node.web.LogFields;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** The routes about logs. They answer from what this node has applied, and therefore need no leader. */
record LogRoutes(LogOperations logs, ReadOperations reads, LagOperations lag, DeletedLogOperations deleted) {
    private static final int MOST_CURSORS = 200;
    private static final int MOST_RECORDS = 500;
    private static final int DEFAULT_LIMIT = 100;

    /** Of the batches that one request reads. It reads one batch even if that is larger. */
    private static final int MOST_READ_BYTES = 4 << 20;

    Stream<Route> all() {
        return Stream.of(
                new Route("logs", Rule.SOME_LOG, List.of("prefix", "contains", "after", "limit"), this::list),
                new Route("log", Rule.DESCRIBE_LOG, List.of("log"), this::describe),
                new Route("deleted", Rule.SOME_LOG, List.of("prefix", "after_id", "limit"), this::deleted),
                new Route("cursors", Rule.SOME_LOG, List.of("contains", "limit"), this::cursors),
                new Route("records", Rule.READ_LOG, List.of("log", "from", "last", "limit"), this::records));
    }

    private void list(Call call, ObjectNode answer) throws ApiException, ServiceException {
        Query query = call.query();
        int limit = (int) query.number("limit", 1, LogOperations.MAX_LISTED, DEFAULT_LIMIT);
        ArrayNode found = answer.putArray("logs");
        markIfStale(reads, answer);
        LogOperations.Listing page =
                logs.search(call.context(), query.text("prefix"), query.text("contains"), query.text("after"), limit);
        page.logs().forEach(log -> put(log, found.addObject()));
        page.nextAfter().ifPresent(after -> answer.put("next_after", after));
    }

    private void deleted(Call call, ObjectNode answer) throws ApiException, ServiceException {
        Query query = call.query();
        int limit = (int) query.number("limit", 1, LogOperations.MAX_LISTED, DEFAULT_LIMIT);
        List<DeletedLogOperations.Kept> page = deleted.list(
                call.context(),
                query.text("prefix"),
                query.number("after_id", 0, Long.MAX_VALUE, 0),
                limit,
                Consistency.LOCAL);
        ArrayNode found = answer.putArray("deleted");
        page.forEach(kept -> found.addObject()
                .put("name", kept.log().name())
                .put("id", kept.log().id())
                .put("partitions", kept.log().partitions())
                .put("record_count", kept.log().records())
                .put("deleted_ms", kept.log().deletedMs())
                .put("kept_until_ms", kept.untilMs()));
        if (page.size() == limit) {
            answer.put("next_after_id", page.getLast().log().id());
        }
        markIfStale(reads, answer);
    }

    private void describe(Call call, ObjectNode answer) throws ApiException {
        String name = call.query().log();
        LogDescription log;
        try {
            log = logs.describe(call.context(), name, Consistency.LOCAL);
        } catch (ServiceException e) {
            throw lookupFailure(reads, name, e);
        }
        LogDetails details = log.details();
        put(details.info(), answer);
        answer.put("bytes", details.bytes())
                .put("writer_epoch", details.writerEpoch())
                .put("compacted_records", log.compactedRecords())
                .put("readable", call.context().may(ServiceOperation.READ, name));
        LogFields.putSettings(answer, log.settings(), log.webHook());
        ArrayNode cursors = answer.put("cursor_count", log.cursors().size()).putArray("cursors");
        log.cursors().stream()
                .limit(MOST_CURSORS)
                .forEach(cursor -> cursors.addObject()
                        .put("name", cursor.name())
                        .put("offset", cursor.state().offset())
                        .put("lag", cursor.lag())
                        .put("lag_ms", lag.lagMs(details.info(), cursor.state()))
                        .put("moved_ms", cursor.state().movedMs()));
        markIfStale(reads, answer);
    }

    private void cursors(Call call, ObjectNode answer) throws ApiException, ServiceException {
        long limit = call.query().number("limit", 1, LagMonitor.MIN_REPORTED, DEFAULT_LIMIT);
        String wanted = call.query().text("contains").toLowerCase(Locale.ROOT);
        ArrayNode cursors = answer.putArray("cursors");
        lag.report(call.context()).ifPresent(report -> {
            List<LagReading> found = report.worst().stream()
                    .filter(reading -> reading.cursor().toLowerCase(Locale.ROOT).contains(wanted)
                            || reading.log().toLowerCase(Locale.ROOT).contains(wanted))
                    .toList();
            answer.put("measured_ms", report.measuredMs()).put("complete", report.complete() && found.size() <= limit);
            found.stream()
                    .limit(limit)
                    .forEach(reading -> cursors.addObject()
                            .put("log", reading.log())
                            .put("name", reading.cursor())
                            .put("offset", reading.offset())
                            .put("lag", reading.records())
                            .put("lag_ms", reading.lagMs())
                            .put("stalled_ms", reading.stalledMs()));
        });
        markIfStale(reads, answer);
    }

    private void records(Call call, ObjectNode answer) throws ApiException, ServiceException, IOException {
        Query query = call.query();
        String name = query.log();
        long wanted = query.number("from", 0, Long.MAX_VALUE, 0);
        long last = query.number("last", 1, Long.MAX_VALUE, Long.MAX_VALUE);
        int limit = (int) query.number("limit", 1, MOST_RECORDS, DEFAULT_LIMIT);
        LogInfo log;
        try {
            log = reads.open(call.context(), name, Consistency.LOCAL);
        } catch (ServiceException e) {
            throw lookupFailure(reads, name, e);
        }
        long from = Math.max(wanted, logs.offsetOfLast(log, last));
        put(log, answer);
        RecordList records = new RecordList(answer.putArray("records"), limit);
        answer.put("from_offset", from)
                .put("next_offset", from < log.endOffset() ? read(call, log, from, records) : from);
        markIfStale(reads, answer);
    }

    /** Returns the offset at which to continue. */
    private long read(Call call, LogInfo log, long from, RecordList records)
            throws ApiException, ServiceException, IOException {
        List<Runnable> borrowed = new ArrayList<>();
        try {
            RecordPage page = reads.fetch(call.context(), log, from, records.limit(), MOST_READ_BYTES, borrowed::add);
            return records.add(page, from);
        } finally {
            borrowed.forEach(Runnable::run);
        }
    }

    private void put(LogInfo log, ObjectNode json) {
        json.put("name", log.name())
                .put("id", log.id())
                .put("start_offset", log.startOffset())
                .put("end_offset", log.endOffset())
                .put("stable_offset", reads.stableOffset(log))
                .put("record_count", logs.recordCount(log))
                .put("sealed", log.sealed())
                .put("created_ms", log.createdMs())
                .put("last_append_ms", log.lastAppendMs());
    }

    static void markIfStale(ReadOperations reads, ObjectNode answer) {
        reads.stale().ifPresent(why -> answer.put("stale", "this node " + why));
    }

    static ApiException lookupFailure(ReadOperations reads, String name, ServiceException failure) {
        if (failure instanceof ServiceException.IsTopic) {
            return new ApiException(
                    ApiException.Code.NOT_FOUND,
                    "'" + name + "' is a topic; name a partition, or use the routes topic and search");
        }
        return switch (failure.code()) {
            case LOG_NOT_FOUND ->
                new ApiException(
                        ApiException.Code.NOT_FOUND,
                        "this node knows no log '" + name + "'"
                                + reads.stale().map(why -> ", but it " + why).orElse(""));
            case NODE_FAILED ->
                new ApiException(
                        ApiException.Code.UNAVAILABLE,
                        "this node cannot read its index of the log; ask another, and see 'walnut cluster damage'");
            default -> ApiException.of(failure);
        };
    }
}
