package io.walnut.node.http.api;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.grpc.NodeLogs;
import io.walnut.node.grpc.RequestException;
import io.walnut.node.http.api.Route.Call;
import io.walnut.node.read.PageReader;
import io.walnut.node.security.Permission;
import io.walnut.wal.logs.CursorState;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/** The routes about logs. They answer from what this node has applied, and therefore need no leader. */
record LogRoutes(NodeLogs logs) {
    private static final int MOST_LISTED = 1_000;
    private static final int MOST_SEARCHED = 50_000;
    private static final int MOST_CURSORS = 200;
    private static final int MOST_RECORDS = 500;
    private static final int DEFAULT_LIMIT = 100;

    /** Of the batches that one request reads. It reads one batch even if that is larger. */
    private static final int MOST_READ_BYTES = 4 << 20;

    Stream<Route> all() {
        return Stream.of(
                new Route("logs", Rule.SOME_LOG, List.of("prefix", "contains", "after", "limit"), this::list),
                new Route("log", Rule.DESCRIBE_LOG, List.of("log"), this::describe),
                new Route("records", Rule.READ_LOG, List.of("log", "from", "last", "limit"), this::records));
    }

    private void list(Call call, ObjectNode answer) throws ApiException {
        Query query = call.query();
        long limit = query.number("limit", 1, MOST_LISTED, DEFAULT_LIMIT);
        String wanted = query.text("contains").toLowerCase(Locale.ROOT);
        var scopes = call.caller().visible(query.text("prefix"));
        ArrayNode found = answer.putArray("logs");
        markIfStale(answer);
        String after = query.text("after");
        for (int searched = 0; searched < MOST_SEARCHED; searched += MOST_LISTED) {
            List<LogInfo> some = logs.list(scopes, after, MOST_LISTED);
            for (LogInfo log : some) {
                if (log.name().toLowerCase(Locale.ROOT).contains(wanted)) {
                    if (found.size() == limit) {
                        answer.put("next_after", after);
                        return;
                    }
                    put(log, found.addObject());
                }
                after = log.name();
            }
            if (some.size() < MOST_LISTED) {
                return;
            }
        }
        answer.put("next_after", after);
    }

    private void describe(Call call, ObjectNode answer) throws ApiException {
        String name = call.query().log();
        LogDetails details;
        try {
            details = logs.details(name).orElseThrow(() -> notFound(name));
        } catch (UncheckedIOException e) {
            throw new ApiException(
                    ApiException.Code.UNAVAILABLE,
                    "this node cannot read its index of the log; ask another, and see 'walnut cluster damage'");
        }
        LogPolicy policy = logs.policy(details.info().id());
        put(details.info(), answer);
        answer.put("bytes", details.bytes())
                .put("writer_epoch", details.writerEpoch())
                .put("compacted_records", logs.compactedRecords(details.info().id()))
                .put("readable", call.caller().may(Permission.READ, name))
                .putObject("settings")
                .put("max_age_ms", details.settings().maxAgeMs())
                .put("max_records", details.settings().maxRecords())
                .put("max_bytes", details.settings().maxBytes())
                .put("idle_seal_ms", details.settings().idleSealMs())
                .put("compact_by_key", policy.compactByKey());
        Map<String, CursorState> all = logs.cursors(name);
        ArrayNode cursors = answer.put("cursor_count", all.size()).putArray("cursors");
        all.entrySet().stream()
                .limit(MOST_CURSORS)
                .forEach(cursor -> cursors.addObject()
                        .put("name", cursor.getKey())
                        .put("offset", cursor.getValue().offset())
                        .put(
                                "lag",
                                logs.recordsFrom(
                                        details.info(), cursor.getValue().offset()))
                        .put("moved_ms", cursor.getValue().movedMs()));
        markIfStale(answer);
    }

    private void records(Call call, ObjectNode answer) throws ApiException {
        Query query = call.query();
        String name = query.log();
        long wanted = query.number("from", 0, Long.MAX_VALUE, 0);
        long last = query.number("last", 1, Long.MAX_VALUE, Long.MAX_VALUE);
        int limit = (int) query.number("limit", 1, MOST_RECORDS, DEFAULT_LIMIT);
        LogInfo log = logs.find(name).orElseThrow(() -> notFound(name));
        long from = Math.max(Math.max(wanted, log.startOffset()), log.endOffset() - last);
        put(log, answer);
        RecordList records = new RecordList(answer.putArray("records"), limit);
        answer.put("from_offset", from).put("next_offset", from < log.endOffset() ? read(log, from, records) : from);
        markIfStale(answer);
    }

    /** Returns the offset at which to go on. */
    private long read(LogInfo log, long from, RecordList records) throws ApiException {
        List<Runnable> borrowed = new ArrayList<>();
        try {
            RecordPage page = logs.read(
                    log,
                    new PageReader.Query(from, log.endOffset(), records.limit(), MOST_READ_BYTES, null),
                    borrowed::add);
            return records.add(page, from);
        } catch (RequestException e) { // a concurrent trim or deletion, or damage
            throw new ApiException(ApiException.Code.UNAVAILABLE, String.valueOf(e.getMessage()));
        } finally {
            borrowed.forEach(Runnable::run);
        }
    }

    private void put(LogInfo log, ObjectNode json) {
        json.put("name", log.name())
                .put("id", log.id())
                .put("start_offset", log.startOffset())
                .put("end_offset", log.endOffset())
                .put("record_count", logs.recordsFrom(log, 0))
                .put("sealed", log.sealed())
                .put("created_ms", log.createdMs())
                .put("last_append_ms", log.lastAppendMs());
    }

    private void markIfStale(ObjectNode answer) {
        logs.stale().ifPresent(why -> answer.put("stale", "this node " + why));
    }

    private ApiException notFound(String name) {
        return new ApiException(
                ApiException.Code.NOT_FOUND,
                "this node knows no log '" + name + "'"
                        + logs.stale().map(why -> ", but it " + why).orElse(""));
    }
}
