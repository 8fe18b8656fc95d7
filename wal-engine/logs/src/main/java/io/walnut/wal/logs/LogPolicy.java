package io.walnut.wal.logs;

import static io.walnut.wal.logs.LogPolicy.Type.CODEC;
import static io.walnut.wal.logs.LogPolicy.Type.FLAG;
import static io.walnut.wal.logs.LogPolicy.Type.NUMBER;

import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The settings of a log other than its {@link LogSettings}. The state only stores them, and the creator of commands enforces them. Immutable. */
public final class LogPolicy {
    private static final long DAY_MS = 24 * 60 * 60 * 1000L;

    /** What the stored number of a setting means. */
    public enum Type {
        NUMBER,
        /** 1 for true. */
        FLAG,
        /** The number of a codec; 0 for no compression. */
        CODEC
    }

    /**
     * All settings of a log. Commands, images, JSON and the rows of the command line follow this table. A stored 0 stands for the default,
     * which for a limit is none.
     */
    public enum Setting {
        MAX_AGE_MS(1, NUMBER, 0, StateVersion.SETTINGS),
        MAX_RECORDS(2, NUMBER, 0, StateVersion.SETTINGS),
        MAX_BYTES(3, NUMBER, 0, StateVersion.SETTINGS),
        IDLE_SEAL_MS(4, NUMBER, 0, StateVersion.SETTINGS),
        COMPACT_BY_KEY(5, FLAG, 0, StateVersion.SETTINGS),
        KEEP_DELETES_MS(6, NUMBER, DAY_MS, StateVersion.SETTINGS),
        COMPRESSION(7, CODEC, 0, StateVersion.SETTINGS),
        MAX_RECORD_BYTES(8, NUMBER, 0, StateVersion.SETTINGS),
        MAX_BYTES_PER_SECOND(9, NUMBER, 0, StateVersion.SETTINGS),
        MAX_APPENDS_PER_SECOND(10, NUMBER, 0, StateVersion.SETTINGS),
        MIN_COMPACTION_LAG_MS(11, NUMBER, 0, StateVersion.COMPACTION_LAG),
        KEEP_LOCAL_MS(12, NUMBER, 0, StateVersion.ARCHIVE),
        KEEP_LOCAL_BYTES(13, NUMBER, 0, StateVersion.ARCHIVE),
        IDEMPOTENCY_WINDOW_MS(14, NUMBER, DAY_MS, StateVersion.KEY_CHECKS),
        INDEX_KEYS(15, FLAG, 0, StateVersion.KEY_HISTORY);

        /** The tag of the setting in commands and images, up to 63. */
        public final int number;

        public final Type type;
        private final long defaultValue;
        private final int stateVersion;

        Setting(int number, Type type, long defaultValue, int stateVersion) {
            this.number = number;
            this.type = type;
            this.defaultValue = defaultValue;
            this.stateVersion = stateVersion;
        }

        /** Returns the name of the setting in JSON and in the protocol. */
        public String key() {
            return name().toLowerCase(Locale.ROOT);
        }

        /** Returns the value that is in effect, so that a default equals the same value written out. */
        public long effective(long stored) {
            return stored == 0 ? defaultValue : stored;
        }

        /** Returns the version of the state that this setting needs. */
        public int stateVersion() {
            return stateVersion;
        }

        /** Returns the version of the state that a command with these settings needs, if it needs {@code least} without them. */
        public static int stateVersion(Set<Setting> settings, int least) {
            return settings.stream().mapToInt(Setting::stateVersion).reduce(least, Math::max);
        }

        public static Setting of(int number) throws MalformedException {
            for (Setting setting : values()) {
                if (setting.number == number) {
                    return setting;
                }
            }
            throw new NewerCommandException("command: setting " + number + " is unknown");
        }
    }

    /** The settings before this one are those of {@link LogSettings}. */
    @SuppressWarnings("EnumOrdinal")
    private static final int FIRST = Setting.COMPACT_BY_KEY.ordinal();

    private static final List<Setting> OWN = List.of(Setting.values()).subList(FIRST, Setting.values().length);

    public static final LogPolicy NONE = new LogPolicy(new long[OWN.size()]);

    private final long[] values;

    private LogPolicy(long[] values) {
        this.values = values;
    }

    /** Returns the stored value of a setting of the policy. */
    @SuppressWarnings("EnumOrdinal")
    public long get(Setting setting) {
        return values[setting.ordinal() - FIRST];
    }

    /** Applies the changes that concern a policy. */
    public LogPolicy with(Map<Setting, Long> changes) {
        long[] changed = new long[values.length];
        for (int i = 0; i < changed.length; i++) {
            long value = changes.getOrDefault(OWN.get(i), values[i]);
            changed[i] = OWN.get(i).type == FLAG && value != 0 ? 1 : value;
        }
        return new LogPolicy(changed);
    }

    /** Applies the changes that concern {@link LogSettings}. That type is public API, so it cannot refer to {@link Setting} itself. */
    public static LogSettings changed(LogSettings settings, Map<Setting, Long> changes) {
        return new LogSettings(
                changes.getOrDefault(Setting.MAX_AGE_MS, settings.maxAgeMs()),
                changes.getOrDefault(Setting.MAX_RECORDS, settings.maxRecords()),
                changes.getOrDefault(Setting.MAX_BYTES, settings.maxBytes()),
                changes.getOrDefault(Setting.IDLE_SEAL_MS, settings.idleSealMs()));
    }

    /** Returns the value of every setting of a log that has this policy. */
    public Map<Setting, Long> values(LogSettings retention) {
        Map<Setting, Long> all = new EnumMap<>(Setting.class);
        all.put(Setting.MAX_AGE_MS, retention.maxAgeMs());
        all.put(Setting.MAX_RECORDS, retention.maxRecords());
        all.put(Setting.MAX_BYTES, retention.maxBytes());
        all.put(Setting.IDLE_SEAL_MS, retention.idleSealMs());
        OWN.forEach(setting -> all.put(setting, get(setting)));
        return all;
    }

    /** Returns whether {@code Command.Compact} may remove records. */
    public boolean compactByKey() {
        return get(Setting.COMPACT_BY_KEY) != 0;
    }

    /** Returns whether the nodes index every record by its key. */
    public boolean indexKeys() {
        return get(Setting.INDEX_KEYS) != 0;
    }

    /** Returns whether the log offers gets and conditions on keys. */
    public boolean findsKeys() {
        return compactByKey() || indexKeys();
    }

    /** Returns whether the key index holds every record of a key. The index of a compacted log holds only the newest. */
    public boolean keepsHistory() {
        return indexKeys() && !compactByKey();
    }

    /** Returns how long a compaction keeps a delete after removing the value that it hides; 0 for the default. */
    public long keepDeletesMs() {
        return get(Setting.KEEP_DELETES_MS);
    }

    public long effectiveKeepDeletesMs() {
        return Setting.KEEP_DELETES_MS.effective(keepDeletesMs());
    }

    /** Returns for how long after its append a compaction leaves a record out. */
    public long minCompactionLagMs() {
        return get(Setting.MIN_COMPACTION_LAG_MS);
    }

    /** Returns how long the state recognises a new idempotency key; 0 for the default. */
    public long idempotencyWindowMs() {
        return get(Setting.IDEMPOTENCY_WINDOW_MS);
    }

    public long effectiveIdempotencyWindowMs() {
        return Setting.IDEMPOTENCY_WINDOW_MS.effective(idempotencyWindowMs());
    }

    public long codec() {
        return get(Setting.COMPRESSION);
    }

    public long maxRecordBytes() {
        return get(Setting.MAX_RECORD_BYTES);
    }

    public long maxBytesPerSecond() {
        return get(Setting.MAX_BYTES_PER_SECOND);
    }

    public long maxAppendsPerSecond() {
        return get(Setting.MAX_APPENDS_PER_SECOND);
    }

    /** Returns the age above which batches are archived. */
    public long keepLocalMs() {
        return get(Setting.KEEP_LOCAL_MS);
    }

    /** Returns the total length of the local batches above which the oldest ones are archived. */
    public long keepLocalBytes() {
        return get(Setting.KEEP_LOCAL_BYTES);
    }

    /** Returns whether old batches move to the object store. */
    public boolean archives() {
        return keepLocalMs() > 0 || keepLocalBytes() > 0;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof LogPolicy policy && Arrays.equals(values, policy.values);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(values);
    }

    @Override
    public String toString() {
        return OWN.stream()
                .filter(setting -> get(setting) != 0)
                .map(setting -> setting.key() + "=" + get(setting))
                .toList()
                .toString();
    }
}
