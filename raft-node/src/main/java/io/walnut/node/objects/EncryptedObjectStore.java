package io.walnut.node.objects;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Encrypts the objects of another store. Names and lengths are not hidden. Without keys, it stores plaintext, and refuses encrypted
 * objects with an error that names their key.
 *
 * <p>A ranged read fetches less than 8 KiB more than it returns. It also needs the object's header, which is cached.
 */
final class EncryptedObjectStore implements ObjectStore {
    static final int HEADERS_BYTES = EncryptionHeader.BYTES + EncryptionHeader.STREAM_HEADER_BYTES;
    private static final int CACHED_HEADERS = 4096;
    private static final Duration CACHE_TIME = Duration.ofMinutes(5);

    private final ObjectStore store;
    private final @Nullable Supplier<EncryptionKeys> keys;
    private final boolean readUnencrypted;
    private final Cache<String, byte[]> headers = CacheBuilder.newBuilder()
            .maximumSize(CACHED_HEADERS)
            .expireAfterWrite(CACHE_TIME)
            .build();

    EncryptedObjectStore(ObjectStore store, @Nullable Supplier<EncryptionKeys> keys, boolean readUnencrypted) {
        this.store = store;
        this.keys = keys;
        this.readUnencrypted = readUnencrypted || keys == null;
    }

    @Override
    public void put(String name, ByteBuffer content) throws IOException {
        store.put(name, keys == null ? content : keys.get().encrypt(name, content));
        headers.invalidate(name);
    }

    @Override
    public Optional<byte[]> get(String name) throws IOException {
        Optional<byte[]> object = store.get(name);
        EncryptionHeader header = object.isEmpty() ? null : header(name, object.get());
        if (header == null) {
            return object;
        }
        ByteBuffer stream = stream(object.get());
        if (stream.remaining() != header.streamBytes()) {
            throw new CorruptObjectException(
                    name + " has " + stream.remaining() + " bytes of ciphertext, expected " + header.streamBytes());
        }
        FetchedCiphertext fetched = new FetchedCiphertext(header.streamBytes(), stream, 0, stream);
        return Optional.of(keysFor(name, header).decrypt(name, header, fetched, 0, (int) header.plaintextBytes()));
    }

    @Override
    public byte[] get(String name, long offset, int length) throws IOException {
        ObjectArguments.checkRange(offset, length);
        byte[] cached = headers.getIfPresent(name);
        if (cached != null) {
            try {
                return getRange(name, cached, offset, length);
            } catch (CorruptObjectException e) {
                headers.invalidate(name); // another process may have stored the object again
            }
        }
        byte[] beginning = store.get(name, 0, HEADERS_BYTES);
        byte[] bytes = getRange(name, beginning, offset, length);
        headers.put(name, beginning);
        return bytes;
    }

    private byte[] getRange(String name, byte[] beginning, long offset, int length) throws IOException {
        EncryptionHeader header = header(name, beginning);
        if (header == null) {
            return store.get(name, offset, length);
        }
        EncryptionKeys current = keysFor(name, header);
        int available = Math.clamp(header.plaintextBytes() - offset, 0, length);
        if (available == 0) {
            return new byte[0];
        }
        long from = header.segmentStart(offset);
        byte[] segments = store.get(
                name, EncryptionHeader.BYTES + from, (int) (header.segmentEnd(offset + available - 1) - from));
        FetchedCiphertext fetched =
                new FetchedCiphertext(header.streamBytes(), stream(beginning), from, ByteBuffer.wrap(segments));
        return current.decrypt(name, header, fetched, offset, available);
    }

    private static ByteBuffer stream(byte[] object) {
        return ByteBuffer.wrap(object).position(EncryptionHeader.BYTES);
    }

    /** Returns null for an unencrypted object that may be read. */
    private @Nullable EncryptionHeader header(String name, byte[] beginning) throws IOException {
        Optional<EncryptionHeader> header = EncryptionHeader.parse(name, beginning);
        if (header.isEmpty() && !readUnencrypted) {
            throw new CorruptObjectException(
                    name
                            + " is damaged or not encrypted. If a node archived it before encryption was turned on, set tier.encryption.read-unencrypted");
        }
        return header.orElse(null);
    }

    private EncryptionKeys keysFor(String name, EncryptionHeader header) throws IOException {
        if (keys == null) {
            throw new IOException(name + " is encrypted with key " + Integer.toUnsignedString(header.keyId())
                    + "; set tier.encryption.key-file to the file with that key");
        }
        return keys.get();
    }

    @Override
    public void list(String folder, Consumer<String> names) throws IOException {
        store.list(folder, names);
    }

    @Override
    public Optional<Instant> lastModified(String name) throws IOException {
        return store.lastModified(name);
    }

    @Override
    public void deleteWithoutTrace(String name) throws IOException {
        store.deleteWithoutTrace(name);
        headers.invalidate(name);
    }

    @Override
    public void delete(String name) throws IOException {
        store.delete(name);
        headers.invalidate(name);
    }

    @Override
    public void lock(String name, ObjectLock lock) throws IOException {
        store.lock(name, lock);
    }

    @Override
    public void requireExists() throws IOException {
        store.requireExists();
    }

    @Override
    public void close() {
        store.close();
    }

    @Override
    public String toString() {
        return store.toString();
    }
}
