package io.walnut.node.raft.vote;

import io.walnut.node.raft.vote.StartRefusedException.Reason;
import io.walnut.node.raft.vote.VotingRule.WatermarkState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.apache.ratis.server.protocol.TermIndex;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * How far a member's log must reach, because the other members rely on what it has acknowledged. Stored in the file
 * {@code promised}:
 *
 * <pre>
 *  0        4        8        16       24         28       32
 *  +--------+--------+--------+--------+----------+--------+-- - -
 *  | CRC32C | "WPR1" | term   | index  | voteless | count  | others: peer id, term, index
 *  |        |        | 8      | 8      | 4        | 4      | (str), 8, 8
 *  +--------+--------+--------+--------+----------+--------+-- - -
 * </pre>
 *
 * Little endian. A string is its length in bytes (u32), then its UTF-8 bytes. The CRC covers everything after itself. Readers
 * ignore bytes after the last field they know.
 *
 * @param end the last entry that was committed, and durable on this member, when the file was written
 * @param voteless whether the member has lost entries and not caught up since
 * @param others for each other member, by peer id, the last committed entry that it acknowledged to this one as leader
 */
public record AckWatermark(TermIndex end, boolean voteless, Map<String, TermIndex> others) {
    /** The watermark of a new member, and of one whose directory comes from a version that did not write this file. */
    static final AckWatermark NONE = new AckWatermark(TermIndex.INITIAL_VALUE, false, Map.of());

    private static final Logger LOG = LoggerFactory.getLogger(LostEntryDetector.class);
    private static final int MAGIC = 0x31525057; // "WPR1"
    private static final int HEAD_BYTES = 32;

    public AckWatermark {
        others = Map.copyOf(others);
    }

    /** Returns nothing if the file is damaged. */
    static Optional<AckWatermark> read(Path file) throws IOException {
        return Files.exists(file) ? decode(VoteFile.readUnlessNewer(file, MAGIC)) : Optional.of(NONE);
    }

    /** Compares the file with the log, and logs a loss. */
    static AckWatermark check(Path file, LostEntryDetector.Log log, boolean alone) throws IOException {
        Optional<AckWatermark> stored = read(file);
        AckWatermark verdict = decide(file, stored, log, alone);
        if (stored.filter(AckWatermark::voteless).isPresent()) {
            LOG.warn("{}: this node does not vote until it has caught up with a leader", file);
        } else if (verdict.voteless) {
            LOG.error(
                    "{}: this node has lost entries that it had acknowledged ({}); it does not vote until it has caught up"
                            + " with a leader",
                    file,
                    stored.map(watermark -> "the log does not reach " + watermark.end)
                            .orElse("the file is damaged"));
        }
        return verdict;
    }

    /**
     * Returns the watermark to continue with, as {@link VotingRule#checkWatermark} decides.
     *
     * @param stored the content of the file, or empty if the file is damaged
     */
    static AckWatermark decide(Path file, Optional<AckWatermark> stored, LostEntryDetector.Log log, boolean alone)
            throws StartRefusedException {
        AckWatermark watermark = stored.orElse(NONE);
        VotingRule rule =
                VotingRule.checkWatermark(stored.isEmpty() ? WatermarkState.DAMAGED : watermark.stateIn(log), alone);
        return switch (rule) {
            case WATERMARK_REACHED -> watermark;
            case WATERMARK_MISSED -> watermark.withVoteless(true);
            case WATERMARK_DAMAGED_ALONE ->
                throw new StartRefusedException(
                        Reason.WATERMARK_DAMAGED, file, "the file is damaged: its checksum or its format is wrong");
            case WATERMARK_MISSED_ALONE ->
                throw new StartRefusedException(
                        Reason.RECORDS_LOST,
                        file,
                        "this node had acknowledged entries up to " + watermark.end + ", but its log ends before that");
            default -> throw new IllegalStateException(rule + " answers another question");
        };
    }

    private WatermarkState stateIn(LostEntryDetector.Log log) {
        if (voteless) {
            return WatermarkState.FORFEITED;
        }
        return log.holds(end) ? WatermarkState.REACHED : WatermarkState.NOT_REACHED;
    }

    AckWatermark withEnd(TermIndex newEnd) {
        return new AckWatermark(newEnd, voteless, others);
    }

    AckWatermark withVoteless(boolean newVoteless) {
        return new AckWatermark(end, newVoteless, others);
    }

    ByteBuffer encode() {
        Map<String, TermIndex> sorted = new TreeMap<>(others);
        int size = HEAD_BYTES
                + sorted.keySet().stream()
                        .mapToInt(peer -> Integer.BYTES + utf8(peer).length + 2 * Long.BYTES)
                        .sum();
        ByteBuffer bytes = ByteBuffer.allocate(size).order(ByteOrder.LITTLE_ENDIAN);
        bytes.position(Integer.BYTES);
        bytes.putInt(MAGIC).putLong(end.getTerm()).putLong(end.getIndex());
        bytes.putInt(voteless ? 1 : 0).putInt(sorted.size());
        sorted.forEach((peer, entry) -> {
            byte[] id = utf8(peer);
            bytes.putInt(id.length).put(id).putLong(entry.getTerm()).putLong(entry.getIndex());
        });
        bytes.putInt(0, crc(bytes.duplicate().position(Integer.BYTES).limit(size)));
        return bytes.flip();
    }

    /** Returns nothing if the bytes are damaged or not a watermark. */
    public static Optional<AckWatermark> decode(ByteBuffer file) {
        ByteBuffer bytes = file.slice().order(ByteOrder.LITTLE_ENDIAN);
        if (bytes.remaining() < HEAD_BYTES || bytes.getInt() != crc(bytes.duplicate()) || bytes.getInt() != MAGIC) {
            return Optional.empty();
        }
        TermIndex end = TermIndex.valueOf(bytes.getLong(), bytes.getLong());
        boolean voteless = bytes.getInt() != 0;
        Map<String, TermIndex> others = new TreeMap<>();
        for (int left = bytes.getInt(); left > 0; left--) {
            byte[] id = new byte[bytes.getInt()];
            bytes.get(id);
            others.put(new String(id, StandardCharsets.UTF_8), TermIndex.valueOf(bytes.getLong(), bytes.getLong()));
        }
        return Optional.of(new AckWatermark(end, voteless, others));
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static int crc(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }
}
