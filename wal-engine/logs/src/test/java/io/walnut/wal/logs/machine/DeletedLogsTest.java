package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.NameChange;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.io.ByteArrayInputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DeletedLogsTest {
    private final LogStateMachine state = new LogStateMachine();

    private void apply(Command command) {
        var _ = state.apply(state.nextLsn(), command.encode());
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            # version, the logs, the name and the number of partitions that are deleted, and whether they count as partitions
            6, a/0 a/1,     a,   2, true
            6, a/0 a/1,     a/1, 0, true
            6, a/0 a/2,     a/2, 0, false
            6, a/7 a/7/0,   a/7, 1, false
            6, a,           a,   0, false
            5, a/0 a/1,     a,   2, true
            5, a/0 a/1,     a/1, 0, false
            """)
    void aDeletionStoresWhetherItsLogsWerePartitions(
            int version, String logs, String name, int partitions, boolean inTopic) throws Exception {
        apply(new Command.Upgrade(version));
        Stream.of(logs.split(" ")).forEach(log -> apply(new Command.Create(1, log)));
        long id = state.logs()
                .describe(partitions == 0 ? name : name + "/0")
                .orElseThrow()
                .id();
        apply(new Command.SoftDelete(2, new LogSeries(name, id, partitions), Command.ANY_OFFSET));

        LogStateMachine loaded = LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(state)));
        assertThat(loaded.deletedLogs().isRecoverable(id)).isTrue();
        assertThat(state.deletedLogs().wasInTopic(id)).isEqualTo(inTopic);
        assertThat(loaded.deletedLogs().wasInTopic(id)).isEqualTo(inTopic);
    }

    @Test
    void eachFlippedBitInTheImageOfADeletedTopicCountsAsDamage() throws Exception {
        apply(new Command.Upgrade(StateVersion.latest()));
        apply(new Command.CreateSeries(1, "t", 2, Map.of(), ""));
        apply(new Command.SoftDelete(2, new LogSeries("t", 1, 2), Command.ANY_OFFSET));
        byte[] image = LogStateMachineModelTest.save(state);

        for (int bit = 0; bit < image.length * Byte.SIZE; bit++) {
            byte[] damaged = image.clone();
            damaged[bit / Byte.SIZE] ^= (byte) (1 << (bit % Byte.SIZE));
            assertThatThrownBy(() -> LogStateMachine.load(new ByteArrayInputStream(damaged)), "bit %d", bit)
                    .isExactlyInstanceOf(MalformedException.class);
        }
    }

    @Test
    void anotherThreadFindsALogUntilItIsPurged() {
        apply(new Command.Upgrade(StateVersion.SOFT_DELETES));
        apply(new Command.Create(1, "orders"));
        long id = state.logs().describe("orders").orElseThrow().id();
        var delete = new Command.SoftDelete(2, new LogSeries("orders", id, 0), Command.ANY_OFFSET);

        var changes = CompletableFuture.runAsync(() -> {
            for (int i = 0; i < 5_000; i++) {
                apply(delete);
                assertThat(state.logs().describe("orders")).isEmpty();
                apply(new Command.Undelete(id, "orders", false, false));
            }
        });
        do {
            assertThat(state.deletedLogs().keptName(id)).contains("orders");
        } while (!changes.isDone());
        changes.join();

        apply(delete);
        apply(new Command.Purge(2, List.of(id)));
        assertThat(state.deletedLogs().keptName(id)).isEmpty();
    }

    @Test
    void deletionsAreAnnouncedAndFoundByTheNamesThatTheyHaveTaken() throws Exception {
        List<String> changes = new ArrayList<>();
        state.addListener(new LogStateMachine.Listener() {
            @Override
            public void nameChanged(NameChange change) {
                changes.add(change.kind() + " " + change.name() + " " + change.partitions());
            }
        });
        apply(new Command.Upgrade(StateVersion.latest()));
        apply(new Command.CreateSeries(1, "t", 2, Map.of(), ""));
        apply(new Command.SoftDelete(2, new LogSeries("t", 1, 2), Command.ANY_OFFSET));

        LogStateMachine loaded = LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(state)));
        for (DeletedLogs deleted : List.of(state.deletedLogs(), loaded.deletedLogs())) {
            assertThat(Stream.of("t", "t/0", "t/1", "t/2", "u")
                            .filter(name -> deleted.recoverableAs(name).count() == 1))
                    .containsExactly("t", "t/0", "t/1");
            assertThat(deleted.keptAs("t/1")).extracting(DeletedLogs.Kept::id).containsExactly(2L);
        }

        apply(new Command.Undelete(1, "u", false, false));
        apply(new Command.SoftDelete(3, new LogSeries("u", 1, 2), Command.ANY_OFFSET));
        assertThat(state.deletedLogs().recoverableAs("t")).isEmpty();
        apply(new Command.Undelete(1, "u", false, false));
        apply(new Command.DeleteSeries(new LogSeries("u", 1, 2)));
        apply(new Command.Create(4, "single"));
        apply(new Command.Delete("single", Command.ANY_LOG));
        apply(new Command.Delete("missing", Command.ANY_LOG));
        assertThat(changes)
                .containsExactly(
                        "DELETED t 2",
                        "UNDELETED u 2",
                        "DELETED u 2",
                        "UNDELETED u 2",
                        "DELETED_FOR_GOOD u 2",
                        "DELETED_FOR_GOOD single 0");
    }
}
