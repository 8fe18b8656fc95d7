package io.walnut.node.keys;

import io.walnut.node.security.OwnerOnly;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.KeyHash;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Collections;
import java.util.function.LongPredicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * An immutable file with the offsets of the keys in a part of a log. docs/internals/format-logs.md describes its format.
 * The file is open only while it is read.
 *
 * @param history whether it has every offset of each key, and not only the newest
 */
record KeyFile(Path directory, Range range, boolean history, long entries) {
    private static final int BLOCK_BYTES = 4096;
    private static final int ENTRY_BYTES = KeyHash.BYTES + Long.BYTES;
    private static final int CHECKSUM_POSITION = BLOCK_BYTES - Integer.BYTES;
    private static final int BLOCK_ENTRIES = CHECKSUM_POSITION / ENTRY_BYTES;
    /** A smaller file is not synced, because it is quickly rebuilt if a power failure damages it. */
    private static final int SYNCED_ENTRIES = 1 << 18;
    /** Hashes are evenly distributed, so a search rarely needs more guesses. It then continues by bisection. */
    private static final int INTERPOLATIONS = 5;

    /** Follows the last block of a file that is known to have all its keys. Earlier releases neither write nor read it. */
    private static final String COMPLETE_MARK = "WKY2";

    private static final Pattern NAME =
            Pattern.compile(String.join("-", Collections.nCopies(6, "(\\d{1,18})")) + "\\.(keys|history)");

    /**
     * The records that a file covers. The times tell them from other records with the same offsets, as after a restore.
     *
     * @param lastAppendMs none of the records was appended later
     */
    record Range(long logId, long createdMs, long fromOffset, long toOffset, long lastAppendMs) {
        Range through(Range next) {
            return new Range(logId, createdMs, fromOffset, next.toOffset, Math.max(lastAppendMs, next.lastAppendMs));
        }

        private String name() {
            return logId + "-" + createdMs + "-" + fromOffset + "-" + toOffset + "-" + lastAppendMs;
        }
    }

    record Entry(KeyHash key, long offset) implements Comparable<Entry> {
        @Override
        public int compareTo(Entry other) {
            int byKey = key.compareTo(other.key);
            return byKey != 0 ? byKey : Long.compare(offset, other.offset);
        }
    }

    /** An iterator over sorted entries that returns null at the end. */
    interface Entries {
        @Nullable
        Entry next() throws IOException;
    }

    /** The file is missing, does not have the bytes that were written, or lacks keys. */
    static final class DamagedException extends IOException {
        private static final long serialVersionUID = 1L;
        final transient KeyFile file;

        DamagedException(KeyFile file, String problem) {
            super(file.path() + " " + problem);
            this.file = file;
        }
    }

    /** Returns the file with this path, or null if the name is not that of a complete file. */
    static @Nullable KeyFile parse(Path directory, String name) {
        Matcher match = NAME.matcher(name);
        if (!match.matches()) {
            return null;
        }
        long[] fields = IntStream.rangeClosed(1, 6)
                .mapToLong(group -> Long.parseLong(match.group(group)))
                .toArray();
        return new KeyFile(
                directory,
                new Range(fields[0], fields[1], fields[2], fields[3], fields[4]),
                match.group(7).equals("history"),
                fields[5]);
    }

    static KeyFile write(Path directory, Range range, boolean history, Entries entries) throws IOException {
        Files.createDirectories(directory, OwnerOnly.directory(directory));
        Path temporary = Files.createTempFile(directory, "", ".tmp");
        try (FileChannel channel = FileChannel.open(temporary, StandardOpenOption.WRITE)) {
            var out = new BufferedOutputStream(Channels.newOutputStream(channel), 16 * BLOCK_BYTES);
            long count = 0;
            for (Entry entry = entries.next(); entry != null; ) {
                long number = count / blockEntries();
                byte[] bytes = new byte[BLOCK_BYTES];
                ByteBuffer block = ByteBuffer.wrap(bytes);
                for (int i = 0; i < blockEntries() && entry != null; i++, count++) {
                    entry.key.writeTo(block).putLong(entry.offset);
                    entry = entries.next();
                }
                block.putInt(CHECKSUM_POSITION, checksum(range, number, block));
                out.write(bytes);
            }
            out.write(COMPLETE_MARK.getBytes(StandardCharsets.US_ASCII));
            out.flush();
            if (count >= SYNCED_ENTRIES) {
                channel.force(false);
            }
            KeyFile file = new KeyFile(directory, range, history, count);
            Files.move(temporary, file.path(), StandardCopyOption.ATOMIC_MOVE);
            return file;
        } finally {
            Files.deleteIfExists(temporary);
        }
    }

    private static int blockEntries() {
        return Threshold.KEY_BLOCK_ENTRIES.or(BLOCK_ENTRIES);
    }

    /** Includes the place of the block, so that a block from elsewhere does not pass. */
    private static int checksum(Range range, long number, ByteBuffer block) {
        CRC32C crc = new CRC32C();
        crc.update((range.name() + "/" + number).getBytes(StandardCharsets.US_ASCII));
        crc.update(block.slice(0, CHECKSUM_POSITION));
        return (int) crc.getValue();
    }

    Path path() {
        return directory.resolve(range.name() + "-" + entries + (history ? ".history" : ".keys"));
    }

    /** Returns whether this release has written the file, or a {@link KeyFileCheck} has found it complete. */
    boolean isMarkedComplete() throws IOException {
        try (FileChannel channel = channel(StandardOpenOption.READ)) {
            ByteBuffer mark = ByteBuffer.allocate(COMPLETE_MARK.length());
            int _ = channel.read(mark, endOfBlocks());
            return mark.flip().equals(StandardCharsets.US_ASCII.encode(COMPLETE_MARK));
        }
    }

    /** Needs no sync, because a file that loses its mark is only checked again. */
    void markComplete() throws IOException {
        try (FileChannel channel = channel(StandardOpenOption.WRITE)) {
            int _ = channel.write(StandardCharsets.US_ASCII.encode(COMPLETE_MARK), endOfBlocks());
        }
    }

    private long endOfBlocks() {
        return Math.ceilDiv(entries, blockEntries()) * BLOCK_BYTES;
    }

    Reader open() throws IOException {
        return new Reader(channel(StandardOpenOption.READ));
    }

    private FileChannel channel(StandardOpenOption mode) throws IOException {
        try {
            return FileChannel.open(path(), mode);
        } catch (NoSuchFileException e) {
            throw new DamagedException(this, "is missing");
        }
    }

    /** Either finds keys or supplies all entries. For one thread. */
    final class Reader implements Entries, Closeable {
        private final FileChannel channel;
        private final ByteBuffer block = ByteBuffer.allocate(BLOCK_BYTES);
        private long supplied;

        /** The number of the block that was loaded last, and the number of its entries. */
        private long current = -1;

        private int loaded;

        private Reader(FileChannel channel) {
            this.channel = channel;
        }

        /** Returns the newest offset of a key, or {@link KeyChecks#ABSENT}. */
        long find(KeyHash key) throws IOException {
            long position = countBefore(new Entry(key, Long.MAX_VALUE)) - 1;
            return position >= 0 && at(position).key.equals(key) ? at(position).offset : KeyChecks.ABSENT;
        }

        boolean contains(Entry entry) throws IOException {
            long position = countBefore(entry);
            return position < entries && at(position).equals(entry);
        }

        /** Passes on the offsets of a key that are in a range, for as long as the visitor returns true. */
        void visit(KeyHash key, long from, long to, boolean backwards, LongPredicate visitor) throws IOException {
            long position = backwards ? countBefore(new Entry(key, to)) - 1 : countBefore(new Entry(key, from));
            for (; position >= 0 && position < entries; position += backwards ? -1 : 1) {
                Entry entry = at(position);
                if (!entry.key.equals(key)
                        || entry.offset < from
                        || entry.offset >= to
                        || !visitor.test(entry.offset)) {
                    return;
                }
            }
        }

        /** Returns the number of entries that sort before {@code wanted}, which need not be in the file. */
        private long countBefore(Entry wanted) throws IOException {
            if (current >= 0 && wanted.compareTo(entry(0)) > 0 && wanted.compareTo(entry(loaded - 1)) <= 0) {
                return countBeforeInBlock(wanted);
            }
            long low = 0;
            long high = Math.ceilDiv(entries, blockEntries()) - 1;
            double lowHash = -0x1p63;
            double highHash = 0x1p63;
            for (int guess = 0; low <= high; guess++) {
                double share = guess < INTERPOLATIONS && lowHash < highHash
                        ? (wanted.key.high() - lowHash) / (highHash - lowHash)
                        : 0.5;
                long number = Math.clamp(low + (long) (share * (high - low + 1)), low, high);
                Entry last = entry(load(number) - 1);
                Entry first = entry(0);
                if (wanted.compareTo(first) <= 0) {
                    high = number - 1;
                    highHash = (double) first.key.high();
                } else if (wanted.compareTo(last) > 0) {
                    low = number + 1;
                    lowHash = (double) last.key.high();
                } else {
                    return countBeforeInBlock(wanted);
                }
            }
            return Math.min(entries, low * blockEntries());
        }

        private long countBeforeInBlock(Entry wanted) {
            int count = 0;
            while (block.getLong(count * ENTRY_BYTES) < wanted.key.high()
                    || entry(count).compareTo(wanted) < 0) {
                count++;
            }
            return current * blockEntries() + count;
        }

        private Entry at(long position) throws IOException {
            int _ = load(position / blockEntries());
            return entry((int) (position % blockEntries()));
        }

        @Override
        public @Nullable Entry next() throws IOException {
            return supplied == entries ? null : at(supplied++);
        }

        /** Reads and verifies a block, and returns the number of its entries. */
        private int load(long number) throws IOException {
            if (number == current) {
                return loaded;
            }
            current = -1;
            for (block.clear(); block.hasRemaining(); ) {
                if (channel.read(block, number * BLOCK_BYTES + block.position()) < 0) {
                    throw new DamagedException(KeyFile.this, "ends in block " + number);
                }
            }
            if (block.getInt(CHECKSUM_POSITION) != checksum(range, number, block)) {
                throw new DamagedException(KeyFile.this, "has a wrong checksum in block " + number);
            }
            current = number;
            loaded = (int) Math.min(blockEntries(), entries - number * blockEntries());
            return loaded;
        }

        private Entry entry(int number) {
            return new Entry(KeyHash.read(block.position(number * ENTRY_BYTES)), block.getLong());
        }

        @Override
        public void close() throws IOException {
            channel.close();
        }
    }
}
