package io.walnut.node.rest;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import io.walnut.json.JsonFields;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.service.log.WebHook;
import io.walnut.node.web.LogFields;
import io.walnut.text.Printable;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.LogSeries;
import java.io.IOException;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The body of a request that creates or changes a log.
 *
 * @param partitions 0 if the body has none
 */
record SettingsJson(Map<Setting, Long> values, WebHook webHook, int partitions) {
    static final List<String> FIELDS = Stream.of(
                    Stream.of(Setting.values()).map(Setting::key),
                    Stream.of(WebHook.Field.values()).map(WebHook.Field::toString),
                    Stream.of("partitions"))
            .flatMap(names -> names)
            .toList();

    /** Values that mean "no limit", besides 0. They are the forms used by the command line's output and options, and by Kafka. */
    private static final Set<String> NO_LIMIT = Set.of("null", "none", "-1");

    static SettingsJson parse(String text) throws ProblemException {
        Map<Setting, Long> values = new EnumMap<>(Setting.class);
        Map<WebHook.Field, String> webHook = new EnumMap<>(WebHook.Field.class);
        int[] partitions = {0};
        if (!text.isBlank()) {
            JsonText.parse(
                    text,
                    parser -> JsonFields.each(parser, FIELDS, name -> {
                        if (name.equals("partitions")) {
                            partitions[0] =
                                    (int) RestRequest.parseNumber(name, parser.getText(), 1, LogSeries.MAX_LOGS);
                        } else if (name.startsWith("webhook_")) {
                            webHook.put(
                                    WebHook.Field.valueOf(
                                            name.substring("webhook_".length()).toUpperCase(Locale.ROOT)),
                                    list(parser, name));
                        } else {
                            Setting setting = Setting.valueOf(name.toUpperCase(Locale.ROOT));
                            values.put(setting, value(parser, setting, name));
                        }
                    }));
        }
        return new SettingsJson(values, new WebHook(webHook), partitions[0]);
    }

    private static long value(JsonParser parser, Setting setting, String name) throws IOException, ProblemException {
        String text = parser.getText();
        return switch (setting.type) {
            case FLAG -> JsonFields.bool(parser, name) ? 1 : 0;
            case CODEC -> {
                if (!LogFields.CODECS.contains(text)) {
                    throw RestRequest.unknown("compression", text, LogFields.CODECS);
                }
                yield LogFields.CODECS.indexOf(text);
            }
            case NUMBER -> NO_LIMIT.contains(text) ? 0 : RestRequest.parseNumber(name, text, 0, Long.MAX_VALUE);
        };
    }

    private static String list(JsonParser parser, String name) throws IOException, ProblemException {
        if (parser.currentToken() == JsonToken.VALUE_NULL) {
            return "";
        }
        if (parser.currentToken() != JsonToken.VALUE_STRING) {
            throw ProblemException.invalid(name + " is " + Printable.quoted(parser.getText())
                    + "; expected one string, with commas between its items");
        }
        return parser.getText();
    }

    boolean changesSettings() {
        return !values.isEmpty() || !webHook.values().isEmpty();
    }

    /** Returns the text for the audit log. */
    @Override
    public String toString() {
        return values.toString().toLowerCase(Locale.ROOT)
                + (webHook.values().isEmpty() ? "" : " " + new EnumMap<>(webHook.values()))
                + (partitions == 0 ? "" : " partitions=" + partitions);
    }
}
