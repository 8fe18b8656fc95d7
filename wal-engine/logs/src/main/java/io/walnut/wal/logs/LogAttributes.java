package io.walnut.wal.logs;

import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The settings that protocols store with a log or a topic. Commands and images encode them as lines of the form {@code name=value}.
 *
 * @param webHook the settings for web hooks, by names such as {@code webhook_key}
 * @param requestId the id of the request that created the topic, unless it was a Kafka request
 * @param deadLetterLogs in the log of a group of workers: the logs and topics to which they have last written dead letters
 * @param declared an operator's answer to whether numbered logs are a topic, until {@link StateVersion#STORED_TOPICS} stores it
 */
public record LogAttributes(
        Kafka kafka,
        Map<String, String> webHook,
        OptionalLong requestId,
        Optional<Boolean> declared,
        List<String> deadLetterLogs) {
    public static final LogAttributes NONE =
            new LogAttributes(Kafka.NONE, Map.of(), OptionalLong.empty(), Optional.empty());

    private static final String OWN = "walnut.";
    private static final String WEB_HOOK = OWN + "webhook_";
    private static final String REQUEST = OWN + "request";
    private static final String DECLARED = OWN + "topic";
    private static final String DEAD_LETTER_LOGS = OWN + "dead-letter-logs";
    private static final String INHERITED = OWN + "inherited";
    private static final String INHERITS_ALL = OWN + "inherits-all";
    private static final String REPLICATION_FACTOR = OWN + "replication-factor";
    private static final String COMPACTION_DEADLINE = "max.compaction.lag.ms";

    /**
     * What Kafka's clients have declared.
     *
     * @param inherited the names of those {@code configs} that come from the defaults of all brokers
     * @param inheritsAll whether a new default applies, too
     * @param replicationFactor 0 if none was declared
     */
    public record Kafka(
            Map<String, String> configs, Set<String> inherited, boolean inheritsAll, int replicationFactor) {
        public static final Kafka NONE = of(Map.of());

        public Kafka {
            configs = Map.copyOf(configs);
            inherited = Set.copyOf(inherited);
        }

        public static Kafka of(Map<String, String> configs) {
            return new Kafka(configs, Set.of(), false, 0);
        }
    }

    public LogAttributes {
        webHook = Map.copyOf(webHook);
        deadLetterLogs = List.copyOf(deadLetterLogs);
    }

    public LogAttributes(Kafka kafka, Map<String, String> webHook, OptionalLong requestId, Optional<Boolean> declared) {
        this(kafka, webHook, requestId, declared, List.of());
    }

    public LogAttributes withDeadLetterLogs(List<String> changed) {
        return new LogAttributes(kafka, webHook, requestId, declared, changed);
    }

    public LogAttributes withKafka(Kafka changed) {
        return new LogAttributes(changed, webHook, requestId, declared, deadLetterLogs);
    }

    public LogAttributes withWebHook(Map<String, String> changed) {
        return new LogAttributes(kafka, changed, requestId, declared, deadLetterLogs);
    }

    public LogAttributes withRequestId(long id) {
        return new LogAttributes(kafka, webHook, OptionalLong.of(id), declared, deadLetterLogs);
    }

    public LogAttributes withDeclared(boolean isTopic) {
        return new LogAttributes(kafka, webHook, requestId, Optional.of(isTopic), deadLetterLogs);
    }

    /** Returns Kafka's {@code max.compaction.lag.ms}, or empty if there is no deadline. Cheap if the text lacks that setting. */
    public static OptionalLong compactionDeadlineMs(String text) {
        long lagMs = text.contains(COMPACTION_DEADLINE)
                ? number(decode(text).kafka.configs.get(COMPACTION_DEADLINE), Long.MAX_VALUE)
                : Long.MAX_VALUE;
        return lagMs == Long.MAX_VALUE ? OptionalLong.empty() : OptionalLong.of(lagMs);
    }

    /** Skips the lines that it does not understand, because the state decodes the text while it applies a command. */
    public static LogAttributes decode(String text) {
        if (text.isEmpty()) {
            return NONE;
        }
        Map<String, String> configs = new HashMap<>();
        Map<String, String> webHook = new HashMap<>();
        Map<String, String> own = new HashMap<>();
        text.lines().filter(line -> line.contains("=")).forEach(line -> {
            String name = line.substring(0, line.indexOf('='));
            String value = line.substring(name.length() + 1);
            if (name.startsWith(WEB_HOOK)) {
                webHook.put(name.substring(OWN.length()), value);
            } else {
                (name.startsWith(OWN) ? own : configs).put(name, value);
            }
        });
        Set<String> inherited =
                new HashSet<>(List.of(own.getOrDefault(INHERITED, "").split(",", -1)));
        inherited.remove("");
        String request = own.getOrDefault(REQUEST, "");
        return new LogAttributes(
                new Kafka(configs, inherited, own.containsKey(INHERITS_ALL), (int)
                        number(own.get(REPLICATION_FACTOR), 0)),
                webHook,
                !request.isEmpty() && request.length() <= 16 && request.chars().allMatch(HexFormat::isHexDigit)
                        ? OptionalLong.of(HexFormat.fromHexDigitsToLong(request))
                        : OptionalLong.empty(),
                Optional.ofNullable(own.get(DECLARED)).map(Boolean::valueOf),
                Stream.of(own.getOrDefault(DEAD_LETTER_LOGS, "").split(",", -1))
                        .filter(log -> !log.isEmpty())
                        .toList());
    }

    private static long number(@Nullable String text, long otherwise) {
        try {
            return text == null ? otherwise : Long.parseLong(text);
        } catch (NumberFormatException e) {
            return otherwise;
        }
    }

    /** The caller has checked that no name or value has a line break. */
    public String encode() {
        Map<String, String> lines = new TreeMap<>(kafka.configs);
        if (!kafka.inherited.isEmpty()) {
            lines.put(INHERITED, String.join(",", new TreeSet<>(kafka.inherited)));
        }
        if (kafka.inheritsAll) {
            lines.put(INHERITS_ALL, "true");
        }
        if (kafka.replicationFactor > 0) {
            lines.put(REPLICATION_FACTOR, Integer.toString(kafka.replicationFactor));
        }
        webHook.forEach((name, value) -> lines.put(OWN + name, value));
        requestId.ifPresent(id -> lines.put(REQUEST, Long.toHexString(id)));
        declared.ifPresent(isTopic -> lines.put(DECLARED, isTopic.toString()));
        if (!deadLetterLogs.isEmpty()) {
            lines.put(DEAD_LETTER_LOGS, String.join(",", deadLetterLogs));
        }
        StringBuilder text = new StringBuilder();
        lines.forEach(
                (name, value) -> text.append(name).append('=').append(value).append('\n'));
        return text.toString();
    }
}
