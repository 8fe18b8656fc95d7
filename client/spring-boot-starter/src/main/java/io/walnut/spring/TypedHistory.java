package io.walnut.spring;

import io.walnut.client.AppendCondition;
import io.walnut.client.KeyHistory;
import java.util.List;
import java.util.stream.Stream;

/** The history of a key at one moment, from {@link WalnutTemplate#history}. Immutable. */
public final class TypedHistory<T> {
    private final byte[] key;
    private final List<Received<T>> records;
    private final String version;

    TypedHistory(byte[] key, List<Received<T>> records, String version) {
        this.version = version;
        this.key = key;
        this.records = records;
    }

    /** Returns the records, the oldest first. */
    public List<Received<T>> records() {
        return records;
    }

    /** Returns the values, the oldest first, without the records that delete the key. */
    public List<T> values() {
        return records.stream()
                .flatMap(record -> Stream.ofNullable(record.value()))
                .toList();
    }

    /** Returns an append condition that holds if no record was appended for the key since this history was read. */
    public AppendCondition unchanged() {
        if (!version.isEmpty()) {
            return AppendCondition.keyUnchanged(version);
        }
        return AppendCondition.keyUnchanged(
                key, KeyHistory.newest(records.stream().map(Received::source).toList()));
    }
}
