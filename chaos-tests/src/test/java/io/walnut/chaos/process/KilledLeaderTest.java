package io.walnut.chaos.process;

import io.walnut.cli.local.KillTrial.Victims;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The case of {@link KillTest} that runs in every build. It does without {@link QuickStart}, which needs programs outside the JDK. */
class KilledLeaderTest {
    @Test
    void killingTheLeaderLosesNothing(@TempDir Path directory) throws Exception {
        KillTest.kill(directory, KillTest.FEW_KILLS, Victims.LEADER);
    }
}
