package io.walnut.node.raft.repair;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.UnsyncedWal;
import io.walnut.node.raft.storage.ProgressFile;
import io.walnut.wal.LsnRange;
import io.walnut.wal.SealedFiles.Part;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ScrubPassTest {
    @TempDir
    Path directory;

    private UnsyncedWal fiveSegments() throws IOException {
        UnsyncedWal log = new UnsyncedWal(directory, 64 << 10);
        for (int i = 0; i < 5; i++) {
            log.create("log" + i);
            log.wal.roll();
        }
        return log;
    }

    @Test
    void aNodeThatRestartsAfterEverySegmentVerifiesThemAllInTurn() throws IOException {
        try (UnsyncedWal log = fiveSegments()) {
            List<Long> verified = new ArrayList<>();
            for (int start = 0; start < 7; start++) {
                log.reopen();
                ScrubPass pass = ScrubPass.resume(log.wal, log.damage, directory);
                verified.add(Objects.requireNonNull(pass.step(_ -> {})).lsns().from());
                pass.savePosition();
            }
            assertThat(verified).containsExactly(0L, 1L, 2L, 3L, 4L, 0L, 1L);
        }
    }

    @Test
    void aJoinedSegmentIsVerifiedOnceAndTheNextPassBeginsAtTheStart() throws IOException {
        try (UnsyncedWal log = fiveSegments()) {
            ScrubPass pass = ScrubPass.resume(log.wal, log.damage, directory);
            Part _ = pass.step(_ -> {});
            pass.savePosition();
            log.rewrite(new LsnRange(1, 5), _ -> true);
            pass.segmentsChanged();
            assertThat(pass.step(_ -> {})).isEqualTo(log.parts().getLast());
            assertThat(pass.step(_ -> {})).isNull();
            assertThat(ScrubPass.resume(log.wal, log.damage, directory).step(_ -> {}))
                    .isEqualTo(log.parts().getFirst());
        }
    }

    @Test
    void theRateFollowsTheSizeWithinLimits() {
        assertThat(ScrubPass.bytesPerSecond(1L << 30)).isEqualTo(16 << 20);
        for (long bytes : List.of(5L << 40, 31L << 40)) {
            assertThat(Duration.ofSeconds(bytes / ScrubPass.bytesPerSecond(bytes)))
                    .isBetween(Duration.ofHours(71), Duration.ofHours(72));
        }
        assertThat(ScrubPass.bytesPerSecond(1L << 50)).isEqualTo(128 << 20);
    }

    @Test
    void aDamagedFileOfProgressCountsAsEmpty() throws IOException {
        long seed = Long.getLong("walnut.seed", 1);
        Random random = new Random(seed);
        ProgressFile file = new ProgressFile(directory.resolve("progress"));
        for (int round = 0; round < 20; round++) {
            long[] numbers = random.longs(random.nextInt(1, 20)).toArray();
            file.write(numbers);
            assertThat(file.read()).as("-Dwalnut.seed=%d", seed).isEqualTo(numbers);
            byte[] bytes = Files.readAllBytes(file.path());
            Files.write(file.path(), Arrays.copyOf(bytes, random.nextInt(bytes.length)));
            assertThat(file.read()).as("-Dwalnut.seed=%d", seed).isEmpty();
            bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
            Files.write(file.path(), bytes);
            assertThat(file.read()).as("-Dwalnut.seed=%d", seed).isEmpty();
        }
    }
}
