package io.walnut.client;

import com.google.protobuf.ByteString;
import io.walnut.protocol.v1.Freshness;
import io.walnut.protocol.v1.RecordFilter;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Says which records to read, and optionally from which node. Immutable.
 *
 * <pre>{@code
 * walnut.read("orders", ReadOptions.from(100).max(10));
 * }</pre>
 *
 * <p>By default, a reader sees everything that was acknowledged before it began, and continues at another node if its own fails.
 * A reader that is pinned to a node with {@link #at} sees only what that node has applied.
 */
public final class ReadOptions {
    private final long from;
    private final long maxRecords;
    private final @Nullable String endpoint;
    final Freshness freshness;
    final RecordFilter filter;
    final Set<Gap.Kind> skipped;
    final Consumer<Gap> onGap;

    /** Null for a reader of a single log. Asked only at a record that a consumer of the whole topic skips. */
    private final @Nullable BooleanSupplier readsWholeTopic;

    private ReadOptions(
            long from,
            long maxRecords,
            @Nullable String endpoint,
            Freshness freshness,
            RecordFilter filter,
            Set<Gap.Kind> skipped,
            Consumer<Gap> onGap,
            @Nullable BooleanSupplier readsWholeTopic) {
        this.from = from;
        this.maxRecords = maxRecords;
        this.endpoint = endpoint;
        this.freshness = freshness;
        this.filter = filter;
        this.skipped = skipped;
        this.onGap = onGap;
        this.readsWholeTopic = readsWholeTopic;
    }

    /**
     * Reads all records from an offset on.
     *
     * @throws IllegalArgumentException if the offset is negative
     */
    public static ReadOptions from(long offset) {
        if (offset < 0) {
            throw new IllegalArgumentException("offset is " + offset + "; expected 0 or more");
        }
        return new ReadOptions(
                offset,
                Long.MAX_VALUE,
                null,
                Freshness.getDefaultInstance(),
                RecordFilter.getDefaultInstance(),
                EnumSet.of(Gap.Kind.COMPACTED),
                gap -> {},
                null);
    }

    /**
     * Limits the number of records.
     *
     * @throws IllegalArgumentException if the number is less than 1
     */
    public ReadOptions max(long records) {
        if (records < 1) {
            throw new IllegalArgumentException("max is " + records + "; expected 1 or more");
        }
        return new ReadOptions(from, records, endpoint, freshness, filter, skipped, onGap, readsWholeTopic);
    }

    /**
     * Pins the reader to one node. It reads what that node has applied, however old that is, unless {@link #after} or {@link
     * #notOlderThan} demands more. If the node fails, the reader waits for it,
     * up to the deadline of the client, instead of continuing at another one.
     *
     * @param node the node, as {@code host:port}
     * @throws IllegalArgumentException if the address is malformed
     */
    public ReadOptions at(String node) {
        return new ReadOptions(
                from, maxRecords, Endpoints.parseOne(node), freshness, filter, skipped, onGap, readsWholeTopic);
    }

    /**
     * Demands only that the reader sees a certain append, and everything before it in any log. A node that has applied the append
     * answers without asking the leader; any other catches up first.
     *
     * @param token from the acknowledgement of that append, which may come from another process
     * @throws IllegalArgumentException if the token is less than 1
     */
    public ReadOptions after(long token) {
        if (token < 1) {
            throw new IllegalArgumentException(
                    "the token is " + token + "; expected that of an acknowledgement, 1 or more");
        }
        return with(freshness.toBuilder().setToken(token));
    }

    /**
     * Demands only that the reader sees what was acknowledged at least this long ago. A node then asks the leader once in that time
     * instead of for each read.
     *
     * @throws IllegalArgumentException if the time is shorter than a millisecond
     */
    public ReadOptions notOlderThan(Duration staleness) {
        if (staleness.toMillis() < 1) {
            throw new IllegalArgumentException("the staleness is " + staleness + "; expected 1 ms or more");
        }
        return with(freshness.toBuilder().setMaxStalenessMs(staleness.toMillis()));
    }

    /** Reads only the records with this key. Unless the log {@linkplain LogSettings#withIndexKeys indexes its keys}, the node goes through all of it. */
    public ReadOptions key(byte[] key) {
        return with(filter.toBuilder().setKey(ByteString.copyFrom(key)));
    }

    /** Reads only the records whose keys begin with these bytes. */
    public ReadOptions keyPrefix(byte[] prefix) {
        return with(filter.toBuilder().setKeyPrefix(ByteString.copyFrom(prefix)));
    }

    /** Reads only the records that have this header, with this value. Can be called for up to 16 headers, which must all match. */
    public ReadOptions header(Header header) {
        return with(filter.toBuilder()
                .addHeaders(io.walnut.protocol.v1.Header.newBuilder()
                        .setName(header.name())
                        .setValue(ByteString.copyFrom(header.value()))));
    }

    /**
     * Reports the ranges that the reader skips. It always skips compacted ranges, and others if {@link #skipTrimmed} or {@link
     * #skipLost} says so.
     *
     * @param listener called in the thread that takes records, before that gets the first record after the gap
     */
    public ReadOptions onGap(Consumer<Gap> listener) {
        return new ReadOptions(from, maxRecords, endpoint, freshness, filter, skipped, listener, readsWholeTopic);
    }

    /** Skips records that were trimmed, instead of failing with {@link WalnutException.OffsetTrimmed}. */
    public ReadOptions skipTrimmed() {
        return with(Gap.Kind.TRIMMED);
    }

    /** Skips records that are damaged on every member, instead of failing with {@link WalnutException.ChecksumMismatch}. */
    public ReadOptions skipLost() {
        return with(Gap.Kind.LOST);
    }

    /** Returns the options for the rest of a read that has delivered some records. */
    ReadOptions resumedAt(long offset, long delivered) {
        long left = maxRecords == Long.MAX_VALUE ? maxRecords : maxRecords - delivered;
        return new ReadOptions(offset, left, endpoint, freshness, filter, skipped, onGap, readsWholeTopic);
    }

    boolean isPartOfTopic() {
        return readsWholeTopic != null;
    }

    boolean readsWholeTopic() {
        return readsWholeTopic != null && readsWholeTopic.getAsBoolean();
    }

    ReadOptions asPartOfTopic(BooleanSupplier isWhole) {
        return new ReadOptions(from, maxRecords, endpoint, freshness, filter, skipped, onGap, isWhole);
    }

    private ReadOptions with(Freshness.Builder changed) {
        return new ReadOptions(from, maxRecords, endpoint, changed.build(), filter, skipped, onGap, readsWholeTopic);
    }

    private ReadOptions with(RecordFilter.Builder changed) {
        return new ReadOptions(from, maxRecords, endpoint, freshness, changed.build(), skipped, onGap, readsWholeTopic);
    }

    private ReadOptions with(Gap.Kind kind) {
        Set<Gap.Kind> kinds = EnumSet.copyOf(skipped);
        kinds.add(kind);
        return new ReadOptions(from, maxRecords, endpoint, freshness, filter, kinds, onGap, readsWholeTopic);
    }

    /** Returns the offset of the first record to read. */
    public long from() {
        return from;
    }

    /** Returns the maximum number of records, or {@link Long#MAX_VALUE} if it is not limited. */
    public long maxRecords() {
        return maxRecords;
    }

    /** Returns the node that the reader is pinned to, if any. */
    public Optional<String> endpoint() {
        return Optional.ofNullable(endpoint);
    }
}
