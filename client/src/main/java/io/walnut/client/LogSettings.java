package io.walnut.client;

import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a log, or changes to them. Immutable.
 *
 * <pre>{@code
 * walnut.createLog("events", LogSettings.KEEP_ALL.withMaxAge(Duration.ofDays(7)));
 * walnut.alter("events", LogSettings.UNCHANGED.withMaxBytes(10L << 30));
 * }</pre>
 *
 * <p>Zero means no limit. Negative limits, and times between zero and a millisecond, cause an {@link IllegalArgumentException}.
 */
public final class LogSettings {
    /** Sets nothing: an existing log keeps its settings, and a new one gets the defaults. */
    public static final LogSettings UNCHANGED = of(io.walnut.protocol.v1.LogSettings.getDefaultInstance());

    /** Sets everything to its default: records stay until they are trimmed, and there are no limits. */
    public static final LogSettings KEEP_ALL = defaults();

    /** How the nodes store batches. Readers always get the bytes that the writer sent. */
    public enum Compression {
        NONE,
        /** Fast. */
        LZ4,
        /** Smaller, and slower. */
        ZSTD
    }

    private final io.walnut.protocol.v1.LogSettings values;

    /** Converts the settings in a node's description of a log, filling in the zero values that nodes omit. */
    static LogSettings described(io.walnut.protocol.v1.LogSettings values) {
        return of(KEEP_ALL.values.toBuilder().mergeFrom(values).build());
    }

    private LogSettings(io.walnut.protocol.v1.LogSettings values) {
        this.values = values;
    }

    /** Deletes records that were appended longer ago. */
    public LogSettings withMaxAge(Duration time) {
        return with(values.toBuilder().setMaxAgeMs(millis(time)));
    }

    /** Returns the age at which records are deleted, or 0. */
    public long maxAgeMs() {
        return values.getMaxAgeMs();
    }

    /** Deletes the oldest records when the log spans more offsets. */
    public LogSettings withMaxRecords(long limit) {
        return with(values.toBuilder().setMaxRecords(checked(limit)));
    }

    /** Returns the number of offsets that are kept, or 0. */
    public long maxRecords() {
        return values.getMaxRecords();
    }

    /** Deletes the oldest batches when all of them take more bytes. The newest one always stays. */
    public LogSettings withMaxBytes(long limit) {
        return with(values.toBuilder().setMaxBytes(checked(limit)));
    }

    /** Returns the number of bytes that are kept, or 0. */
    public long maxBytes() {
        return values.getMaxBytes();
    }

    /** Seals the log when nothing has been appended for this long. */
    public LogSettings withIdleSeal(Duration time) {
        return with(values.toBuilder().setIdleSealMs(millis(time)));
    }

    /** Returns the time after which an idle log is sealed, or 0. */
    public long idleSealMs() {
        return values.getIdleSealMs();
    }

    /** Keeps only the newest record of each key. Records without a key stay, and offsets never change. */
    public LogSettings withCompactByKey(boolean compact) {
        return with(values.toBuilder().setCompactByKey(compact));
    }

    /** Returns whether the log is compacted by key. */
    public boolean compactByKey() {
        return values.getCompactByKey();
    }

    /**
     * Sets whether the nodes index every record by its key. The log then offers {@link Walnut#get}, {@link Walnut#history} and conditions
     * on keys, and keeps all its records.
     */
    public LogSettings withIndexKeys(boolean index) {
        return with(values.toBuilder().setIndexKeys(index));
    }

    /** Returns whether the nodes index every record by its key. */
    public boolean indexKeys() {
        return values.getIndexKeys();
    }

    /** Keeps {@linkplain Record#delete deletes} this long, so that readers that lag behind see them; zero for 24 hours. */
    public LogSettings withKeepDeletes(Duration time) {
        return with(values.toBuilder().setKeepDeletesMs(millis(time)));
    }

    /** Returns how long deletes are kept, or 0 for 24 hours. */
    public long keepDeletesMs() {
        return values.getKeepDeletesMs();
    }

    /** Keeps each record out of compactions for this long after its append. Nodes of older releases ignore this setting. */
    public LogSettings withMinCompactionLag(Duration time) {
        return with(values.toBuilder().setMinCompactionLagMs(millis(time)));
    }

    /** Returns how long new records are kept out of compactions, or 0. */
    public long minCompactionLagMs() {
        return values.getMinCompactionLagMs();
    }

    /** Sets for how long after its first use an idempotency key is recognised; zero for 24 hours. Keys that are in use keep their window. */
    public LogSettings withIdempotencyWindow(Duration time) {
        return with(values.toBuilder().setIdempotencyWindowMs(millis(time)));
    }

    /** Returns the window of idempotency keys in milliseconds, or 0 for the default. */
    public long idempotencyWindowMs() {
        return values.getIdempotencyWindowMs();
    }

    /**
     * Moves records that were appended longer ago to the cluster's object store, from where they can be read as before. Needs {@code
     * tier.location} on the nodes, and excludes compaction by key. Nodes of older releases ignore this setting.
     */
    public LogSettings withKeepLocal(Duration time) {
        return with(values.toBuilder().setKeepLocalMs(millis(time)));
    }

    /** Returns the age at which records are archived, or 0. */
    public long keepLocalMs() {
        return values.getKeepLocalMs();
    }

    /** Like {@link #withKeepLocal}, but moves the oldest batches when the local ones take more bytes. If both are set, either suffices. */
    public LogSettings withKeepLocalBytes(long limit) {
        return with(values.toBuilder().setKeepLocalBytes(checked(limit)));
    }

    /** Returns the number of bytes beyond which batches are archived, or 0. */
    public long keepLocalBytes() {
        return values.getKeepLocalBytes();
    }

    /** Compresses the batches that are appended from now on. */
    public LogSettings withCompression(Compression compression) {
        return with(values.toBuilder()
                .setCompression(io.walnut.protocol.v1.Compression.valueOf("COMPRESSION_" + compression)));
    }

    /** Returns how new batches are compressed. */
    public Compression compression() {
        return switch (values.getCompression()) {
            case COMPRESSION_LZ4 -> Compression.LZ4;
            case COMPRESSION_ZSTD -> Compression.ZSTD;
            case COMPRESSION_NONE, UNRECOGNIZED -> Compression.NONE;
        };
    }

    /** Refuses records whose key, value and headers have more bytes. The limit of the cluster applies as well. */
    public LogSettings withMaxRecordBytes(long limit) {
        return with(values.toBuilder().setMaxRecordBytes(checked(limit)));
    }

    /** Returns the size of the largest record, or 0. */
    public long maxRecordBytes() {
        return values.getMaxRecordBytes();
    }

    /** Slows down all writers of the log together to this many bytes per second. */
    public LogSettings withMaxBytesPerSecond(long limit) {
        return with(values.toBuilder().setMaxBytesPerSecond(checked(limit)));
    }

    /** Returns the quota of bytes, or 0. */
    public long maxBytesPerSecond() {
        return values.getMaxBytesPerSecond();
    }

    /** Slows down all writers of the log together to this many batches per second. */
    public LogSettings withMaxAppendsPerSecond(long limit) {
        return with(values.toBuilder().setMaxAppendsPerSecond(checked(limit)));
    }

    /** Returns the quota of batches, or 0. */
    public long maxAppendsPerSecond() {
        return values.getMaxAppendsPerSecond();
    }

    /**
     * Returns the settings that are set, with their names and values in the HTTP API: a {@link Long}, a {@link Boolean}, or for the compression a
     * {@link String}.
     */
    public Map<String, Object> toMap() {
        Map<String, Object> map = new LinkedHashMap<>();
        values.getAllFields().forEach((field, value) -> map.put(field.getName(), value));
        map.computeIfPresent(
                "compression", (name, number) -> compression().name().toLowerCase(Locale.ROOT));
        return Collections.unmodifiableMap(map);
    }

    private static LogSettings defaults() {
        var all = io.walnut.protocol.v1.LogSettings.newBuilder();
        all.getDescriptorForType().getFields().forEach(field -> all.setField(field, field.getDefaultValue()));
        return with(all);
    }

    private static long checked(long limit) {
        if (limit < 0) {
            throw new IllegalArgumentException("the limit is " + limit + "; expected a positive number, or 0 for none");
        }
        return limit;
    }

    private static long millis(Duration time) {
        if (!time.isZero() && time.toMillis() < 1) {
            throw new IllegalArgumentException("the time is " + time + "; expected 1 ms or more, or zero for no limit");
        }
        return time.toMillis();
    }

    private static LogSettings with(io.walnut.protocol.v1.LogSettings.Builder values) {
        return of(values.build());
    }

    static LogSettings of(io.walnut.protocol.v1.LogSettings values) {
        return new LogSettings(values);
    }

    io.walnut.protocol.v1.LogSettings protocol() {
        return values;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof LogSettings settings && values.equals(settings.values);
    }

    @Override
    public int hashCode() {
        return values.hashCode();
    }

    @Override
    public String toString() {
        return "LogSettings[" + values.toString().strip().replace("\n", ", ") + "]";
    }
}
