package io.walnut.node.raft.vote;

import java.util.UUID;

/**
 * Where a Raft group comes from, encoded in its id. An empty member needs the correct id to take part at all, so
 * no mistake in its configuration can hide the kind from it. The special ids are UUIDs of version 8 with a fixed first half.
 */
public enum RaftGroupKind {
    /** All members began empty. */
    ORDINARY,
    /** The only member runs inside a service and has no port. */
    EMBEDDED,
    /** An embedded group whose promotion has begun. Nothing may run on its directory. */
    PROMOTING,
    /** The first member began with records, from embedded logs or a backup. Empty members must not outvote it. */
    PROMOTED;

    /** The name of the member of an embedded group. */
    public static final String EMBEDDED_MEMBER = "embedded";

    private static final long MARK = 0x77616c6e_7574_8000L; // "walnut", version 8
    private static final long VARIANT = Long.MIN_VALUE;

    public static final UUID EMBEDDED_ID = new UUID(MARK + 1, VARIANT);
    public static final UUID PROMOTING_ID = new UUID(MARK + 2, VARIANT);

    public static RaftGroupKind of(UUID groupId) {
        if (groupId.equals(EMBEDDED_ID)) {
            return EMBEDDED;
        }
        if (groupId.equals(PROMOTING_ID)) {
            return PROMOTING;
        }
        return groupId.getMostSignificantBits() == MARK ? PROMOTED : ORDINARY;
    }

    /** Returns a random id, so that two promoted directories can never meet in one group. */
    public static UUID newPromotedId() {
        return new UUID(MARK, UUID.randomUUID().getLeastSignificantBits());
    }
}
