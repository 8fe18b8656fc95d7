package io.walnut.wal.logs;

import io.walnut.wal.logs.check.Violations;
import java.util.Map;
import java.util.NavigableMap;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The users and ACLs that operators manage at run time, as pairs of texts. The node gives them their meaning. Thread-safe, and a reader
 * sees each change completely or not at all.
 */
public final class AccessTable {

    /** The maximum length of a key or value, in UTF-8 bytes. */
    public static final int MAX_TEXT_BYTES = 65_535;

    /** An estimate of the heap that an entry takes apart from its characters. */
    private static final int ENTRY_BYTES = 130;

    private final NavigableMap<String, String> entries = new TreeMap<>();
    private volatile Object version = new Object();
    private volatile long heapBytes;

    /** Sets each key to its value, or removes it if the value is empty. */
    public synchronized void change(Map<String, String> changes) {
        long bytes = heapBytes;
        for (Map.Entry<String, String> change : changes.entrySet()) {
            String key = change.getKey();
            String value = change.getValue();
            String old = value.isEmpty() ? entries.remove(key) : entries.put(key, value);
            bytes += heapBytes(key, value) - (old == null ? 0 : heapBytes(key, old));
        }
        heapBytes = bytes;
        version = new Object();
    }

    /** Returns a token that identifies the current contents. It is replaced after each change, and is never shared with another table. */
    public Object version() {
        return version;
    }

    /** Returns a copy of the entries whose keys have a prefix. */
    public synchronized SortedMap<String, String> startingWith(String prefix) {
        SortedMap<String, String> found = new TreeMap<>();
        for (Map.Entry<String, String> entry : entries.tailMap(prefix, true).entrySet()) {
            if (!entry.getKey().startsWith(prefix)) {
                break;
            }
            found.put(entry.getKey(), entry.getValue());
        }
        return found;
    }

    public synchronized boolean hasPrefix(String prefix) {
        String first = entries.ceilingKey(prefix);
        return first != null && first.startsWith(prefix);
    }

    /** Returns the value of a key, which is empty if there is no such entry. */
    public synchronized String get(String key) {
        return entries.getOrDefault(key, "");
    }

    public long heapBytes() {
        return heapBytes;
    }

    /** Returns how much an entry adds to {@link #heapBytes()}. */
    public static long heapBytes(String key, String value) {
        return value.isEmpty() ? 0 : ENTRY_BYTES + key.length() + value.length();
    }

    public synchronized void checkInvariants(Violations violations) {
        long bytes = 0;
        for (Map.Entry<String, String> entry : entries.entrySet()) {
            violations.check(!entry.getValue().isEmpty(), "each user and ACL has a value");
            bytes += heapBytes(entry.getKey(), entry.getValue());
        }
        violations.checkEqual(heapBytes, bytes, "the heap of users and ACLs is counted");
    }
}
