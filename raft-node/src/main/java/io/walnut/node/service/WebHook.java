package io.walnut.node.service;

import io.walnut.text.Printable;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * How a log or a topic turns a web hook into a record. Each setting is a list, separated by commas. The settings are stored in the
 * attributes of the first log, as lines of the form {@code walnut.webhook_key=json:/id}.
 *
 * @param values in a change, an empty value removes the setting
 */
public record WebHook(Map<Field, String> values) {
    public static final WebHook NONE = new WebHook(Map.of());
    public static final String HEADER = "header:";
    public static final String JSON = "json:";

    private static final String LINE_PREFIX = "walnut.webhook_";
    private static final int MAX_LENGTH = 512;
    private static final Pattern HEADER_NAME = Pattern.compile("[a-z0-9][a-z0-9._-]*");
    private static final Pattern POINTER = Pattern.compile("(/[ -~&&[^/]]*+)++");
    private static final Pattern CREDENTIAL =
            Pattern.compile("authorization|cookie|token|secret|passw|credential|api[-_]?key|jwt|(^|-)auth($|-)");

    /** A setting. Its name is the same in all interfaces. */
    public enum Field {
        /** The request headers that the record keeps. A name may end with {@code *}. */
        HEADERS,
        /** The headers and JSON fields that make up the key of the record. */
        KEY,
        /** The headers and JSON fields that identify a delivery. */
        IDEMPOTENCY_KEY;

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

    /** Returns whether the name of a header, in lower case, suggests a secret. No record may contain such a header. */
    public static boolean isCredential(String header) {
        return CREDENTIAL.matcher(header).find();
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
                        field == Field.HEADERS
                                ? header(field, item, item.replaceFirst("\\*$", ""))
                                : source(field, item));
            }
            if (values.containsKey(field)) {
                checked.put(field, String.join(",", items));
            }
        }
        return new WebHook(checked);
    }

    private static String source(Field field, String item) throws ServiceException {
        if (item.startsWith(HEADER)) {
            String name = item.substring(HEADER.length()).strip();
            return HEADER + header(field, name, name);
        }
        if (!item.startsWith(JSON)
                || !POINTER.matcher(item.substring(JSON.length())).matches()) {
            throw ServiceException.invalid(
                    field + " has '" + Printable.of(item)
                            + "'; expected a header as in header:x-github-delivery, or a JSON pointer in ASCII as in json:/data/id");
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

    static WebHook in(String attributes) {
        if (!attributes.contains(LINE_PREFIX)) {
            return NONE;
        }
        Map<Field, String> values = new EnumMap<>(Field.class);
        for (Field field : Field.values()) {
            String start = linePrefix(field);
            attributes
                    .lines()
                    .filter(line -> line.startsWith(start))
                    .forEach(line -> values.put(field, line.substring(start.length())));
        }
        return new WebHook(values);
    }

    /** Returns attributes in which these settings replace those of the same names. */
    String applyTo(String attributes) {
        return Stream.concat(
                        attributes
                                .lines()
                                .filter(line -> values.keySet().stream()
                                        .noneMatch(field -> line.startsWith(linePrefix(field)))),
                        Stream.of(Field.values())
                                .filter(field -> !get(field).isEmpty())
                                .map(field -> linePrefix(field) + get(field)))
                .map(line -> line + "\n")
                .collect(Collectors.joining());
    }

    private static String linePrefix(Field field) {
        return "walnut." + field + "=";
    }
}
