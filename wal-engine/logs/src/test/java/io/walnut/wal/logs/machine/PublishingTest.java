package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.LogSeries;
import java.io.ByteArrayInputStream;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Undeletes and restores onto names that belong to topics. */
class PublishingTest {
    private static final List<String> NAMES = List.of("t", "t/0", "t/1", "t/2", "t/3", "t/1/0", "t/1/1", "u", "u/0");

    private LogStateMachine state = new LogStateMachine();

    private Result apply(Command command) {
        return state.apply(state.nextLsn(), command.encode());
    }

    private LogSeries topic(String name) {
        return new LogSeries(name, Command.ANY_LOG, state.topics().partitions(name));
    }

    private long id(String log) {
        return state.logs().describe(log).map(LogInfo::id).orElse(0L);
    }

    private Command appendThroughTopic(String log, long epoch) {
        var item = new AppendItem(id(log), 0, 0, 0, 1, 0, ByteBuffer.allocate(1), Command.ANY_OFFSET, epoch);
        return new Command.Append(
                5, List.of(item.withKeys(new KeyChecks(null, null, null, new KeyChecks.OfTopic(0, false, null)))));
    }

    /** Restores an empty log or topic with one partition. */
    private Result restore(String name, boolean single) {
        apply(new Command.CreateSeries(1, "working", 1, Map.of(), ""));
        byte[] saved = new LogExport(state).stateOf(id("working/0"), Map.of(), log -> log);
        apply(new Command.ImportState(id("working/0"), 0, ByteBuffer.wrap(saved)));
        return apply(new Command.FinishRestore(topic("working"), name, single));
    }

    private void createOrders(int version) {
        apply(new Command.Upgrade(version));
        apply(new Command.CreateSeries(1, "orders", 3, Map.of(Setting.MAX_RECORDS, 50L), ""));
        apply(new Command.ConfigureTopicQueue(2, topic("orders"), "q", new QueueSettings(30, 4, 5, 0, ""), List.of()));
        apply(new Command.FenceTopic(topic("orders"), 2));
    }

    @ParameterizedTest
    @ValueSource(strings = {"orders/0", "orders/1", "orders/2"})
    void aTopicCannotReplaceAPartitionButASingleLogCan(String partition) {
        createOrders(StateVersion.latest());

        assertThat(restore(partition, false))
                .isInstanceOfSatisfying(
                        Result.Rejected.class,
                        refused -> assertThat(refused.rejection().reason()).isEqualTo(Reason.TOPIC_CONFLICT));
        assertThat(restore(partition, true)).isInstanceOf(Result.Done.class);
        assertThat(state.topics().partitions("orders")).isEqualTo(3);
        assertThat(state.check()).isEmpty();
    }

    private void loseAPartitionAsInVersion5() throws Exception {
        createOrders(StateVersion.WHOLE_RESTORES);
        assertThat(restore("orders/1", false)).isInstanceOf(Result.Done.class);
        state = LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(state)));
        assertThat(state.logs().describe("orders/1")).isEmpty();
    }

    private void assertOrdersIsWhole(long epoch) {
        assertThat(state.check()).isEmpty();
        assertThat(state.logs().writerEpoch(id("orders/1"))).isEqualTo(epoch);
        assertThat(state.logs().settings(id("orders/1"))).isEqualTo(state.logs().settings(id("orders/0")));
        assertThat(state.logs().describe("orders/1/0")).isPresent();
    }

    @Test
    void theAppendAtWhichRelease5ThrowsGivesTheTopicItsPartitionBack() throws Exception {
        loseAPartitionAsInVersion5();

        assertThat(((Result.Appends) apply(appendThroughTopic("orders/0", 3))).outcomes())
                .singleElement()
                .isInstanceOf(Result.Appended.class);

        assertOrdersIsWhole(3);
    }

    @Test
    void theSwitchGivesTheTopicItsPartitionBack() throws Exception {
        loseAPartitionAsInVersion5();

        apply(new Command.Upgrade(StateVersion.WHOLE_TOPICS));

        assertOrdersIsWhole(2);
    }

    @ParameterizedTest
    @ValueSource(ints = {StateVersion.WHOLE_RESTORES, StateVersion.WHOLE_TOPICS})
    void noChangeOfNamesThrowsOrLeavesATopicWithoutAPartition(int version) {
        for (int seed = 0; seed < Integer.getInteger("walnut.rounds", 300); seed++) {
            var random = new Random(seed);
            assertThatCode(() -> changeNames(version, random))
                    .as("seed %d", seed)
                    .doesNotThrowAnyException();
        }
    }

    private void changeNames(int version, Random random) {
        state = new LogStateMachine();
        apply(new Command.Upgrade(version));
        for (int step = 1; step <= 60; step++) {
            String name = NAMES.get(random.nextInt(NAMES.size()));
            LogSeries series = random.nextBoolean() ? topic(name) : new LogSeries(name, Command.ANY_LOG, 0);
            boolean isTopic = series.count() > 0;
            Result _ = switch (random.nextInt(10)) {
                case 0 -> apply(new Command.Create(1, name));
                case 1 -> apply(new Command.CreateSeries(1, name, random.nextInt(1, 4), Map.of(), ""));
                case 2 -> restore(name, random.nextBoolean());
                case 3 -> apply(new Command.SoftDelete(step, series, Command.ANY_OFFSET));
                case 4 -> apply(new Command.Undelete(random.nextInt(1, 20), name, false, false));
                case 5 -> apply(new Command.DeleteSeries(series));
                case 6 -> apply(appendThroughTopic(name, step));
                case 7 -> isTopic ? apply(new Command.GrowSeries(1, series, series.count() + 1)) : Result.applied();
                case 8 -> isTopic ? apply(new Command.DeclareTopic(series, random.nextBoolean())) : Result.applied();
                default ->
                    isTopic
                            ? apply(new Command.ConfigureTopicQueue(
                                    1, series, "q", new QueueSettings(30, 4, 5, 0, ""), List.of()))
                            : Result.applied();
            };
            if (version >= StateVersion.WHOLE_TOPICS) {
                assertThat(state.check()).as("step %d", step).isEmpty();
            }
        }
        apply(new Command.Upgrade(StateVersion.WHOLE_TOPICS));
        assertThat(state.check()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anUndeletedPartitionFollowsAPauseOfItsTopic(boolean paused) {
        createOrders(StateVersion.latest());
        var settings = new QueueSettings(30, 4, 5, 0, "", paused, paused);
        long last = id("orders/2");
        apply(new Command.ConfigureTopicQueue(
                3, topic("orders"), "q", new QueueSettings(30, 4, 5, 0, "", !paused, !paused), List.of()));
        apply(new Command.SoftDelete(4, new LogSeries("orders/2", last, 0), Command.ANY_OFFSET));
        apply(new Command.ConfigureTopicQueue(5, topic("orders"), "q", settings, List.of()));
        assertThat(apply(new Command.Undelete(last, "orders/2", false, false))).isInstanceOf(Result.Done.class);
        assertThat(state.queues().settings(last, "q")).contains(new QueueSettings(30, 4, 5, 0, "", paused, true));
    }
}
