package io.walnut.client;

import java.util.Optional;

/**
 * A key as {@link Walnut#getVersioned} has found it.
 *
 * @param newest empty if the key is absent
 * @param version an opaque text for {@link AppendCondition#keyUnchanged(String...)}, which an absent key has too. Empty before an upgrade
 *     to 0.6.0 is finalized
 */
public record VersionedValue(Optional<TopicRecord> newest, String version) {
    /** Returns the value of the key, or empty if it is absent. */
    public Optional<byte[]> value() {
        return newest.map(found -> found.record().value());
    }
}
