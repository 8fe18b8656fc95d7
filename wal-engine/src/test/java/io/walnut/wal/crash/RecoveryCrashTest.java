package io.walnut.wal.crash;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.Wal;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.FaultyStorage;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** A recovery that crashes after one that crashed. */
class RecoveryCrashTest {
    private static final int IMAGES = 64;

    /** An empty file of an unfinished copy is no proof that it was truncated from outside. */
    @Test
    void aFileLeftByACrashedRecoveryDoesNotBlockTheNext() throws Exception {
        ExpectedLog written = ExpectedLog.empty().with(List.of(new ExpectedLog.Entry(1, "one")));
        FaultyStorage storage = new FaultyStorage();
        Wal.open(storage, Scenario.options()).append(Scenario.encode(written.records()));
        Map<String, byte[]> files = storage.contents();
        files.put(Segment.name(2), new byte[0]); // 1 is prepared
        for (long crashAt = 1; ; crashAt++) {
            FaultyStorage again = FaultyStorage.of(files);
            again.crashAt(crashAt);
            boolean crashed = false;
            try {
                Wal.open(again, Scenario.options());
            } catch (FaultyStorage.Crash e) {
                crashed = true;
            }
            for (Map<String, byte[]> image : again.crashImages().choose(IMAGES, new Random(crashAt))) {
                assertThat(Scenario.contents(Wal.open(FaultyStorage.of(image), Scenario.options())))
                        .as("crashed at " + crashAt)
                        .isEqualTo(written);
            }
            if (!crashed) {
                return;
            }
        }
    }
}
