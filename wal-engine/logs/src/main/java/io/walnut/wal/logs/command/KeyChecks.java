package io.walnut.wal.logs.command;

import io.walnut.wal.logs.Bytes;
import io.walnut.wal.logs.MalformedException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * What the creator of a command has looked up about the keys of a batch. Applying a command reads no file, so the state only checks
 * that these results still hold. Needs version 3 of the state.
 *
 * @param fingerprints the {@link #fingerprint} of each key in the batch, as little-endian i32. Null if the batch may have any key
 * @param topic set if the batch was appended through the name of its topic
 * @param homeSize a number of partitions with which the batch's log is the home of all its keys, or 0. Needs version 6 of the state
 * @param versions needs version 6 of the state
 * @param routedBy the number of partitions by which the keys were routed, or 0. Needs version 6 of the state
 */
public record KeyChecks(
        @Nullable ByteBuffer fingerprints,
        @Nullable Condition condition,
        @Nullable Idempotency idempotency,
        @Nullable OfTopic topic,
        int homeSize,
        @Nullable Versions versions,
        int routedBy) {
    public static final KeyChecks NONE = new KeyChecks(null, null, null);

    /** Used in place of the offset of a key: it has no record, or its newest record deletes it. */
    public static final long ABSENT = -1;

    private static final int CONDITION_BYTES = 4 + 3 * 8;
    private static final int IDEMPOTENCY_BYTES = KeyHash.BYTES + 2 * 8;
    private static final int EARLIER_BYTES = FirstAppend.BYTES - KeyHash.BYTES;

    private static final int TOPIC_BYTES = 8 + 1;
    private static final int TOPIC_KEY_BYTES = IDEMPOTENCY_BYTES + 8 + 1;

    /** The maximum number of bytes that {@link OfTopic} adds to the encoded size. */
    public static final int MAX_TOPIC_BYTES = TOPIC_BYTES + TOPIC_KEY_BYTES + EARLIER_BYTES;

    /** The largest encoded size without fingerprints and a topic. */
    public static final int MAX_BYTES = 1 + CONDITION_BYTES + IDEMPOTENCY_BYTES + EARLIER_BYTES;

    private static final int FINGERPRINTS = 1;
    private static final int CONDITION = 2;
    private static final int IDEMPOTENCY = 4;
    private static final int EARLIER = 8;
    private static final int TOPIC = 16;
    private static final int TOPIC_KEY = 32;
    private static final int TOPIC_EARLIER = 64;

    /** The home size, the number that routed the keys, and the number of versions follow. */
    private static final int EXTENDED = 128;

    /** What {@link #homeSize} and {@link #routedBy} add to the encoded size. */
    public static final int EXTENDED_BYTES = 4 + 4 + 1;

    private static final int VERSIONS_BYTES = 8 + 4 + 8;
    private static final int VERSION_BYTES = 4 + 1;

    /** Creates checks that version 5 of the state can apply. */
    public KeyChecks(
            @Nullable ByteBuffer fingerprints,
            @Nullable Condition condition,
            @Nullable Idempotency idempotency,
            @Nullable OfTopic topic) {
        this(fingerprints, condition, idempotency, topic, 0, null, 0);
    }

    /** Creates the checks of a batch that was appended through the name of its log. */
    public KeyChecks(
            @Nullable ByteBuffer fingerprints, @Nullable Condition condition, @Nullable Idempotency idempotency) {
        this(fingerprints, condition, idempotency, null);
    }

    /**
     * Makes the writer epoch, the condition and the idempotency key of a batch apply to its whole topic. Needs version 5 of the state.
     *
     * @param foundLogId the partition that has the {@link Condition#foundOffset}, or 0
     * @param foundElsewhere whether the condition expects the key in another partition than that one
     * @param fencesOnlyLog whether the writer epoch is an exception, and applies only to the batch's log. Needs version 6 of the state
     */
    public record OfTopic(
            long foundLogId,
            boolean foundElsewhere,
            @Nullable TopicKey key,
            boolean fencesOnlyLog) {
        private static final int FOUND_ELSEWHERE = 1;
        private static final int FENCES_ONLY_LOG = 2;

        public OfTopic(long foundLogId, boolean foundElsewhere, @Nullable TopicKey key) {
            this(foundLogId, foundElsewhere, key, false);
        }

        private byte flags() {
            return (byte) ((foundElsewhere ? FOUND_ELSEWHERE : 0) | (fencesOnlyLog ? FENCES_ONLY_LOG : 0));
        }
    }

    /**
     * The idempotency key of the records that a topic has spread over its partitions. Each partition also stores it for its own batch.
     *
     * @param placement says how the records were spread. It takes the place of {@link FirstAppend#firstOffset}
     * @param repeat whether the key was already in use when the records were spread, so that they were spread as in the first append
     */
    public record TopicKey(Idempotency whole, long placement, boolean repeat) {}

    /**
     * The newest record of a key must have a certain offset.
     *
     * @param writeCount the value of {@code Keys.writeCount} before {@code foundOffset} was looked up
     */
    public record Condition(int fingerprint, long expectedOffset, long foundOffset, long writeCount) {}

    /**
     * The outcome of comparing keys with the versions that a batch names. It counts if none of the keys has been written since.
     *
     * @param writeCount as in {@link Condition}
     * @param failed the position in {@code keys} of one that has another version, or {@link #ALL_HOLD}
     * @param foundOffset that of the value of the failed key, or {@link #ABSENT}
     */
    public record Versions(List<VersionedKey> keys, long writeCount, int failed, long foundOffset) {
        public static final int MAX_KEYS = 100;
        public static final int ALL_HOLD = -1;

        public Versions {
            keys = List.copyOf(keys);
        }

        /** Returns the most that this many versions add to the encoded size. */
        public static int sizeBytes(int keys) {
            return keys == 0 ? 0 : EXTENDED_BYTES + VERSIONS_BYTES + keys * VERSION_BYTES;
        }
    }

    /** If {@code ofTopic}, the writes to all partitions count, and otherwise those to the log of the batch. */
    public record VersionedKey(int fingerprint, boolean ofTopic) {}

    /**
     * The batch must not be appended if its idempotency key is in use. {@link FirstAppend} describes the hashes.
     *
     * @param storedEnd the end of {@code Keys.idempotencyLog} before the id was looked up there, or 0 without that log
     * @param earlier what was found there
     */
    public record Idempotency(
            KeyHash id,
            long contentHash,
            long storedEnd,
            @Nullable FirstAppend earlier) {}

    /** Returns a short hash of a key. If two keys have the same one, a lookup may be repeated needlessly. */
    public static int fingerprint(ByteBuffer key) {
        CRC32C crc = new CRC32C();
        crc.update(key.duplicate());
        return (int) crc.getValue();
    }

    /** Also drops the home size. The state is then more cautious, but no less exact. */
    public KeyChecks withoutFingerprints() {
        return new KeyChecks(null, condition, idempotency, topic, 0, versions, routedBy);
    }

    /** Returns whether the writer epoch of the batch applies to all partitions, if they are those of a declared topic. */
    public boolean fencesTopic() {
        return topic != null && !topic.fencesOnlyLog;
    }

    boolean needsVersion6() {
        return isExtended() || (topic != null && topic.fencesOnlyLog);
    }

    private boolean isExtended() {
        return homeSize != 0 || versions != null || routedBy != 0;
    }

    public boolean isEmpty() {
        return fingerprints == null && condition == null && idempotency == null && topic == null && !isExtended();
    }

    /** Returns the encoded size. */
    public int sizeBytes() {
        TopicKey key = topic == null ? null : topic.key;
        return isEmpty()
                ? 0
                : 1
                        + (fingerprints == null ? 0 : 4 + fingerprints.remaining())
                        + (condition == null ? 0 : CONDITION_BYTES)
                        + (idempotency == null ? 0 : IDEMPOTENCY_BYTES + earlierBytes(idempotency))
                        + (topic == null ? 0 : TOPIC_BYTES)
                        + (key == null ? 0 : TOPIC_KEY_BYTES + earlierBytes(key.whole))
                        + (versions != null
                                ? Versions.sizeBytes(versions.keys.size())
                                : isExtended() ? EXTENDED_BYTES : 0);
    }

    private static int earlierBytes(Idempotency key) {
        return key.earlier == null ? 0 : EARLIER_BYTES;
    }

    void writeTo(ByteBuffer target) {
        TopicKey key = topic == null ? null : topic.key;
        target.put((byte) ((fingerprints == null ? 0 : FINGERPRINTS)
                | (condition == null ? 0 : CONDITION)
                | (idempotency == null ? 0 : IDEMPOTENCY | (idempotency.earlier == null ? 0 : EARLIER))
                | (topic == null ? 0 : TOPIC)
                | (isExtended() ? EXTENDED : 0)
                | (key == null ? 0 : TOPIC_KEY | (key.whole.earlier == null ? 0 : TOPIC_EARLIER))));
        if (fingerprints != null) {
            target.putInt(fingerprints.remaining()).put(fingerprints.duplicate());
        }
        if (condition != null) {
            target.putInt(condition.fingerprint)
                    .putLong(condition.expectedOffset)
                    .putLong(condition.foundOffset)
                    .putLong(condition.writeCount);
        }
        if (idempotency != null) {
            write(target, idempotency);
        }
        if (topic != null) {
            target.putLong(topic.foundLogId).put(topic.flags());
        }
        if (key != null) {
            write(target, key.whole);
            target.putLong(key.placement).put((byte) (key.repeat ? 1 : 0));
        }
        if (isExtended()) {
            target.putInt(homeSize).putInt(routedBy).put((byte) (versions == null ? 0 : versions.keys.size()));
        }
        if (versions != null) {
            versions.keys.forEach(each -> target.putInt(each.fingerprint).put((byte) (each.ofTopic ? 1 : 0)));
            target.putLong(versions.writeCount).putInt(versions.failed).putLong(versions.foundOffset);
        }
    }

    private static void write(ByteBuffer target, Idempotency key) {
        key.id.writeTo(target).putLong(key.contentHash).putLong(key.storedEnd);
        if (key.earlier != null) {
            key.earlier.writeFields(target);
        }
    }

    static KeyChecks read(Bytes source) throws MalformedException {
        int parts = source.u8();
        if (parts == 0
                || lacks(parts, EARLIER, IDEMPOTENCY)
                || lacks(parts, TOPIC_KEY, TOPIC | IDEMPOTENCY)
                || lacks(parts, TOPIC_EARLIER, TOPIC_KEY)) {
            throw new MalformedException("append item: the checks of its keys have the flags " + parts);
        }
        ByteBuffer fingerprints = (parts & FINGERPRINTS) == 0 ? null : source.view();
        if (fingerprints != null && fingerprints.remaining() % Integer.BYTES != 0) {
            throw new MalformedException("append item: " + fingerprints.remaining() + " bytes of fingerprints");
        }
        var checks = new KeyChecks(
                fingerprints,
                (parts & CONDITION) == 0 ? null : new Condition(source.i32(), source.i64(), source.i64(), source.i64()),
                (parts & IDEMPOTENCY) == 0 ? null : readKey(source, (parts & EARLIER) != 0),
                (parts & TOPIC) == 0 ? null : readTopic(source, parts));
        return (parts & EXTENDED) == 0 ? checks : checks.readExtension(source);
    }

    private KeyChecks readExtension(Bytes source) throws MalformedException {
        int size = source.i32();
        int routed = source.i32();
        List<VersionedKey> keys = new ArrayList<>();
        for (int left = source.u8(); left > 0; left--) {
            keys.add(new VersionedKey(source.i32(), CommandDecoder.flag(source)));
        }
        if (size < 0 || routed < 0 || (size == 0 && routed == 0 && keys.isEmpty())) {
            throw new MalformedException(
                    "append item: the sizes " + size + " and " + routed + " with " + keys.size() + " versions");
        }
        Versions found = keys.isEmpty() ? null : new Versions(keys, source.i64(), source.i32(), source.i64());
        return new KeyChecks(fingerprints, condition, idempotency, topic, size, found, routed);
    }

    private static boolean lacks(int parts, int part, int needed) {
        return (parts & part) != 0 && (parts & needed) != needed;
    }

    private static OfTopic readTopic(Bytes source, int parts) throws MalformedException {
        long foundLogId = source.i64();
        int flags = source.u8();
        if (flags > (OfTopic.FOUND_ELSEWHERE | OfTopic.FENCES_ONLY_LOG)) {
            throw new MalformedException("append item: its topic has the flags " + flags + ", expected 0 to 3");
        }
        return new OfTopic(
                foundLogId,
                (flags & OfTopic.FOUND_ELSEWHERE) != 0,
                (parts & TOPIC_KEY) == 0
                        ? null
                        : new TopicKey(
                                readKey(source, (parts & TOPIC_EARLIER) != 0),
                                source.i64(),
                                CommandDecoder.flag(source)),
                (flags & OfTopic.FENCES_ONLY_LOG) != 0);
    }

    private static Idempotency readKey(Bytes source, boolean hasEarlier) {
        var id = new KeyHash(source.i64(), source.i64());
        return new Idempotency(id, source.i64(), source.i64(), hasEarlier ? FirstAppend.readFields(id, source) : null);
    }
}
