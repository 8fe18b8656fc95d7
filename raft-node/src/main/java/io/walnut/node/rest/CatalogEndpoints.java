package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestResponse;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogDescription;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.WebHook;
import io.walnut.node.service.topic.TopicDescription;
import io.walnut.node.web.LogFields;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Creates, lists, describes, changes, trims and deletes logs and topics. */
record CatalogEndpoints(NodeService service) {
    RestResponse create(CallContext call, RestRequest request, byte[] body) throws ServiceException, ProblemException {
        SettingsJson wanted = parse(request, body);
        CallContext audited = call.withRequest(wanted::toString);
        WebHook webHook = wanted.webHook().normalized();
        boolean hasWebHook = webHook.values().values().stream().anyMatch(value -> !value.isEmpty());
        if (hasWebHook) {
            LogCatalog.authorize(
                    call,
                    ServiceOperation.ALTER,
                    new LogSeries(request.log(), Command.ANY_LOG, wanted.partitions()),
                    0);
        }
        boolean created = createIfAbsent(audited, request.log(), wanted);
        TopicDescription found = service.topics().describe(call, request.topic(), Consistency.COMMITTED);
        if (!created) {
            requireSame(wanted, found);
        }
        // The web hook settings are stored in a separate step after the creation, so a repeated request must complete
        // one that was interrupted in between.
        if (hasWebHook
                && found.webHook().equals(WebHook.NONE)
                && (created || found.summary().lastAppendMs() == 0)) {
            // Pass the other settings again, so that the default idempotency window for web hooks does not replace a
            // window that the request specifies.
            service.alters().alter(audited, request.topic(), wanted.values(), webHook);
        } else {
            for (var setting : webHook.values().entrySet()) {
                if (!setting.getValue().equals(found.webHook().get(setting.getKey()))) {
                    throw differs(found, setting.getKey().toString());
                }
            }
        }
        return RestResponse.json(created ? 201 : 200, description(call, request, Consistency.COMMITTED));
    }

    private boolean createIfAbsent(CallContext call, String name, SettingsJson wanted) throws ServiceException {
        if (wanted.partitions() == 0 && service.catalog().names().partitions(name) == 0) {
            return service.logs().create(call, name, wanted.values(), true).created();
        }
        try {
            service.topics().create(call, name, Math.max(1, wanted.partitions()), wanted.values(), 0);
            return true;
        } catch (ServiceException e) {
            if (e.code() != Code.LOG_EXISTS || service.catalog().names().partitions(name) == 0) {
                throw e;
            }
            return false;
        }
    }

    private static void requireSame(SettingsJson wanted, TopicDescription found) throws ServiceException {
        if (wanted.partitions() != 0 && wanted.partitions() != found.summary().partitions()) {
            throw differs(found, "partitions");
        }
        for (var each : wanted.values().entrySet()) {
            Setting setting = each.getKey();
            long actual = found.settings().values().getOrDefault(setting, 0L);
            if (setting.effective(actual) != setting.effective(each.getValue())
                    || found.settings().differing().contains(setting)) {
                throw differs(found, setting.key());
            }
        }
    }

    private static ServiceException differs(TopicDescription found, String field) {
        return ServiceException.of(
                Code.LOG_EXISTS,
                "log '" + found.summary().name() + "' exists with another value of " + field + "; change it with "
                        + RestRoute.ALTER_LOG);
    }

    RestResponse alter(CallContext call, RestRequest request, byte[] body) throws ServiceException, ProblemException {
        SettingsJson change = parse(request, body);
        CallContext audited = call.withRequest(change::toString);
        if (change.changesSettings() == (change.partitions() != 0)) {
            throw invalid(
                    "expected either settings, such as {\"max_age_ms\": 86400000}, or a new number of partitions");
        }
        if (change.changesSettings()) {
            service.alters().alter(audited, request.topic(), change.values(), change.webHook());
        } else {
            service.topics().grow(audited, request.topic(), change.partitions());
        }
        return afterChange(call, request);
    }

    private static SettingsJson parse(RestRequest request, byte[] body) throws ProblemException {
        return SettingsJson.parse(JsonText.decode(body, request.text("content-type")));
    }

    RestResponse trim(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        if (!request.has("before") && !request.has("before_time")) {
            throw invalid(
                    "expected the parameter 'before' with an offset, or 'before_time'; add it to the query of the URL");
        }
        request.requireAtMostOne("before", "before_time");
        OffsetSpec before = request.has("before_time")
                ? request.time("before_time")
                : new OffsetSpec.Exact(
                        RestRequest.parseNumber("before", request.required("before"), 0, Long.MAX_VALUE));
        service.trims().trim(call.withRequest(before::toString), request.topic(), before);
        return afterChange(call, request);
    }

    private RestResponse afterChange(CallContext call, RestRequest request) throws ServiceException {
        try {
            return RestResponse.json(200, description(call, request, Consistency.COMMITTED));
        } catch (ServiceException e) {
            throw e.afterPartialChange();
        }
    }

    RestResponse delete(CallContext call, RestRequest request) throws ServiceException {
        service.deletes().delete(call, request.topic());
        return RestResponse.NO_CONTENT;
    }

    RestResponse list(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        int limit = request.limit(LogOperations.MAX_LISTED, LogOperations.MAX_LISTED);
        ObjectNode json = JsonNodeFactory.instance.objectNode();
        ArrayNode logs = json.putArray("logs");
        Optional<String> nextAfter;
        if (request.flag("topics").orElse(false)) {
            var page = service.topics()
                    .list(call, request.text("prefix"), "", request.text("after"), limit, request.consistency());
            page.topics().forEach(topic -> LogFields.put(logs.addObject(), topic));
            nextAfter = page.nextAfter();
        } else {
            var page = service.logs()
                    .list(call, request.text("prefix"), request.text("after"), limit, request.consistency());
            page.logs().forEach(log -> put(logs.addObject(), log));
            nextAfter = page.nextAfter();
        }
        nextAfter.ifPresent(after -> json.put("next_after", after));
        return RestResponse.json(200, json);
    }

    RestResponse describe(CallContext call, RestRequest request) throws ServiceException, ProblemException {
        return RestResponse.json(200, description(call, request, request.consistency()));
    }

    private ObjectNode description(CallContext call, RestRequest request, Consistency consistency)
            throws ServiceException {
        ObjectNode json = JsonNodeFactory.instance.objectNode();
        LogDescription log;
        try {
            log = service.logs().describe(call, request.log(), consistency);
        } catch (ServiceException.IsTopic e) {
            TopicDescription topic = service.topics().describe(call, request.topic(), Consistency.LOCAL);
            ArrayNode logs = LogFields.put(json, topic).putArray("logs");
            topic.logs().forEach(partition -> put(logs.addObject(), partition));
            return json;
        }
        put(json, log.details().info())
                .put("bytes", log.details().bytes())
                .put("writer_epoch", log.details().writerEpoch());
        LogFields.putSettings(json, log.settings(), log.webHook());
        Map<String, Long> lag = new TreeMap<>();
        log.cursors().forEach(cursor -> lag.put(cursor.name(), cursor.lag()));
        LogFields.putGroups(json, lag);
        ArrayNode cursors = json.putArray("cursors");
        log.cursors()
                .forEach(cursor -> cursors.addObject()
                        .put("name", cursor.name())
                        .put("offset", cursor.state().offset())
                        .put("lag", cursor.lag()));
        return json;
    }

    private ObjectNode put(ObjectNode json, LogInfo log) {
        json.put("name", log.name())
                .put("id", log.id())
                .put("start_offset", log.startOffset())
                .put("end_offset", log.endOffset())
                .put("stable_offset", service.reads().stableOffset(log))
                .put("record_count", service.logs().recordCount(log))
                .put("sealed", log.sealed());
        return LogFields.putTimes(json, log.createdMs(), log.lastAppendMs());
    }
}
