package io.walnut.node.service.log;

import io.walnut.node.service.call.ServiceException;
import io.walnut.text.Printable;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.StateVersion;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * How a log or a topic turns a web hook into a record. Each setting is a list, separated by commas. The settings are stored in the
 * {@link LogAttributes}.
 *
 * @param values in a change, an empty value removes the setting
 */
public record WebHook(Map<Field, String> values) {
    public static final WebHook NONE = new WebHook(Map.of());
    public static final String HEADER = "header:";
    public static final String JSON = "json:";
    public static final String QUERY = "query:";
    public static final String FORM = "form:";

    /** Stands for the path and the query of the URL in a list of headers, as in HTTP/2. */
    public static final String PATH = ":path";

    /** Stripe and PayPal repeat a delivery for three days, which is longer than the default window of a log. */
    public static final Duration IDEMPOTENCY_WINDOW = Duration.ofDays(7);

    private static final int MAX_LENGTH = 512;
    private static final Pattern HEADER_NAME = Pattern.compile("[a-z0-9][a-z0-9._-]*");
    private static final Pattern POINTER = Pattern.compile("(/[ -~&&[^/]]*+)++");
    private static final Pattern PARAMETER_NAME = Pattern.compile("[!-~]+");
    private static final Pattern CREDENTIAL =
            Pattern.compile("authorization|cookie|token|secret|passw|credential|api[-_]?key|jwt|(^|-)auth($|-)");

    /** Headers that consumers need, and that only look like credentials. */
    private static final Set<String> HARMLESS =
            Set.of("paypal-auth-algo", "paypal-auth-version", "i-twilio-idempotency-token");

    /** What a sender gets for a stored delivery. */
    public enum Response {
        /** The offsets, in JSON. */
        RECEIPT,
        /** No body. Slack would show one to the user of a command. */
        EMPTY,
        /** A TwiML document without instructions. Twilio takes JSON for an error. */
        TWIML
    }

    /** A setting. Its name is the same in all interfaces. */
    public enum Field {
        /** The request headers that the record keeps. A name may end with {@code *}. */
        HEADERS,
        /** The sources that make up the key of the record. */
        KEY,
        /** The sources that identify a delivery. */
        IDEMPOTENCY_KEY,
        /** The sources of a challenge. A request with any of them is a handshake. */
        CHALLENGE,
        /** The name of a {@link Response}, in lower case. The default is stored as an empty value. */
        RESPONSE;

        @Override
        public String toString() {
            return "webhook_" + name().toLowerCase(Locale.ROOT);
        }
    }

    public WebHook {
        values = Map.copyOf(values);
    }

    public String get(Field field) {
        return values.getOrDefault(field, "");
    }

    public List<String> items(Field field) {
        return Stream.of(get(field).split(",", -1))
                .map(String::strip)
                .filter(item -> !item.isEmpty())
                .toList();
    }

    public Response response() {
        return get(Field.RESPONSE).isEmpty()
                ? Response.RECEIPT
                : Response.valueOf(get(Field.RESPONSE).toUpperCase(Locale.ROOT));
    }

    /** Returns whether the name of a header or a parameter, in lower case, suggests a secret. No record may contain its value. */
    public static boolean isCredential(String name) {
        return CREDENTIAL.matcher(name).find() && !HARMLESS.contains(name);
    }

    /** Returns the version of the state from which every member applies these settings. */
    public int stateVersion() {
        boolean newer = !get(Field.CHALLENGE).isEmpty()
                || !get(Field.RESPONSE).isEmpty()
                || Stream.of(Field.values())
                        .flatMap(field -> items(field).stream())
                        .anyMatch(item -> item.equals(PATH)
                                || item.startsWith(QUERY)
                                || item.startsWith(FORM)
                                || HARMLESS.contains(item.replace(HEADER, "")));
        return newer ? StateVersion.WEB_HOOK_HANDSHAKES : StateVersion.WEB_HOOKS;
    }

    /** Returns whether a record keeps the header with this name, which is in lower case. */
    public boolean keeps(String header) {
        return !isCredential(header)
                && items(Field.HEADERS).stream()
                        .anyMatch(name -> name.endsWith("*")
                                ? header.startsWith(name.substring(0, name.length() - 1))
                                : header.equals(name));
    }

    /** Checks the settings, and returns them with the names of headers in lower case and without spaces around commas. */
    public WebHook normalized() throws ServiceException {
        Map<Field, String> checked = new EnumMap<>(Field.class);
        for (Field field : Field.values()) {
            if (get(field).length() > MAX_LENGTH) {
                throw ServiceException.invalid(
                        field + " has " + get(field).length() + " characters; expected at most " + MAX_LENGTH);
            }
            List<String> items = new ArrayList<>();
            for (String item : items(field)) {
                items.add(
                        switch (field) {
                            case HEADERS ->
                                item.equals(PATH) ? item : header(field, item, item.replaceFirst("\\*$", ""));
                            case KEY, IDEMPOTENCY_KEY, CHALLENGE -> source(field, item);
                            case RESPONSE -> response(get(field));
                        });
            }
            if (values.containsKey(field)) {
                checked.put(field, String.join(",", items));
            }
        }
        return new WebHook(checked);
    }

    private static String response(String value) throws ServiceException {
        for (Response response : Response.values()) {
            if (response.name().equalsIgnoreCase(value.strip())) {
                return response == Response.RECEIPT ? "" : response.name().toLowerCase(Locale.ROOT);
            }
        }
        throw ServiceException.invalid(
                Field.RESPONSE + " is '" + Printable.of(value) + "'; expected receipt, empty or twiml");
    }

    private static String source(Field field, String item) throws ServiceException {
        if (item.startsWith(HEADER)) {
            String name = item.substring(HEADER.length()).strip();
            return HEADER + header(field, name, name);
        }
        String name = item.substring(item.indexOf(':') + 1);
        boolean wellFormed = item.startsWith(JSON)
                ? POINTER.matcher(name).matches()
                : (item.startsWith(QUERY) || item.startsWith(FORM))
                        && PARAMETER_NAME.matcher(name).matches();
        if (!wellFormed) {
            throw ServiceException.invalid(
                    field + " has '" + Printable.of(item)
                            + "'; expected a source in ASCII, such as header:x-github-delivery, query:id, form:MessageSid or json:/data/id");
        }
        // A challenge goes back to its sender, and is not stored.
        if (item.startsWith(QUERY) && field != Field.CHALLENGE && isCredential(name.toLowerCase(Locale.ROOT))) {
            throw ServiceException.invalid(field + " has the parameter '" + name
                    + "', which may hold a credential that every reader would see; leave it out");
        }
        return item;
    }

    private static String header(Field field, String item, String name) throws ServiceException {
        String lowerCase = name.toLowerCase(Locale.ROOT);
        if (!HEADER_NAME.matcher(lowerCase).matches()) {
            throw ServiceException.invalid(
                    field + " has '" + Printable.of(item) + "'; expected the name of a header, such as x-github-event");
        }
        if (isCredential(lowerCase)) {
            throw ServiceException.invalid(field + " has the header '" + item
                    + "', which may hold a credential that every reader would see; leave it out");
        }
        return item.toLowerCase(Locale.ROOT);
    }

    public static WebHook in(LogAttributes attributes) {
        Map<Field, String> values = new EnumMap<>(Field.class);
        for (Field field : Field.values()) {
            Optional.ofNullable(attributes.webHook().get(field.toString()))
                    .ifPresent(value -> values.put(field, value));
        }
        return new WebHook(values);
    }

    /** Returns attributes in which these settings replace those of the same names. */
    public LogAttributes applyTo(LogAttributes attributes) {
        Map<String, String> changed = new HashMap<>(attributes.webHook());
        values.forEach((field, value) -> changed.put(field.toString(), value));
        changed.values().removeIf(String::isEmpty);
        return attributes.withWebHook(changed);
    }
}
