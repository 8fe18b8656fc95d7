package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.command.QueueRequest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class TopicStateTest {
    private static final QueueSettings LETTERS = new QueueSettings(1000, 3, 0, 0, "letters");

    private IndexWithFiles logs = new IndexWithFiles(12);

    TopicStateTest() throws IOException {}

    @AfterEach
    void theStateIsSoundAndSurvivesARestart() throws Exception {
        List<KnownTopic> before = logs.state.topics().preview("", 10_000, _ -> {});
        assertThat(logs.state.check()).isEmpty();
        logs.restart();
        assertThat(logs.state.topics().preview("", 10_000, _ -> {})).isEqualTo(before);
    }

    private void accept(Command command) {
        assertThat(logs.refusal(command)).isNull();
    }

    private void create(String name, int count, String attributes) {
        accept(new Command.CreateSeries(1, name, count, Map.of(Setting.MAX_AGE_MS, 9L), attributes));
    }

    private TopicState topic(String name) {
        return logs.state.topics().find(name).orElseThrow().state();
    }

    private LogSeries series(String name) {
        return new LogSeries(name, id(name + "/0"), topic(name).partitions());
    }

    private long id(String log) {
        return logs.state.logs().describe(log).orElseThrow().id();
    }

    private void giveQueue(String log, String queue) {
        accept(new Command.UseQueues(1, List.of(new QueueRequest.Configure(id(log), queue, LETTERS, 0))));
    }

    private Command.AppendItem item(String log, long epoch, boolean throughTopic) {
        return new Command.AppendItem(id(log), 0, 0, 0, 1, 0, ByteBuffer.allocate(1), Command.ANY_OFFSET, epoch)
                .withKeys(
                        throughTopic
                                ? new KeyChecks(null, null, null, new KeyChecks.OfTopic(0, false, null))
                                : KeyChecks.NONE);
    }

    @Test
    void aNewPartitionHasAllThatItsTopicHasHoweverItIsCreated() {
        create("t", 2, "");
        accept(new Command.Configure(1, "t/0", 0, false, Map.of(Setting.MAX_AGE_MS, 1L)));
        accept(new Command.FenceTopic(series("t"), 7));
        accept(new Command.ConfigureTopicQueue(1, series("t"), "q", LETTERS, List.of()));
        accept(new Command.MoveTopicCursor(1, series("t"), "c", List.of(0L, 0L), false));

        accept(new Command.GrowSeries(2, series("t"), 3));
        accept(new Command.Create(3, "t/3"));

        assertThat(topic("t").sizes()).containsExactly(4, 3, 2);
        for (String log : List.of("t/2", "t/3")) {
            assertThat(logs.state.logs().settings(id(log)).maxAgeMs()).isEqualTo(9);
            assertThat(logs.state.logs().writerEpoch(id(log))).isEqualTo(7);
            assertThat(logs.state.logs().cursors(log)).containsOnlyKeys("c", "q");
            assertThat(logs.state.queues().settings(id(log), "q")).contains(LETTERS);
        }
    }

    @Test
    void whatAllPartitionsGetOneByOneBelongsToTheTopic() {
        create("t", 2, "");
        for (String log : List.of("t/0", "t/1")) {
            assertThat(topic("t").queues()).isEmpty();
            giveQueue(log, "q");
            accept(new Command.Fence(log, 0, 2 + id(log)));
            accept(new Command.Configure(1, log, 0, false, Map.of(Setting.MAX_AGE_MS, 0L)));
        }

        accept(new Command.GrowSeries(2, series("t"), 3));

        assertThat(logs.state.logs().cursors("t/2")).containsOnlyKeys("q");
        assertThat(logs.state.logs().writerEpoch(id("t/2"))).isEqualTo(3);
        assertThat(logs.state.logs().settings(id("t/2")).maxAgeMs()).isZero();
    }

    @Test
    void numberedLogsJoinAndLeaveButShareNoSettingsOrEpoch() {
        accept(new Command.Configure(1, "a/0", 0, true, Map.of(Setting.MAX_AGE_MS, 9L)));
        accept(new Command.Create(1, "a/2"));
        accept(new Command.Append(1, List.of(item("a/0", 5, true))));
        assertThat(topic("a").partitions()).isEqualTo(1);

        accept(new Command.Create(1, "a/1"));
        assertThat(topic("a").partitions()).isEqualTo(3);
        assertThat(logs.state.logs().settings(id("a/1")).maxAgeMs()).isZero();
        assertThat(logs.state.logs().writerEpoch(id("a/1"))).isZero();

        accept(new Command.Delete("a/1", 0));
        assertThat(topic("a").partitions()).isEqualTo(1);
    }

    @Test
    void aTopicGetsNoHoleUntilItIsDeclaredNumberedLogs() {
        create("t", 3, "");
        assertThat(logs.refusal(new Command.Create(1, "t/4"))).isEqualTo(Reason.TOPIC_CONFLICT);
        assertThat(logs.refusal(new Command.Delete("t/1", 0))).isEqualTo(Reason.TOPIC_CONFLICT);

        accept(new Command.DeclareTopic(series("t"), false));

        accept(new Command.Create(1, "t/4"));
        accept(new Command.Delete("t/1", 0));
    }

    @Test
    void anEpochThroughTheNameFencesAllPartitionsBeforeTheNextBatchOfTheEntry() {
        create("t", 3, "");
        accept(new Command.Append(1, List.of(item("t/0", 9, false))));
        assertThat(logs.state.logs().writerEpoch(id("t/1"))).isZero();

        var result =
                (Result.Appends) logs.apply(new Command.Append(1, List.of(item("t/1", 3, true), item("t/2", 2, true))));

        assertThat(((Result.NotAppended) result.outcomes().getLast())
                        .rejection()
                        .reason())
                .isEqualTo(Reason.FENCED);
        assertThat(logs.state.logs().writerEpoch(id("t/0"))).isEqualTo(9);
        assertThat(logs.refusal(new Command.FenceTopic(series("t"), 2))).isEqualTo(Reason.FENCED);
    }

    @Test
    void aQueueIsCreatedInAllPartitionsOrNoneAndKeepsItsFirstStart() {
        create("t", 2, "");
        accept(new Command.Append(1, List.of(item("t/0", 0, false), item("t/1", 0, false))));
        accept(new Command.Lease(1, id("t/1"), "q", "worker", 10, Command.NO_EPOCH));
        assertThat(logs.refusal(new Command.ConfigureTopicQueue(2, series("t"), "q", LETTERS, List.of(1L, 1L))))
                .isEqualTo(Reason.CURSOR_LEASED);
        assertThat(logs.state.logs().cursors("t/0")).isEmpty();

        giveQueue("t/0", "other");
        accept(new Command.ConfigureTopicQueue(2, series("t"), "other", LETTERS, List.of(1L, 1L)));
        accept(new Command.ConfigureTopicQueue(2, series("t"), "other", LETTERS, List.of()));

        assertThat(logs.state.queues().offset(id("t/0"), "other")).contains(0L);
        assertThat(logs.state.queues().offset(id("t/1"), "other")).contains(1L);
    }

    @Test
    void onlyAShareGroupLetsItsTopicGrowPastTheLimitOfQueues() {
        create("t", TopicState.MAX_QUEUE_PARTITIONS, "");
        accept(new Command.ConfigureTopicQueue(1, series("t"), "q", LETTERS, List.of()));
        accept(new Command.ConfigureTopicQueue(1, series("t"), "share/g", LETTERS, List.of()));
        assertThat(logs.refusal(new Command.GrowSeries(2, series("t"), 1001))).isEqualTo(Reason.TOPIC_CONFLICT);
        assertThat(logs.refusal(new Command.Create(2, "t/1000"))).isEqualTo(Reason.TOPIC_CONFLICT);

        accept(new Command.MoveTopicCursor(2, series("t"), "q", List.of(), false));
        accept(new Command.GrowSeries(2, series("t"), 1001));

        assertThat(logs.state.logs().cursors("t/1000")).containsOnlyKeys("share/g");
        assertThat(logs.refusal(new Command.ConfigureTopicQueue(1, series("t"), "q", LETTERS, List.of())))
                .isEqualTo(Reason.TOPIC_CONFLICT);
    }

    @Test
    void numberedLogsCannotPassTheLimitOfQueuesByFillingAGap() {
        accept(new Command.Create(1, "t/0"));
        for (int number = 2; number <= TopicState.MAX_QUEUE_PARTITIONS; number++) {
            accept(new Command.Create(1, "t/" + number));
        }
        accept(new Command.ConfigureTopicQueue(1, series("t"), "q", LETTERS, List.of()));

        assertThat(logs.refusal(new Command.Create(2, "t/1"))).isEqualTo(Reason.TOPIC_CONFLICT);
    }

    @Test
    void theSwitchStoresWhatWasShownBeforehand() throws IOException {
        logs = new IndexWithFiles(12, StateVersion.STORED_TOPICS - 1);
        create("grown", 2, "walnut.request=1\n");
        giveQueue("grown/0", "all");
        giveQueue("grown/1", "all");
        giveQueue("grown/0", "one");
        accept(new Command.GrowSeries(2, series("grown"), 3));
        create("old", 2, "");
        create("denied", 2, "walnut.request=1\nwalnut.topic=false\n");
        for (int number = 0; number < 2; number++) {
            accept(new Command.Create(10 + number, "account/" + number));
        }
        accept(new Command.ConfigureSeries(series("account"), Map.of(), "walnut.webhook_key=json:/id\n"));
        List<KnownTopic> shown = logs.state.topics().preview("", 100, _ -> {});

        accept(new Command.Upgrade(StateVersion.STORED_TOPICS));

        assertThat(logs.state.topics().preview("", 100, _ -> {})).isEqualTo(shown);
        assertThat(shown)
                .filteredOn(topic -> topic.state().declared())
                .extracting(KnownTopic::name)
                .containsExactly("grown", "old");
        assertThat(topic("grown").sizes()).containsExactly(3, 2);
        assertThat(logs.state.logs().cursors("grown/2")).containsOnlyKeys("all");
    }

    @Test
    void theSwitchDoesNotSpreadTheQueueOfOneLogThatWasDeclaredByHand() throws IOException {
        logs = new IndexWithFiles(12, StateVersion.STORED_TOPICS - 1);
        for (int number = 0; number < 2; number++) {
            accept(new Command.Create(10 + number, "account/" + number));
        }
        giveQueue("account/0", "one");
        accept(new Command.ConfigureSeries(series("account"), Map.of(), "walnut.topic=true\n"));

        accept(new Command.Upgrade(StateVersion.STORED_TOPICS));

        assertThat(topic("account").declared()).isTrue();
        assertThat(logs.state.logs().cursors("account/1")).isEmpty();
    }

    @Test
    void commandsAndAttributesSurviveTheirEncodingAndAnyDamage() throws Exception {
        create("t", 2, "");
        var random = new Random(71);
        var key = new KeyChecks.Idempotency(new KeyHash(1, 2), 3, 0, new FirstAppend(new KeyHash(1, 2), 4, 5, 6, 7));
        List<Command> commands = List.of(
                new Command.DeclareTopic(series("t"), true),
                new Command.FenceTopic(series("t"), 3),
                new Command.ConfigureTopicQueue(1, series("t"), "q", LETTERS, List.of(0L, 5L)),
                new Command.MoveTopicCursor(1, series("t"), "q", List.of(0L, 0L), true),
                new Command.Append(
                        1,
                        List.of(item("t/0", 3, false)
                                .withKeys(new KeyChecks(
                                        null,
                                        new KeyChecks.Condition(1, 2, 3, 4),
                                        key,
                                        new KeyChecks.OfTopic(2, true, new KeyChecks.TopicKey(key, 8, true)))))));
        var attributes = new LogAttributes(
                new LogAttributes.Kafka(Map.of("retention.ms", "1", "a", "b=c"), Set.of("a"), true, 3),
                Map.of("webhook_key", "json:/id"),
                OptionalLong.of(-1),
                Optional.of(false));
        assertThat(LogAttributes.decode(attributes.encode())).isEqualTo(attributes);
        for (int round = 0; round < 2000; round++) {
            Command command = commands.get(round % commands.size());
            ByteBuffer bytes = command.encode();
            assertThat(Command.decode(bytes)).isEqualTo(command);
            bytes.put(random.nextInt(10, bytes.limit()), (byte) random.nextInt());
            assertThat(logs.state.apply(100L + round, bytes)).isNotNull();

            var text = new StringBuilder(attributes.encode());
            text.setCharAt(random.nextInt(text.length()), (char) random.nextInt(128));
            LogAttributes damaged = LogAttributes.decode(text.toString());
            assertThat(LogAttributes.decode(damaged.encode()).webHook()).isEqualTo(damaged.webHook());
        }
    }
}
