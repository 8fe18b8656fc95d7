package io.walnut.node.tier;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.raft.vote.ConfirmedPack;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StandbyGateTest {
    @Test
    void packIsAppliedOnceTheStoreHasItOrItMayHaveBeenDeleted(@TempDir Path group) throws IOException {
        var store = new SteppedStore(new HashMap<>());
        var first = new Command.Archive(new Pack(new PackId(1, 1), "h", 1, 0), List.of());
        var second = new Command.Archive(new Pack(new PackId(1, 2), "h", 1, 0), List.of());
        try (var packs = new PackStore(store, new TierProblems(), Environment.system())) {
            var gate = new StandbyGate(group, Optional.of(packs), TierSimulation.SMALL, () -> true, 0);
            assertThat(gate.mayApply(first)).isFalse();
            gate.step(0, PackId.NONE);
            assertThat(gate.mayApply(first)).isFalse();
            store.objects.put(first.pack().name(), new byte[1]);
            gate.step(0, PackId.NONE);
            assertThat(gate.mayApply(first)).isTrue();

            store.refused = second.pack().name();
            assertThat(gate.mayApply(second)).isFalse();
            assertThatThrownBy(() -> gate.step(0, PackId.NONE)).hasMessageContaining("access denied");
            assertThat(ConfirmedPack.read(group)).contains(first.pack().id());
            gate.step(TierSimulation.DELETE_DELAY.toMillis(), PackId.NONE);
            assertThat(gate.mayApply(second)).isTrue();
        }
    }
}
