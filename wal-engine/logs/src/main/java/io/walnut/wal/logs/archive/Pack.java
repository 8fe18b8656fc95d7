package io.walnut.wal.logs.archive;

import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/**
 * An immutable object with archived records. Its content does not depend on its name, so it can be copied.
 *
 * @param history the history id of the cluster that owns the object. No other cluster may delete it
 * @param crc32c of the whole object
 */
public record Pack(PackId id, String history, int bytes, int crc32c) {
    private static final Pattern HISTORY = Pattern.compile("[0-9A-Za-z-]{1,64}");

    /**
     * The last history id that passed validation. Nearly all packs of a cluster have the same one, and a list creates millions of packs, so
     * this avoids validating it each time.
     */
    private static volatile String lastHistory = "0";

    public Pack {
        history = history.equals(lastHistory) ? history : checkHistory(history);
        if (bytes < 1) {
            throw new IllegalArgumentException("a pack of " + bytes + " bytes, expected 1 or more");
        }
    }

    /** Returns a history id if it can be a part of an object's name, and throws otherwise. */
    public static String checkHistory(String history) {
        if (!HISTORY.matcher(history).matches()) {
            throw new IllegalArgumentException("a history id must match " + HISTORY);
        }
        lastHistory = history;
        return history;
    }

    /** Returns the start of the names of all packs that a cluster owns. */
    public static String prefix(String history) {
        return "packs/" + history + "/";
    }

    /** Returns the name of the object in the store. */
    public String name() {
        return prefix(history) + id.fileName();
    }

    /** Returns whether these bytes have the length and the checksum of this pack. */
    public boolean hasContent(byte[] content) {
        CRC32C crc = new CRC32C();
        crc.update(content);
        return content.length == bytes && (int) crc.getValue() == crc32c;
    }

    /** Returns the copy of this pack that another cluster owns. */
    public Pack ownedBy(String otherHistory) {
        return new Pack(id, otherHistory, bytes, crc32c);
    }
}
