package io.walnut.wal.store;

import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.WalException;
import io.walnut.wal.WalIoException;
import io.walnut.wal.WalStorageFullException;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.io.StorageFullException;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.NewerImageException;
import io.walnut.wal.logs.image.ImageCapture;
import io.walnut.wal.logs.machine.IndexMaintenance;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The images of the index, stored next to the segments. {@code <LSN>.index} is the state after all commands below that LSN.
 * Big endian:
 *
 * <pre>
 *  "WALNUTIX" | version u32 | crc32c u32 of the LSN | LSN i64 | image of the named logs, with its own checksum
 * </pre>
 *
 * An image is written under a temporary name, synced and renamed. The two newest ones are kept in case one is damaged; an
 * image that is known to be damaged does not count.
 */
final class ImageFiles {
    private static final Logger LOG = LoggerFactory.getLogger(ImageFiles.class);
    private static final long MAGIC = 0x57414c4e55544958L; // "WALNUTIX"
    private static final int VERSION = 1;
    private static final int HEADER_BYTES = 24;
    private static final int KEPT = 2;
    private static final int DIGITS = 20;
    private static final String SUFFIX = ".index";
    private static final String TEMPORARY = "index.tmp";
    private static final int PART_BYTES = 1 << 20;

    private final Storage storage;
    private final Set<Long> damaged = new HashSet<>();
    private long newestBytes; // length of the newest good image

    ImageFiles(Storage storage) {
        this.storage = storage;
    }

    /** The index after all commands below {@code nextLsn}. */
    record Loaded(long nextLsn, LogStateMachine state) {}

    /** Reads the newest good image. Damaged ones are logged, and are deleted only when another image is written. */
    Optional<Loaded> newest() throws WalException {
        for (long lsn : newestFirst()) {
            try {
                return Optional.of(read(lsn));
            } catch (MalformedException e) {
                damaged.add(lsn);
                LOG.warn(
                        "image {} in {} is damaged; trying the one before it: {}",
                        name(lsn),
                        storage.describe(),
                        e.getMessage());
            } catch (WalException e) {
                throw e;
            } catch (IOException e) { // not a sign of damage
                throw new WalIoException("cannot read " + name(lsn) + " in " + storage.describe() + ": " + e, e);
            }
        }
        return Optional.empty();
    }

    /**
     * Returns the LSN of the older of the two images. The WAL is needed from there on in case the newer image is damaged.
     * Empty if there are fewer than two images; then the whole WAL is needed.
     */
    Optional<Long> olderLsn() throws WalException {
        List<Long> kept = kept();
        return kept.size() < KEPT ? Optional.empty() : Optional.of(kept.getLast());
    }

    private List<Long> kept() throws WalException {
        return newestFirst().stream()
                .filter(lsn -> !damaged.contains(lsn))
                .limit(KEPT)
                .toList();
    }

    private List<Long> newestFirst() throws WalException {
        try {
            return storage.list().stream()
                    .map(ImageFiles::lsn)
                    .filter(lsn -> lsn >= 0)
                    .sorted(Comparator.reverseOrder())
                    .toList();
        } catch (IOException e) {
            throw new WalIoException("cannot list " + storage.describe() + ": " + e, e);
        }
    }

    /**
     * Returns whether there is an image from {@code fromLsn} to {@code toLsn}, both inclusive, that is not known to be
     * damaged.
     */
    boolean existsBetween(long fromLsn, long toLsn) throws WalException {
        return newestFirst().stream().anyMatch(lsn -> lsn >= fromLsn && lsn <= toLsn && !damaged.contains(lsn));
    }

    private Loaded read(long lsn) throws IOException, MalformedException {
        try (StorageFile file = storage.open(name(lsn), false);
                DataInputStream in = new DataInputStream(new BufferedInputStream(new FileInput(file), PART_BYTES))) {
            if (in.readLong() != MAGIC) {
                throw new MalformedException("it does not start with WALNUTIX");
            }
            int version = in.readInt();
            int crc = in.readInt();
            long stored = in.readLong();
            if (version > VERSION && crc == crc(stored) && stored == lsn) {
                throw newer(lsn, "version " + version + ", this program supports up to " + VERSION);
            }
            if (version != VERSION || crc != crc(stored) || stored != lsn) {
                throw new MalformedException("version " + version + ", LSN " + stored + "; expected version " + VERSION
                        + ", LSN " + lsn + " and its checksum");
            }
            Loaded loaded = new Loaded(lsn, LogStateMachine.load(in));
            for (String indexFile : indexFiles(lsn)) {
                if (IndexMaintenance.isLoadedWithImage(indexFile) && !IndexMaintenance.isLoadable(indexFile, storage)) {
                    throw new MalformedException(
                            "its index file " + indexFile + " is damaged or missing, and so is the copy");
                }
            }
            newestBytes = file.length();
            return loaded;
        } catch (NewerImageException e) {
            throw newer(lsn, e.getMessage());
        } catch (EOFException e) {
            throw new MalformedException("it ends within its header");
        }
    }

    /** A newer version is not treated as damage, because then the next image would replace the file. */
    private UnsupportedVersionException newer(long lsn, @Nullable String found) {
        return new UnsupportedVersionException(
                storage.describe() + ": " + name(lsn) + ": " + found + "; nothing was changed");
    }

    /** Returns the length of the newest image, or 0 if there is none. */
    long newestBytes() {
        return newestBytes;
    }

    /** Returns the index files that the images name, as far as their beginnings are readable. */
    Set<String> indexFiles() throws IOException {
        Set<String> names = new HashSet<>();
        for (long lsn : newestFirst()) {
            try {
                names.addAll(indexFiles(lsn));
            } catch (MalformedException | EOFException e) {
                LOG.debug("image {} in {} is damaged", name(lsn), storage.describe(), e);
            }
        }
        return names;
    }

    private List<String> indexFiles(long lsn) throws IOException, MalformedException {
        try (StorageFile file = storage.open(name(lsn), false);
                InputStream in = new FileInput(file)) {
            in.skipNBytes(HEADER_BYTES);
            return LogStateMachine.filesOf(in);
        }
    }

    /** Secures what an image refers to: the commands below an LSN, and its index files. */
    interface Dependencies {
        void secure(long nextLsn, ImageCapture image) throws IOException;
    }

    /**
     * Saves an image of the applier's index, and returns its LSN. It is durable on return. Older images, except the one before
     * it, are deleted only after that. Commands are applied meanwhile.
     *
     * @param dependencies called before the image gets its name, so that it has no commands that the WAL can still lose
     * @throws WalStorageFullException if the disk has no space for it; the existing images are kept
     */
    long write(StoreApplier applier, Dependencies dependencies) throws WalException {
        String what = "save an image of the named logs in " + storage.describe() + "; the existing images are kept: ";
        try {
            return replaceOldest(applier, dependencies);
        } catch (WalException | RuntimeException | Error e) {
            deleteTemporary(e);
            throw e;
        } catch (StorageFullException e) {
            deleteTemporary(e);
            throw new WalStorageFullException("no disk space to " + what + e.getMessage(), e);
        } catch (IOException e) {
            deleteTemporary(e);
            throw new WalIoException("cannot " + what + e, e);
        }
    }

    /** Deletes the partial file of a failed attempt, so that it does not take up space on a full disk. */
    private void deleteTemporary(Throwable reason) {
        try {
            if (storage.exists(TEMPORARY)) {
                storage.delete(TEMPORARY);
            }
        } catch (IOException e) {
            reason.addSuppressed(e);
        }
    }

    private long replaceOldest(StoreApplier applier, Dependencies dependencies) throws IOException {
        if (storage.exists(TEMPORARY)) {
            storage.delete(TEMPORARY);
        }
        long bytes;
        StoreApplier.Captured captured = applier.capture();
        long nextLsn = captured.nextLsn();
        try (ImageCapture image = captured.image()) {
            try (StorageFile file = storage.create(TEMPORARY)) {
                FileOutput output = new FileOutput(file);
                DataOutputStream out = new DataOutputStream(new BufferedOutputStream(output, PART_BYTES));
                out.writeLong(MAGIC);
                out.writeInt(VERSION);
                out.writeInt(crc(nextLsn));
                out.writeLong(nextLsn);
                image.writeTo(out);
                out.flush();
                file.sync();
                bytes = output.at;
            }
            dependencies.secure(nextLsn, image);
        }
        storage.rename(TEMPORARY, name(nextLsn));
        storage.syncDirectory();
        damaged.remove(nextLsn);
        newestBytes = bytes;
        List<Long> kept = kept();
        for (long lsn : newestFirst()) {
            if (!kept.contains(lsn)) {
                storage.delete(name(lsn));
            }
        }
        return nextLsn;
    }

    private static int crc(long lsn) {
        CRC32C crc = new CRC32C();
        crc.update(ByteBuffer.allocate(Long.BYTES).putLong(0, lsn));
        return (int) crc.getValue();
    }

    /** Returns the LSN of an image, or -1 if the file name is not that of an image. Such files are left alone. */
    private static long lsn(String name) {
        if (name.length() != DIGITS + SUFFIX.length() || !name.endsWith(SUFFIX)) {
            return -1;
        }
        try {
            long lsn = Long.parseLong(name.substring(0, DIGITS));
            return name.equals(name(lsn)) ? lsn : -1; // parseLong accepts a sign
        } catch (NumberFormatException e) {
            return -1;
        }
    }

    private static String name(long lsn) {
        return String.format(Locale.ROOT, "%020d%s", lsn, SUFFIX);
    }

    private static final class FileOutput extends OutputStream {
        private final StorageFile file;
        private long at;

        FileOutput(StorageFile file) {
            this.file = file;
        }

        @Override
        public void write(int b) throws IOException {
            write(new byte[] {(byte) b}, 0, 1);
        }

        @Override
        public void write(byte[] source, int from, int length) throws IOException {
            file.write(ByteBuffer.wrap(source, from, length), at);
            at += length;
        }
    }

    private static final class FileInput extends InputStream {
        private final StorageFile file;
        private long at;

        FileInput(StorageFile file) {
            this.file = file;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
        }

        @Override
        public int read(byte[] target, int from, int length) throws IOException {
            int read = file.read(ByteBuffer.wrap(target, from, length), at);
            at += read;
            return read == 0 && length > 0 ? -1 : read;
        }
    }
}
