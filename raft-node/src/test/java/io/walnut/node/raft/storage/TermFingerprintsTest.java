package io.walnut.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.vote.TermFingerprint;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Objects;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TermFingerprintsTest {
    @TempDir
    Path directory;

    /** A command is one byte: its time, or 0. */
    private static void apply(TermFingerprints fingerprints, long index, int time) {
        fingerprints.applied(2, index, ByteBuffer.wrap(new byte[] {(byte) time}), command -> command.get(0) != 0);
    }

    private TermFingerprints afterTwentyCommandsWithoutATime() {
        var fingerprints = new TermFingerprints(directory);
        fingerprints.applied(TermIndex.valueOf(1, 9), TermIndex.valueOf(2, 10));
        for (long index = 11; index <= 30; index++) {
            apply(fingerprints, index, 0);
        }
        return fingerprints;
    }

    @Test
    void theFirstCommandWithATimeTellsTwoTermsApartHoweverLateItComes() {
        TermFingerprints one = afterTwentyCommandsWithoutATime();
        TermFingerprints other = afterTwentyCommandsWithoutATime();
        apply(one, 31, 5);
        apply(other, 31, 6);
        assertThat(one.of(2)).isNotEqualTo(other.of(2));
    }

    @Test
    void aMemberThatRestartsAfterThatCommandTakesNoLaterOneForIt() {
        afterTwentyCommandsWithoutATime().store();
        var restarted = new TermFingerprints(directory);
        restarted.open(100);
        apply(restarted, 40, 7);
        assertThat(Objects.requireNonNull(restarted.of(2)).checksums()).hasSize(TermFingerprint.MAX_CHECKSUMS - 1);
    }
}
