package io.walnut.node.raft.vote;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.UUID;
import java.util.zip.CRC32C;

/**
 * Our own copy of a member's term and vote, with a checksum and the identity of the member. Stored in the file {@code votes}:
 *
 * <pre>
 *  0        4        8                24        24+p     32+p       32+p+v
 *  +--------+--------+----------------+---------+--------+----------+-- - -
 *  | CRC32C | "WVT1" | group id       | peer id | term   | vote for | previous: term, vote for
 *  |        |        | 16 bytes       | p bytes | 8      | v bytes  |
 *  +--------+--------+----------------+---------+--------+----------+-- - -
 * </pre>
 *
 * Little endian. Peer id and vote are strings: the length in bytes (u32), then the UTF-8 bytes. The CRC covers everything after
 * itself. Format 2, "WVT2", ends with the version of the state (u32).
 *
 * @param previous what Ratis's own file held when this copy was written. It distinguishes a crash between the writes of the two
 *     copies from damage.
 * @param stateVersion the version of the state that a program must support to use the directory, or 0 for format 1. It is in this
 *     file because releases 0.2.0 and 0.3.0 refuse to start on a newer format of it
 */
record VoteFile(UUID groupId, String peerId, Vote current, Vote previous, int stateVersion) {
    static final int MAGIC = 0x32545657; // "WVT2"
    private static final int FIRST_MAGIC = 0x31545657; // "WVT1"
    private static final int MAX_STRING_BYTES = 1024;

    VoteFile(UUID groupId, String peerId, Vote current, Vote previous) {
        this(groupId, peerId, current, previous, 0);
    }

    ByteBuffer encode() {
        byte[] peer = utf8(peerId);
        byte[] now = utf8(current.votedFor());
        byte[] before = utf8(previous.votedFor());
        ByteBuffer bytes = ByteBuffer.allocate(4
                        + 4
                        + 16
                        + 4
                        + peer.length
                        + 2 * (8 + 4)
                        + now.length
                        + before.length
                        + (stateVersion == 0 ? 0 : 4))
                .order(ByteOrder.LITTLE_ENDIAN);
        bytes.position(4);
        bytes.putInt(stateVersion == 0 ? FIRST_MAGIC : MAGIC)
                .putLong(groupId.getMostSignificantBits())
                .putLong(groupId.getLeastSignificantBits());
        bytes.putInt(peer.length).put(peer);
        bytes.putLong(current.term()).putInt(now.length).put(now);
        bytes.putLong(previous.term()).putInt(before.length).put(before);
        if (stateVersion != 0) {
            bytes.putInt(stateVersion);
        }
        bytes.putInt(0, crc(bytes.duplicate().position(4).limit(bytes.capacity())));
        return bytes.flip();
    }

    /** Returns nothing if the bytes are damaged or not a vote. */
    static Optional<VoteFile> decode(ByteBuffer file) {
        ByteBuffer bytes = file.slice().order(ByteOrder.LITTLE_ENDIAN);
        if (bytes.remaining() < 8 || bytes.getInt() != crc(bytes.duplicate())) {
            return Optional.empty();
        }
        int magic = bytes.getInt();
        if (magic != MAGIC && magic != FIRST_MAGIC) {
            return Optional.empty();
        }
        UUID group = new UUID(bytes.getLong(), bytes.getLong());
        String peer = string(bytes);
        Vote current = new Vote(bytes.getLong(), string(bytes));
        Vote previous = new Vote(bytes.getLong(), string(bytes));
        return Optional.of(new VoteFile(group, peer, current, previous, magic == MAGIC ? bytes.getInt() : 0));
    }

    private static byte[] utf8(String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        if (bytes.length > MAX_STRING_BYTES) {
            throw new IllegalArgumentException(
                    "the peer id has " + bytes.length + " bytes, but at most " + MAX_STRING_BYTES + " are allowed");
        }
        return bytes;
    }

    private static String string(ByteBuffer bytes) {
        byte[] text = new byte[bytes.getInt()];
        bytes.get(text);
        return new String(text, StandardCharsets.UTF_8);
    }

    private static int crc(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }

    /** Reads a file that begins with the CRC32C of the rest, three letters and a version digit. Refuses an intact one of a newer version. */
    static ByteBuffer readUnlessNewer(Path file, int magic) throws IOException {
        ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(file)).order(ByteOrder.LITTLE_ENDIAN);
        if (bytes.limit() >= 2 * Integer.BYTES) {
            CRC32C crc = new CRC32C();
            crc.update(bytes.duplicate().position(Integer.BYTES));
            int found = bytes.getInt(Integer.BYTES);
            if (bytes.getInt(0) == (int) crc.getValue() && (found << 8) == (magic << 8) && found > magic) {
                throw new StartRefusedException(
                        StartRefusedException.Reason.NEWER_FORMAT,
                        file,
                        "found the newer format " + (char) (found >>> 24) + ", expected " + (char) (magic >>> 24));
            }
        }
        return bytes;
    }
}
