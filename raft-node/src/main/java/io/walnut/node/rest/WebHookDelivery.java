package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;
import static io.walnut.text.Printable.quoted;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonToken;
import com.google.common.hash.Hashing;
import io.walnut.json.JsonFields;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestExchange;
import io.walnut.node.rest.wire.RestResponse;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.append.TopicRouter;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.log.WebHook;
import io.walnut.wal.record.BatchWriter;
import io.walnut.wal.record.Header;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Turns one request of a web hook's sender into records, by the settings of the log. The request comes from {@link WebHookRequest}. */
record WebHookDelivery(NodeService service, CallContext call, RestRequest request, int maxBatchBytes) {
    private static final String CLOUD_EVENTS_BATCH = "application/cloudevents-batch+json";
    private static final int MAX_EVENTS = 1_000;
    private static final int MAX_IDEMPOTENCY_KEY_BYTES = 255;

    /** Tells a consumer why the signature does not match the value. */
    private static final String REDACTED_HEADER = "walnut-redacted";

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

    /** Answers a handshake, or stores a delivery. */
    RestResponse answer(byte[] body, Function<List<TopicRouter.Appended>, RestResponse> receipt)
            throws ServiceException, ProblemException {
        WebHook settings = service.topics().webHook(call, request.log());
        Optional<RestResponse> echo = WebHookHandshake.echo(settings, request, body);
        if (echo.isPresent()) {
            return echo.get();
        }
        List<TopicRouter.Appended> appended = append(settings, body);
        return switch (settings.response()) {
            case RECEIPT -> receipt.apply(appended);
            case EMPTY -> RestResponse.of(200, "text/plain", "");
            case TWIML -> RestResponse.of(200, "text/xml", "<?xml version=\"1.0\" encoding=\"UTF-8\"?><Response/>");
        };
    }

    static boolean isBatch(RestRequest request) {
        return AppendBody.mediaType(request.text("content-type")).equals(CLOUD_EVENTS_BATCH);
    }

    private List<TopicRouter.Appended> append(WebHook settings, byte[] body) throws ServiceException, ProblemException {
        boolean isBatch = isBatch(request);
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
                events.add(JsonFields.source(text, parser).getBytes(UTF_8));
            }
        });
        return events;
    }

    private List<Header> keptHeaders(WebHook settings, boolean isBatch) throws ProblemException {
        List<Header> headers = new ArrayList<>();
        for (String argument : new TreeSet<>(request.arguments().keySet())) {
            String name = argument.substring(argument.indexOf(':') + 1);
            if (argument.startsWith(WebHook.HEADER) && settings.keeps(name)) {
                String value = new WebHookSources(request).header(name);
                if (name.equals(WebHook.PATH)) {
                    value = WebHookRequest.redact(value, WebHook::isCredential);
                } else if (isBatch && name.equals("content-type")) {
                    value = "application/cloudevents+json";
                }
                headers.add(new Header(name, value.getBytes(ISO_8859_1)));
            }
        }
        if (request.has(WebHookRequest.BODY_REDACTED)) {
            headers.add(new Header(REDACTED_HEADER, "token".getBytes(UTF_8)));
        }
        return headers;
    }

    private String deliveryId(WebHook settings, byte[] event) throws ProblemException {
        byte[] id = join(settings, WebHook.Field.IDEMPOTENCY_KEY, event);
        if (id == null) {
            throw invalid("the request does not have all of " + settings.get(WebHook.Field.IDEMPOTENCY_KEY)
                    + ", so a second delivery could not be recognised; check the sender, or the setting "
                    + WebHook.Field.IDEMPOTENCY_KEY + " of the log");
        }
        String text = new String(id, ISO_8859_1);
        boolean fits = id.length <= MAX_IDEMPOTENCY_KEY_BYTES && text.chars().allMatch(c -> c <= '~');
        return fits ? text : Hashing.sha256().hashBytes(id).toString();
    }

    /**
     * Reads each source that the setting lists, and joins the values with spaces. Returns null if the setting is empty, or if the event
     * lacks one of the values.
     */
    private byte @Nullable [] join(WebHook settings, WebHook.Field field, byte[] event) throws ProblemException {
        List<String> values = new ArrayList<>();
        for (String source : settings.items(field)) {
            values.add(new WebHookSources(request).value(source, event));
        }
        if (values.isEmpty() || values.contains("")) {
            return null;
        }
        // Escape the separator, so that different lists of values never give the same text.
        return values.stream()
                .map(value ->
                        values.size() == 1 ? value : value.replace("%", "%25").replace(" ", "%20"))
                .collect(Collectors.joining(" "))
                .getBytes(ISO_8859_1);
    }
}
