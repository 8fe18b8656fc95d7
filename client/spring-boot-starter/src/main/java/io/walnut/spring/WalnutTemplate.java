package io.walnut.spring;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.client.AppendCondition;
import io.walnut.client.Appended;
import io.walnut.client.LogAppend;
import io.walnut.client.Record;
import io.walnut.client.TopicRecord;
import io.walnut.client.VersionedHistory;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.ErrorCode;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Appends and reads values instead of bytes, with the application's JSON mapper or its {@link WalnutCodec}. Keys are UTF-8. Each record
 * carries the current trace to its handlers. The methods take the name of a log or topic, and throw what {@link Walnut} throws. Thread-safe.
 */
public final class WalnutTemplate {
    private final Walnut walnut;
    private final Values values;
    private final TracePropagation tracing;
    private final TraceSupport traceSupport;

    WalnutTemplate(Walnut walnut, Values values, TracePropagation tracing) {
        this.walnut = walnut;
        this.values = values;
        this.tracing = tracing;
        this.traceSupport = new TraceSupport(walnut);
    }

    /** Appends a value. */
    public Appended append(String log, @Nullable String key, Object value) {
        return walnut.append(log, record(log, key, value));
    }

    /** Appends a value if a condition holds, such as {@link AppendCondition#idempotencyKey} or {@link TypedHistory#unchanged}. */
    public Appended append(String log, @Nullable String key, Object value, AppendCondition condition) {
        return walnut.append(log, condition, record(log, key, value));
    }

    /**
     * Makes several appends from {@link #to}, all or none. If two of them go to the same log or partition, those with the same name are joined
     * in their order, under all of their conditions. Each of them then gets the result of the joined append.
     *
     * @throws IllegalArgumentException if they have different conditions, unless these are all {@link TypedHistory#unchanged}
     */
    public List<Appended> appendAll(LogAppend... appends) {
        if (!repeats(appends, WalnutTemplate::logAndKey)) {
            try {
                return walnut.appendAll(List.of(appends));
            } catch (WalnutException.IdempotencyConflict e) {
                // The first call may have had to join them, and the key then stands for the joined append.
                if (!repeats(appends, LogAppend::log)) {
                    throw e;
                }
                try {
                    return appendJoined(appends);
                } catch (IllegalArgumentException notJoinable) {
                    e.addSuppressed(notJoinable);
                    throw e;
                }
            } catch (WalnutException.InvalidRequest e) {
                // Only the cluster knows whether different keys share a partition.
                if (e.code() != ErrorCode.ERROR_CODE_INVALID_ARGUMENT
                        || e.mayHaveBeenApplied()
                        || !repeats(appends, LogAppend::log)) {
                    throw e;
                }
            }
        }
        return appendJoined(appends);
    }

    private static boolean repeats(LogAppend[] appends, Function<LogAppend, Object> property) {
        return Stream.of(appends).map(property).distinct().count() < appends.length;
    }

    /** Records without a key go to the partitions in turn, so each counts as different. */
    private static Object logAndKey(LogAppend append) {
        return append.records().stream()
                .findFirst()
                .flatMap(Record::key)
                .<Object>map(key -> List.of(append.log(), ByteBuffer.wrap(key)))
                .orElseGet(Object::new);
    }

    private List<Appended> appendJoined(LogAppend[] appends) {
        Map<String, LogAppend> byLog = new LinkedHashMap<>();
        Stream.of(appends).forEach(append -> byLog.merge(append.log(), append, WalnutTemplate::join));
        List<String> logs = List.copyOf(byLog.keySet());
        List<Appended> results = walnut.appendAll(List.copyOf(byLog.values()));
        return Stream.of(appends)
                .map(append -> results.get(logs.indexOf(append.log())))
                .toList();
    }

    private static LogAppend join(LogAppend first, LogAppend second) {
        List<Record> records = new ArrayList<>(first.records());
        records.addAll(second.records());
        return new LogAppend(first.log(), both(first.log(), first.condition(), second.condition()), records);
    }

    private static AppendCondition both(String log, AppendCondition first, AppendCondition second) {
        var none = new AppendCondition(-1, 0);
        if (first.equals(second) || second.equals(none)) {
            return first;
        }
        if (first.equals(none)) {
            return second;
        }
        if (hasOnlyVersions(first) && hasOnlyVersions(second)) {
            return AppendCondition.keyUnchanged(
                    Stream.concat(first.keyVersions().stream(), second.keyVersions().stream())
                            .distinct()
                            .toArray(String[]::new));
        }
        throw new IllegalArgumentException("two appends to '" + log + "' have different conditions; expected one"
                + " condition for all appends to a log, or only conditions from unchanged()");
    }

    private static boolean hasOnlyVersions(AppendCondition condition) {
        return !condition.keyVersions().isEmpty()
                && condition.equals(
                        AppendCondition.keyUnchanged(condition.keyVersions().toArray(String[]::new)));
    }

    /** Deletes a key. */
    public Appended delete(String log, String key) {
        return walnut.append(log, traced(log, Record.delete(key.getBytes(UTF_8))));
    }

    /** Prepares the deletion of a key, like {@link #to(String, String, Object)}. */
    public LogAppend toDelete(String log, String key) {
        return LogAppend.to(log, traced(log, Record.delete(key.getBytes(UTF_8))));
    }

    /** Prepares an append, for {@link #appendAll} or as the result of a handler. */
    public LogAppend to(String log, @Nullable String key, Object value) {
        return LogAppend.to(log, record(log, key, value));
    }

    /** Like {@link #to(String, String, Object)}, for a job that no queue delivers before a time. */
    public LogAppend to(String log, @Nullable String key, Object value, Instant due) {
        return LogAppend.to(log, record(log, key, value).withDueTime(due));
    }

    /** Returns the newest value of a key in a log that is compacted or indexes its keys. */
    public <T> Optional<T> get(String log, String key, Class<T> type) {
        return walnut.get(log, key.getBytes(UTF_8))
                .map(record ->
                        values.<T>decode(new TopicRecord(log, record), type).value());
    }

    /** Returns all records of a key in a log that indexes its keys. */
    public <T> TypedHistory<T> history(String log, String key, Class<T> type) {
        byte[] bytes = key.getBytes(UTF_8);
        VersionedHistory all = walnut.history(log, bytes).all();
        return new TypedHistory<>(
                bytes,
                all.stream().map(record -> values.<T>decode(record, type)).toList(),
                all.version());
    }

    private Record record(String log, @Nullable String key, Object value) {
        byte[] bytes = values.encode(
                Objects.requireNonNull(value, "the value is null; to delete a key, call delete or toDelete"));
        return traced(log, key == null ? Record.of(bytes) : Record.of(key.getBytes(UTF_8), bytes));
    }

    private Record traced(String log, Record plain) {
        Record traced = tracing.traced(log, plain);
        return traced.headers().isEmpty() || traceSupport.isPresent() ? traced : plain;
    }
}
