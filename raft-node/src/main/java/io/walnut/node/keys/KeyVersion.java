package io.walnut.node.keys;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * What a get or a history has seen of a key. Clients pass its text on without looking inside. See ADR 55.
 *
 * @param cluster a hash of the cluster's history id, because a restored cluster uses ids and offsets again
 * @param scope the id of the log, or the negated id of a topic
 * @param generation that of the log, or of partition 0
 * @param logId the log with the key's newest record, or 0 if it has none
 * @param offset that of the newest record, or 0
 * @param valueCrc the CRC32C of the key's value, or 0. A cluster that goes back to older volumes keeps its history id
 * @param seenLsn {@link #PRESENT}, or for an absent key, the entry up to which the reader has seen all records
 */
public record KeyVersion(
        long cluster,
        long scope,
        long generation,
        long logId,
        long offset,
        long valueCrc,
        long seenLsn,
        ByteBuffer key) {
    /** The record of a present key identifies it, so its version is the same for all readers. */
    public static final long PRESENT = -2;

    private static final int FORMAT = 1;

    @Override
    public ByteBuffer key() {
        return key.duplicate();
    }

    public boolean isOfTopic() {
        return scope < 0;
    }

    /** Returns a version of the same key that no condition accepts. */
    public KeyVersion outdated() {
        return new KeyVersion(cluster, scope, -1, logId, offset, valueCrc, seenLsn, key);
    }

    /** Returns a text that is valid in a URL, in an entity tag and in a shell. */
    public String text() {
        ByteString.Output bytes = ByteString.newOutput();
        CodedOutputStream out = CodedOutputStream.newInstance(bytes, 64);
        try {
            out.writeUInt32NoTag(FORMAT);
            out.writeFixed64NoTag(cluster);
            for (long number : new long[] {scope, generation, logId, offset, valueCrc, seenLsn}) {
                out.writeSInt64NoTag(number);
            }
            out.writeBytesNoTag(ByteString.copyFrom(key()));
            out.flush();
            out.writeFixed32NoTag(checksum(bytes.toByteString().asReadOnlyByteBuffer()));
            out.flush();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return Base64.getUrlEncoder()
                .withoutPadding()
                .encodeToString(bytes.toByteString().toByteArray());
    }

    /** Returns empty if the text is no version. The checksum keeps a mistyped one from becoming a condition on another key. */
    public static Optional<KeyVersion> parse(String text) {
        try {
            byte[] bytes = Base64.getUrlDecoder().decode(text);
            CodedInputStream in = CodedInputStream.newInstance(bytes);
            if (in.readUInt32() == FORMAT) {
                var version = new KeyVersion(
                        in.readFixed64(),
                        in.readSInt64(),
                        in.readSInt64(),
                        in.readSInt64(),
                        in.readSInt64(),
                        in.readSInt64(),
                        in.readSInt64(),
                        in.readBytes().asReadOnlyByteBuffer());
                if (checksum(ByteBuffer.wrap(bytes, 0, in.getTotalBytesRead())) == in.readFixed32() && in.isAtEnd()) {
                    return Optional.of(version);
                }
            }
            return Optional.empty();
        } catch (IOException | IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    private static int checksum(ByteBuffer bytes) {
        var crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }
}
