package io.walnut.node.http.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.walnut.node.http.api.Route.Call;
import io.walnut.node.security.Scope;
import io.walnut.node.service.GroupOperations;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.key.GetOperations;
import io.walnut.node.service.key.HistoryPage;
import io.walnut.node.service.key.HistoryQuery;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.TopicPosition;
import io.walnut.node.service.read.TopicScan;
import io.walnut.node.service.topic.TopicDescription;
import io.walnut.node.web.LogFields;
import io.walnut.text.Printable;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.record.BatchView;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/** The routes that show a topic as one thing. Like {@link LogRoutes}, they need no leader, and also take the name of a single log. */
record TopicRoutes(NodeService service) {
    private static final int DEFAULT_LIMIT = 100;
    private static final int MOST_RECORDS = 500;

    /** Keeps a response small even if every record has the longest fields that a list shows. */
    private static final int HISTORY_RECORDS = 50;

    Stream<Route> all() {
        return Stream.of(
                new Route("topics", Rule.SOME_LOG, List.of("contains", "after", "limit"), this::list),
                new Route("topic", Rule.DESCRIBE_LOG, List.of("log"), this::describe),
                new Route(
                        "search",
                        Rule.READ_LOG,
                        List.of("log", "key", "text", "time_ms", "last", "position", "limit"),
                        this::search));
    }

    private void list(Call call, ObjectNode answer) throws ApiException, ServiceException {
        Query query = call.query();
        int limit = (int) query.number("limit", 1, LogOperations.MAX_LISTED, DEFAULT_LIMIT);
        var page = service.topics()
                .list(call.context(), "", query.text("contains"), query.text("after"), limit, Consistency.LOCAL);
        ArrayNode topics = answer.putArray("topics");
        page.topics()
                .forEach(topic -> LogFields.put(topics.addObject(), topic).put("internal", isInternal(topic.name())));
        page.nextAfter().ifPresent(after -> answer.put("next_after", after));
        markIfStale(answer);
    }

    private void describe(Call call, ObjectNode answer) throws ApiException {
        String name = call.query().log();
        TopicDescription topic;
        try {
            topic = service.topics().describe(call.context(), TopicName.of(name), Consistency.LOCAL);
        } catch (ServiceException e) {
            throw LogRoutes.lookupFailure(service.reads(), name, e);
        }
        ArrayNode logs = LogFields.put(answer, topic)
                .put("readable", call.context().may(ServiceOperation.READ, name))
                .putArray("logs");
        topic.logs()
                .forEach(log -> logs.addObject()
                        .put("name", log.name())
                        .put("record_count", service.logs().recordCount(log)));
        markIfStale(answer);
    }

    /** Returns whether Walnut keeps a log for its own purposes. */
    private boolean isInternal(String name) {
        return name.startsWith(Scope.INTERNAL)
                || service.catalog()
                        .find(name)
                        .filter(GroupOperations::isRoster)
                        .isPresent();
    }

    private void search(Call call, ObjectNode answer) throws ApiException, ServiceException, IOException {
        Query query = call.query();
        String name = query.log();
        OffsetSpec start = start(query);
        RecordList records =
                new RecordList(answer.putArray("records"), (int) query.number("limit", 1, MOST_RECORDS, DEFAULT_LIMIT));
        LogSeries series;
        try {
            series =
                    service.topics().find(call.context(), ServiceOperation.READ, TopicName.of(name), Consistency.LOCAL);
        } catch (ServiceException e) {
            throw LogRoutes.lookupFailure(service.reads(), name, e);
        }
        if (!query.text("key").isEmpty()
                && query.text("text").isEmpty()
                && !query.values().containsKey("time_ms")
                && !query.values().containsKey("last")
                && service.histories().isIndexed(series)) {
            history(call, start, records, answer);
            return;
        }
        List<LogOffset> from;
        try {
            from =
                    service
                            .topics()
                            .offsets(call.context(), ServiceOperation.READ, series, start, Consistency.LOCAL)
                            .stream()
                            .map(each -> new LogOffset(
                                    each.log(),
                                    Math.max(each.offset(), each.log().startOffset())))
                            .toList();
        } catch (ServiceException e) {
            throw e.code() == ServiceException.Code.LOG_NOT_FOUND
                    ? new ApiException(ApiException.Code.NOT_FOUND, String.valueOf(e.getMessage()))
                    : ApiException.of(e);
        }
        try (TopicScan scan = service.reads().scan(call.context(), series, from, null, Consistency.LOCAL)) {
            new RecordSearch(scan, query.text("key"), query.text("text"), records).run(answer);
        }
        markIfStale(answer);
    }

    /** Answers a search for a key alone from the key index, without a scan. The records are in append order across all partitions. */
    private void history(Call call, OffsetSpec start, RecordList records, ObjectNode answer)
            throws ApiException, ServiceException, IOException {
        HistoryQuery.Start next = start instanceof OffsetSpec.Resume(TopicPosition position)
                ? new HistoryQuery.Start.Resume(position)
                : new HistoryQuery.Start.Edge();
        int limit = Math.min(records.limit(), HISTORY_RECORDS);
        HistoryPage page = service.histories()
                .read(
                        call.context(),
                        new HistoryQuery(
                                TopicName.of(call.query().log()),
                                UTF_8.encode(call.query().text("key")),
                                next,
                                false,
                                limit,
                                Duration.ZERO,
                                Consistency.LOCAL),
                        () -> false);
        for (GetOperations.Found found : page.records()) {
            BatchView record = new BatchView().over(found.record().bytes());
            boolean _ = RecordList.next(record, found.record().baseOffset());
            records.add(
                    found.log(),
                    record,
                    found.record().baseOffset(),
                    found.record().timestampMs());
        }
        answer.put("position", page.position().toString())
                .put("at_end", page.atEnd())
                .put("indexed", true)
                .put("searched_records", page.records().size())
                .put(
                        "searched_bytes",
                        page.records().stream()
                                .mapToLong(found -> found.record().bytes().remaining())
                                .sum());
        markIfStale(answer);
    }

    private static OffsetSpec start(Query query) throws ApiException {
        if (Stream.of("time_ms", "last", "position")
                        .filter(query.values()::containsKey)
                        .count()
                > 1) {
            throw ApiException.invalid("the parameters time_ms, last and position exclude each other; give only one");
        }
        if (query.values().containsKey("position")) {
            return new OffsetSpec.Resume(TopicPosition.parse(query.text("position"))
                    .orElseThrow(() -> ApiException.invalid("position is " + Printable.quoted(query.text("position"))
                            + "; expected that of an earlier response")));
        }
        return query.values().containsKey("time_ms")
                ? new OffsetSpec.Time(query.number("time_ms", 0, Long.MAX_VALUE, 0))
                : new OffsetSpec.Last(query.number("last", 0, Long.MAX_VALUE, Long.MAX_VALUE));
    }

    private void markIfStale(ObjectNode answer) {
        LogRoutes.markIfStale(service.reads(), answer);
    }
}
