package io.walnut.wal.internal.segment;

import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.io.UnknownOutcomeException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Small files that are read and written as a whole. */
public final class SmallFiles {
    private static final Logger LOG = LoggerFactory.getLogger(SmallFiles.class);
    private static final long MAX_BYTES = 1L << 30;

    private SmallFiles() {}

    public static ByteBuffer read(Storage storage, String name) throws IOException {
        try (StorageFile file = storage.open(name, false)) {
            long length = file.length();
            if (length > MAX_BYTES) {
                throw new IOException(name + " has " + length + " bytes, more than any such file");
            }
            ByteBuffer bytes = ByteBuffer.allocate((int) length).order(ByteOrder.LITTLE_ENDIAN);
            file.read(bytes, 0);
            return bytes.flip();
        }
    }

    /**
     * Replaces a file atomically. Durable on return.
     *
     * @throws UnknownOutcomeException if a power cut may leave the old file or the new one. After any other failure it is the old
     *     one
     */
    public static void replace(Storage storage, String temporary, String name, ByteBuffer bytes) throws IOException {
        write(storage, temporary, bytes);
        try {
            storage.rename(temporary, name);
            storage.syncDirectory();
        } catch (IOException e) {
            throw new UnknownOutcomeException("replacing " + name + " failed half way: " + e, e);
        }
    }

    /**
     * Writes a new file from several parts. Its bytes are durable on return, its directory entry is not. If this fails, there is
     * no such file.
     */
    public static void write(Storage storage, String name, ByteBuffer... parts) throws IOException {
        try {
            if (storage.exists(name)) {
                storage.delete(name);
            }
            try (StorageFile file = storage.create(name)) {
                long at = 0;
                for (ByteBuffer part : parts) {
                    file.write(part.duplicate(), at);
                    at += part.remaining();
                }
                file.sync();
            }
        } catch (IOException | RuntimeException | Error e) {
            deleteIfThere(storage, name, e);
            throw e;
        }
    }

    /** Deletes what a failed attempt has written, which a full disk needs back. */
    public static void deleteIfThere(Storage storage, String name, Throwable reason) {
        try {
            if (storage.exists(name)) {
                storage.delete(name);
            }
        } catch (IOException e) {
            reason.addSuppressed(e);
        }
    }

    /** Deletes a file that does no harm if it stays. */
    public static void deleteQuietly(Storage storage, String name) {
        try {
            storage.delete(name);
        } catch (IOException e) {
            LOG.warn("{} in {} is no longer used and cannot be deleted: {}", name, storage.describe(), e.toString());
        }
    }
}
