package io.walnut.node.objects;

import com.fasterxml.jackson.databind.util.ByteBufferBackedOutputStream;
import com.google.crypto.tink.Configuration;
import com.google.crypto.tink.InsecureSecretKeyAccess;
import com.google.crypto.tink.KeyStatus;
import com.google.crypto.tink.KeysetHandle;
import com.google.crypto.tink.Parameters;
import com.google.crypto.tink.StreamingAead;
import com.google.crypto.tink.TinkJsonProtoKeysetFormat;
import com.google.crypto.tink.streamingaead.PredefinedStreamingAeadParameters;
import com.google.crypto.tink.streamingaead.StreamingAeadConfig2026;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.security.OwnerOnly;
import io.walnut.pem.Pem;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.security.GeneralSecurityException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The content of a key file, which is a Tink keyset in JSON. The primary key encrypts, and all keys decrypt. Immutable. */
public final class EncryptionKeys {
    private static final Configuration TINK = StreamingAeadConfig2026.get();
    private static final Parameters TYPE = PredefinedStreamingAeadParameters.AES256_GCM_HKDF_4KB;
    private static final int STEP_BYTES = 16 << 10;

    private final Path file;
    private final KeysetHandle keyset;
    private final Map<Integer, StreamingAead> ciphers = new LinkedHashMap<>();

    private EncryptionKeys(Path file, KeysetHandle keyset) throws GeneralSecurityException {
        this.file = file;
        this.keyset = keyset;
        KeysetHandle.Entry _ = keyset.getPrimary(); // fails if there is none
        for (int i = 0; i < keyset.size(); i++) {
            KeysetHandle.Entry entry = keyset.getAt(i);
            if (!entry.getKey().getParameters().equals(TYPE)) {
                throw new GeneralSecurityException("unexpected type of key");
            }
            if (entry.getStatus().equals(KeyStatus.ENABLED)) {
                KeysetHandle single = KeysetHandle.newBuilder()
                        .addEntry(KeysetHandle.importKey(entry.getKey())
                                .withRandomId()
                                .makePrimary())
                        .setConfiguration(TINK)
                        .build();
                ciphers.put(entry.getId(), single.getPrimitive(TINK, StreamingAead.class));
            }
        }
    }

    public static EncryptionKeys read(Path file) throws IOException {
        String json;
        try {
            json = Pem.text(file);
        } catch (IOException e) {
            throw new IOException("cannot read the key file: " + e.getMessage(), e);
        }
        try {
            return new EncryptionKeys(
                    file, TinkJsonProtoKeysetFormat.parseKeyset(json, TINK, InsecureSecretKeyAccess.get()));
        } catch (GeneralSecurityException | RuntimeException e) {
            // Without the cause, which may quote the file.
            throw new IOException(
                    file + " is not a key file: " + likelyCause(json.strip())
                            + "; expected a Tink keyset of the type AES256_GCM_HKDF_4KB, as 'walnut key-file create' writes it");
        }
    }

    private static String likelyCause(String text) {
        if (text.isEmpty()) {
            return "it is empty";
        }
        if (!text.startsWith("{")) {
            return text.startsWith("-----") ? "it is in the PEM format" : "it does not begin with '{'";
        }
        if (!text.endsWith("}")) {
            return "it is cut off, or has other text after its last '}'";
        }
        if (text.chars().anyMatch(c -> c > '~')) {
            return "it has characters outside ASCII, such as the quotes of a word processor";
        }
        return text.contains("\"primaryKeyId\"")
                ? "its JSON or one of its keys is damaged"
                : "it has no field \"primaryKeyId\"";
    }

    /** Writes a new file with one key. Durable on return. Only the owner can read the file. */
    public static EncryptionKeys create(Path file) throws IOException {
        try {
            Files.createFile(file, OwnerOnly.file(file));
        } catch (FileAlreadyExistsException e) {
            throw new IOException(
                    file + " exists, and replacing it would lose its keys; use 'walnut key-file rotate' to add a key",
                    e);
        }
        return write(file, KeysetHandle.newBuilder().addEntry(newKey().makePrimary()));
    }

    /** Adds a new key to the file. */
    public EncryptionKeys add(boolean primary) throws IOException {
        return write(file, KeysetHandle.newBuilder(keyset).addEntry(primary ? newKey().makePrimary() : newKey()));
    }

    /** Makes another key of the file the primary one. */
    public EncryptionKeys use(String id) throws IOException {
        KeysetHandle.Builder changed = KeysetHandle.newBuilder(keyset);
        for (int i = 0; i < keyset.size(); i++) {
            if (Integer.toUnsignedString(keyset.getAt(i).getId()).equals(id)) {
                changed.getAt(i).makePrimary();
                return write(file, changed);
            }
        }
        throw new IllegalArgumentException(file + " has no key '" + id + "'; expected one of " + ids());
    }

    private static KeysetHandle.Builder.Entry newKey() {
        return KeysetHandle.generateEntryFromParameters(TYPE).withRandomId();
    }

    /** Replaces the file atomically. Keeps its owner and permissions, so that a node can still read it after root has changed it. */
    private static EncryptionKeys write(Path file, KeysetHandle.Builder keyset) throws IOException {
        Path target = file.toRealPath();
        Path directory = Objects.requireNonNull(target.getParent());
        Path fresh = Files.createTempFile(directory, target.getFileName() + ".", ".tmp");
        try {
            EncryptionKeys keys =
                    new EncryptionKeys(file, keyset.setConfiguration(TINK).build());
            Files.writeString(
                    fresh, TinkJsonProtoKeysetFormat.serializeKeyset(keys.keyset, TINK, InsecureSecretKeyAccess.get()));
            PosixFileAttributeView view = Files.getFileAttributeView(fresh, PosixFileAttributeView.class);
            if (view != null) {
                PosixFileAttributes old = Files.readAttributes(target, PosixFileAttributes.class);
                view.setOwner(old.owner());
                view.setGroup(old.group());
                view.setPermissions(old.permissions());
            }
            DurableFiles.syncTree(fresh);
            Files.move(fresh, target, StandardCopyOption.ATOMIC_MOVE);
            DurableFiles.syncDirectory(directory);
            return keys;
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot write the keys of " + file + ": " + e.getMessage(), e);
        } finally {
            Files.deleteIfExists(fresh);
        }
    }

    /** Returns the ids of all keys, oldest first. */
    public List<String> ids() {
        return ciphers.keySet().stream().map(Integer::toUnsignedString).toList();
    }

    public String primaryId() {
        return Integer.toUnsignedString(keyset.getPrimary().getId());
    }

    /** Fails unless the file has the key with which {@code subject} is encrypted. */
    public void require(String id, String subject) throws IOException {
        if (!ids().contains(id)) {
            throw new IOException(subject + " is encrypted with key " + id + ", but " + file + " has only the keys "
                    + ids() + "; use the newest version of the key file with which it was written");
        }
    }

    /** Returns the whole encrypted object. */
    ByteBuffer encrypt(String name, ByteBuffer plaintext) throws IOException {
        EncryptionHeader header = new EncryptionHeader(keyset.getPrimary().getId(), plaintext.remaining());
        ByteBuffer object = ByteBuffer.allocate(Math.toIntExact(EncryptionHeader.BYTES + header.streamBytes()))
                .put(header.encode());
        try (OutputStream out = cipher(name, header)
                .newEncryptingStream(new ByteBufferBackedOutputStream(object), header.associatedData(name))) {
            byte[] step = new byte[STEP_BYTES];
            for (ByteBuffer left = plaintext.duplicate(); left.hasRemaining(); ) {
                int length = Math.min(step.length, left.remaining());
                left.get(step, 0, length);
                out.write(step, 0, length);
            }
        } catch (GeneralSecurityException e) {
            throw new IOException("cannot encrypt " + name + ": " + e.getMessage(), e);
        }
        return object.flip();
    }

    /** Authenticates and returns a range that lies within the plaintext. */
    byte[] decrypt(String name, EncryptionHeader header, FetchedCiphertext stream, long offset, int length)
            throws IOException {
        StreamingAead cipher = cipher(name, header);
        byte[] plaintext = new byte[length];
        try (SeekableByteChannel in = cipher.newSeekableDecryptingChannel(stream, header.associatedData(name))) {
            // Tink authenticates an empty plaintext only on an attempt to read from it.
            ByteBuffer target = ByteBuffer.wrap(length == 0 ? new byte[1] : plaintext);
            in.position(offset);
            while (target.hasRemaining() && in.read(target) > 0) {}
            if (target.position() != length) {
                throw new EOFException();
            }
            return plaintext;
        } catch (GeneralSecurityException | IOException e) {
            throw new CorruptObjectException(
                    name + " does not match its authentication tags; it was damaged, changed or renamed");
        }
    }

    private StreamingAead cipher(String name, EncryptionHeader header) throws IOException {
        require(Integer.toUnsignedString(header.keyId()), name);
        return Objects.requireNonNull(ciphers.get(header.keyId()));
    }
}
