package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;
import static io.walnut.node.web.RequestText.quoted;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.filter.FilteringParserDelegate;
import com.fasterxml.jackson.core.filter.JsonPointerBasedFilter;
import com.fasterxml.jackson.core.filter.TokenFilter;
import com.google.common.hash.Hashing;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestExchange;
import io.walnut.node.service.CallContext;
import io.walnut.node.service.NewBatch;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.ServiceException;
import io.walnut.node.service.TopicRouter;
import io.walnut.node.service.WebHook;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.Header;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Turns one request of a web hook's sender into records, by the settings of the log. The body is stored unchanged. */
record WebHookDelivery(NodeService service, CallContext call, RestRequest request, int maxBatchBytes) {
    private static final String CLOUD_EVENTS_BATCH = "application/cloudevents-batch+json";
    private static final int MAX_EVENTS = 1_000;
    private static final int MAX_IDEMPOTENCY_KEY_BYTES = 255;

    /** Returns the headers that a log may keep, as arguments for the leader. A proxy may copy a URL with its token into any header. */
    static Map<String, String> headersOf(RestExchange exchange, String token) {
        Map<String, String> headers = new HashMap<>();
        for (String header : exchange.headerNames()) {
            String name = header.toLowerCase(Locale.ROOT);
            String value = Objects.requireNonNull(exchange.header(name));
            if (!WebHook.isCredential(name)
                    && !value.contains("access_token=")
                    && (token.isEmpty() || !value.contains(token))) {
                headers.put(WebHook.HEADER + name, value);
            }
        }
        return headers;
    }

    /** Throws if an ordinary append has a header that only a web hook would keep or use. */
    static void refuseAtOtherRoute(WebHook settings, RestExchange exchange) throws ProblemException {
        if (settings.equals(WebHook.NONE)) {
            return;
        }
        for (String header : exchange.headerNames()) {
            String name = header.toLowerCase(Locale.ROOT);
            boolean used = settings.keeps(name)
                    || settings.items(WebHook.Field.KEY).contains(WebHook.HEADER + name)
                    || settings.items(WebHook.Field.IDEMPOTENCY_KEY).contains(WebHook.HEADER + name);
            if (used
                    && !name.matches(
                            "content-.*|user-agent|x-forwarded-.*|x-re(quest-id|al-ip)|idempotency-key|traceparent")) {
                throw invalid("the request has the header " + quoted(header)
                        + " of this log's web hooks, which this route would drop; send it to " + RestRoute.WEB_HOOK);
            }
        }
    }

    List<TopicRouter.Appended> append(byte[] body) throws ServiceException, ProblemException {
        WebHook settings = service.topics().webHook(call, request.log());
        boolean isBatch = AppendBody.mediaType(request.text("content-type")).equals(CLOUD_EVENTS_BATCH);
        List<byte[]> events = isBatch ? events(body) : List.of(body);
        List<Header> headers = keptHeaders(settings, isBatch);
        // Each event of a batch has its own id, but an append has only one idempotency key.
        boolean oneByOne = !settings.items(WebHook.Field.IDEMPOTENCY_KEY).isEmpty();
        List<NewBatch> batches = new ArrayList<>();
        BatchWriter records = new BatchWriter();
        long bytes = 0;
        for (byte[] event : events) {
            int before = records.size();
            records.put(
                    join(settings, WebHook.Field.KEY, event),
                    event,
                    headers,
                    BatchWriter.BATCH_TIME,
                    BatchWriter.FOR_EVER);
            bytes += records.size() - before;
            if (bytes > maxBatchBytes) {
                throw ServiceException.tooLarge("with their headers, the records have more than " + maxBatchBytes
                        + " bytes (limits.batch-size)");
            }
            if (oneByOne) {
                batches.add(batch(records, new NewBatch.Keys(deliveryId(settings, event), null, -1, true)));
                records = new BatchWriter();
            }
        }
        if (records.count() > 0) {
            String id = request.has("idempotency-key")
                    ? LogEndpoints.idempotencyKey(request.text("idempotency-key"))
                    : null;
            batches.add(batch(records, new NewBatch.Keys(id, null, -1, true)));
        }
        List<TopicRouter.Appended> appended = new ArrayList<>();
        for (NewBatch batch : batches) {
            try {
                appended.addAll(service.router().append(call, batch));
            } catch (ServiceException e) {
                throw appended.isEmpty() ? e : e.afterPartialChange();
            }
        }
        return appended;
    }

    private NewBatch batch(BatchWriter records, NewBatch.Keys keys) {
        return NewBatch.of(request.log(), records.bytes(), records.count(), request.text("traceparent"))
                .withKeys(keys);
    }

    private List<byte[]> events(byte[] body) throws ProblemException {
        String text = JsonText.decode(body, request.text("content-type"));
        String expected = "a batch of CloudEvents must be an array of at most " + MAX_EVENTS + " objects";
        List<byte[]> events = new ArrayList<>();
        JsonText.parse(text, parser -> {
            if (parser.currentToken() != JsonToken.START_ARRAY) {
                throw invalid(expected);
            }
            while (parser.nextToken() != JsonToken.END_ARRAY) {
                if (parser.currentToken() != JsonToken.START_OBJECT || events.size() == MAX_EVENTS) {
                    throw invalid(expected);
                }
                events.add(JsonText.source(text, parser).getBytes(UTF_8));
            }
        });
        return events;
    }

    private List<Header> keptHeaders(WebHook settings, boolean isBatch) {
        List<Header> headers = new ArrayList<>();
        new TreeMap<>(request.arguments()).forEach((argument, value) -> {
            String name = argument.substring(argument.indexOf(':') + 1);
            if (argument.startsWith(WebHook.HEADER) && settings.keeps(name)) {
                headers.add(new Header(
                        name,
                        (isBatch && name.equals("content-type") ? "application/cloudevents+json" : value)
                                .getBytes(ISO_8859_1)));
            }
        });
        return headers;
    }

    private String deliveryId(WebHook settings, byte[] event) throws ProblemException {
        byte[] id = join(settings, WebHook.Field.IDEMPOTENCY_KEY, event);
        if (id == null) {
            throw invalid("the request does not have all of " + settings.get(WebHook.Field.IDEMPOTENCY_KEY)
                    + ", so a second delivery could not be recognised; correct the setting "
                    + WebHook.Field.IDEMPOTENCY_KEY + " of the log");
        }
        String text = new String(id, ISO_8859_1);
        boolean fits = id.length <= MAX_IDEMPOTENCY_KEY_BYTES && text.chars().allMatch(c -> c <= '~');
        return fits ? text : Hashing.sha256().hashBytes(id).toString();
    }

    /** Returns the values of the sources of a setting, with spaces between them. Null unless the event has all of them. */
    private byte @Nullable [] join(WebHook settings, WebHook.Field field, byte[] event) {
        List<String> values = settings.items(field).stream()
                .map(source -> source.startsWith(WebHook.HEADER)
                        ? request.text(source)
                        : new String(
                                scalarAt(source.substring(WebHook.JSON.length()), event)
                                        .getBytes(UTF_8),
                                ISO_8859_1))
                .toList();
        if (values.isEmpty() || values.contains("")) {
            return null;
        }
        // Escaped, so that different values never give the same text.
        return values.stream()
                .map(value ->
                        values.size() == 1 ? value : value.replace("%", "%25").replace(" ", "%20"))
                .collect(Collectors.joining(" "))
                .getBytes(ISO_8859_1);
    }

    /** Returns the text of a string, number or boolean, or an empty string if the body is not JSON or has none at the pointer. */
    private static String scalarAt(String pointer, byte[] body) {
        try (JsonParser parser = new FilteringParserDelegate(
                JsonText.FACTORY.createParser(body),
                new JsonPointerBasedFilter(pointer),
                TokenFilter.Inclusion.ONLY_INCLUDE_ALL,
                false)) {
            JsonToken token = parser.nextToken();
            return token != null && token.isScalarValue() && token != JsonToken.VALUE_NULL ? parser.getText() : "";
        } catch (IOException e) {
            return "";
        }
    }
}
