package io.walnut.node.raft.storage;

import io.walnut.node.files.DurableFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.apache.ratis.server.protocol.TermIndex;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The committed entries on both sides of each change of term. They give the term of an entry that can no longer be read, which a
 * repair needs in order to tell the committed entry from one that a deposed leader wrote at the same index. Stored in the file
 * {@code terms}:
 *
 * <pre>
 *  0        4        8
 *  +--------+--------+--------+--------+-- - -
 *  | CRC32C | "WTH1" | term 8 | index 8| further entries, in ascending order
 *  +--------+--------+--------+--------+-- - -
 * </pre>
 *
 * Little endian. The CRC covers everything after itself. The history may be incomplete: a member that lacks a part of it can
 * verify fewer copies, but never accepts a wrong one. A file that is missing or unusable therefore counts as empty. Thread-safe.
 */
public final class TermHistory {
    static final String FILE_NAME = "terms";
    /** Two for each election. Only the elections since the longest absent member left are ever needed. */
    static final int MAX_ENTRIES = 8192;

    private static final Logger LOG = LoggerFactory.getLogger(TermHistory.class);
    private static final int MAGIC = 0x31485457; // "WTH1"
    private static final int HEAD_BYTES = 8;
    private static final int ENTRY_BYTES = 16;

    /** They are read, recorded and stored together with the history. */
    public final TermFingerprints fingerprints;

    private final Path file;
    /** Held while the file is written, so that the thread that applies entries does not wait for the disk. */
    private final Object writing = new Object();

    // Guarded by this.
    private final NavigableMap<Long, TermIndex> entries = new TreeMap<>();
    private boolean changed;

    public TermHistory(Path groupDirectory) {
        this.file = groupDirectory.resolve(FILE_NAME);
        this.fingerprints = new TermFingerprints(groupDirectory);
    }

    /**
     * Reads the file, and durably forgets the entries from {@code logEnd} on. An operator may have cut them off, and the cluster
     * then commits other entries at their indexes.
     */
    public void open(long logEnd) throws IOException {
        fingerprints.open(logEnd);
        boolean cut;
        synchronized (this) {
            try {
                if (Files.exists(file)) {
                    read();
                }
            } catch (IOException e) {
                LOG.warn("{} is not usable and will be written again: {}", file, e.getMessage());
                changed = true;
            }
            cut = entries.ceilingKey(logEnd) != null;
            entries.tailMap(logEnd).clear();
            changed |= cut;
        }
        if (cut) {
            store();
        }
    }

    private void read() throws IOException {
        long size = Files.size(file);
        if (size < HEAD_BYTES || size > HEAD_BYTES + MAX_ENTRIES * ENTRY_BYTES || size % ENTRY_BYTES != HEAD_BYTES) {
            throw new IOException("it has the impossible length " + size);
        }
        ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(file)).order(ByteOrder.LITTLE_ENDIAN);
        if (bytes.getInt() != crc(bytes.duplicate()) || bytes.getInt() != MAGIC) {
            throw new IOException("its checksum or its format is wrong");
        }
        while (bytes.hasRemaining()) {
            TermIndex entry = TermIndex.valueOf(bytes.getLong(), bytes.getLong());
            entries.put(entry.getIndex(), entry);
        }
    }

    /** Records two entries that were applied one after the other, if their terms differ. Does no I/O. */
    public void applied(TermIndex previous, TermIndex next) {
        fingerprints.applied(previous, next);
        if (previous.getIndex() >= 0 && previous.getTerm() < next.getTerm()) {
            add(previous);
            add(next);
        }
    }

    private synchronized void add(TermIndex entry) {
        changed |= !entry.equals(entries.put(entry.getIndex(), entry));
        if (entries.size() > MAX_ENTRIES) {
            entries.pollFirstEntry();
        }
    }

    /** Returns the entries in {@code [from, to)} and the nearest one on each side. */
    public synchronized List<TermIndex> around(long from, long to) {
        long first = Objects.requireNonNullElse(entries.lowerKey(from), from);
        long last = Objects.requireNonNullElse(entries.ceilingKey(to), to);
        return List.copyOf(entries.subMap(first, true, last, true).values());
    }

    /** Returns up to {@code count} of the latest entries, in ascending order. */
    synchronized List<TermIndex> latest(int count) {
        return entries.descendingMap().values().stream().limit(count).toList().reversed();
    }

    /** Writes the file if the history has changed. Durable on return. */
    public void store() throws IOException {
        fingerprints.store();
        synchronized (writing) {
            ByteBuffer bytes;
            synchronized (this) {
                if (!changed) {
                    return;
                }
                changed = false;
                bytes = encode();
            }
            try {
                DurableFiles.replace(file, bytes);
            } catch (IOException e) {
                synchronized (this) {
                    changed = true;
                }
                throw e;
            }
        }
    }

    private ByteBuffer encode() {
        ByteBuffer bytes =
                ByteBuffer.allocate(HEAD_BYTES + entries.size() * ENTRY_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        bytes.putInt(0).putInt(MAGIC);
        entries.values().forEach(entry -> bytes.putLong(entry.getTerm()).putLong(entry.getIndex()));
        return bytes.flip().putInt(0, crc(bytes.duplicate().position(Integer.BYTES)));
    }

    private static int crc(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }
}
