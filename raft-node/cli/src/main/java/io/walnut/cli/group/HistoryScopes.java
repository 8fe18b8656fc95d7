package io.walnut.cli.group;

import io.walnut.cli.log.RawDetails;
import io.walnut.client.DeletedLog;
import io.walnut.client.LogSettings;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Tells which logs keep the histories of their keys, and which of them share those. It asks the cluster once for each name. */
final class HistoryScopes {
    private static final Pattern NUMBERED_NAME = Pattern.compile("(.*)/(0|[1-9][0-9]{0,4})");

    private final Walnut walnut;
    private final Map<String, LogSettings> settings = new HashMap<>();
    private final Map<String, Boolean> separate = new HashMap<>();
    private final Map<String, Scope> byCommonName = new HashMap<>();

    enum Kind {
        /** A log that has its histories to itself. */
        SINGLE,
        /** Separate logs, whose histories can also be read together through their common name. */
        NUMBERED,
        /** A separate log whose common name the operator may not describe. */
        HIDDEN_NUMBERED,
        TOPIC,
        /** A topic that the operator may not describe. A node of 0.5.0 does not say whether such a name is that of a topic. */
        HIDDEN
    }

    /**
     * The logs that a history covers.
     *
     * @param name the name through which it is read
     * @param deletedPartition one that can still be undeleted
     */
    record Scope(String name, Kind kind, List<String> logs, Optional<String> deletedPartition) {
        boolean mayBeTopic() {
            return kind == Kind.TOPIC || kind == Kind.HIDDEN;
        }

        /** A topic with one partition counts, because it can grow. */
        boolean maySpanLogs() {
            return mayBeTopic() || kind == Kind.NUMBERED;
        }
    }

    HistoryScopes(Walnut walnut) {
        this.walnut = walnut;
    }

    boolean keepsHistory(String log) {
        return settings(log).indexKeys() && !isCompacted(log);
    }

    boolean isCompacted(String log) {
        return settings(log).compactByKey();
    }

    boolean isAboveLimit(String log, long recordBytes) {
        long limit = settings(log).maxRecordBytes();
        return limit > 0 && recordBytes > limit;
    }

    private LogSettings settings(String log) {
        return settings.computeIfAbsent(log, name -> walnut.details(name).settings());
    }

    Scope of(String log) {
        Matcher name = NUMBERED_NAME.matcher(log);
        if (!name.matches()) {
            return single(log);
        }
        int number = Integer.parseInt(name.group(2));
        Scope common = byCommonName.computeIfAbsent(name.group(1), this::describe);
        return switch (common.kind) {
            case HIDDEN ->
                isKnownToBeSeparate(log)
                        ? new Scope(log, Kind.HIDDEN_NUMBERED, List.of(log), Optional.empty())
                        : new Scope(common.name, Kind.HIDDEN, List.of(log), Optional.empty());
            case SINGLE, HIDDEN_NUMBERED -> single(log);
            case NUMBERED, TOPIC -> number < common.logs.size() ? common : single(log);
        };
    }

    private boolean isKnownToBeSeparate(String log) {
        return separate.computeIfAbsent(log, name -> {
            var details = RawDetails.of(walnut, name);
            return details.hasInTopic() && !details.getInTopic();
        });
    }

    private Scope describe(String name) {
        try {
            PartitionedLog topic = walnut.partitioned(name);
            List<String> logs = topic.logs();
            if (logs.contains(name)) {
                return single(name);
            }
            boolean isTopic = topic.describe().declared();
            Optional<String> deleted = walnut.listDeleted(name + "/").stream()
                    .map(DeletedLog::name)
                    .filter(log -> isTopic ? commonName(log).equals(name) : log.equals(name + "/" + logs.size()))
                    .findFirst();
            return new Scope(name, isTopic ? Kind.TOPIC : Kind.NUMBERED, logs, deleted);
        } catch (WalnutException.LogNotFound e) {
            return single(name);
        } catch (WalnutException.PermissionDenied e) {
            return new Scope(name, Kind.HIDDEN, List.of(), Optional.empty());
        }
    }

    private static Scope single(String log) {
        return new Scope(log, Kind.SINGLE, List.of(log), Optional.empty());
    }

    /** Returns the name of a log without its number, if it has one. */
    static String commonName(String log) {
        Matcher name = NUMBERED_NAME.matcher(log);
        return name.matches() ? name.group(1) : log;
    }
}
