package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.io.Storage;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.AppendOutcome;
import io.walnut.wal.logs.Result.Appended;
import io.walnut.wal.logs.Result.NotAppended;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.DeleteHolds;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.CursorState;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Random commands against {@link NaiveLogs}, which remembers everything and searches from the front. */
@Tag("full")
class LogStateMachineModelTest {
    private static final int ROUNDS = 9;
    private static final int STEPS = 3_000;

    private record Applied(long lsn, ByteBuffer command) {}

    @Test
    void theIndexDoesWhatTheNaiveModelDoes() throws Exception {
        Long fixed = Long.getLong("walnut.seed");
        long first = fixed != null ? fixed : 20_261_121;
        for (long seed = first; seed < first + (fixed != null ? 1 : ROUNDS); seed++) {
            try {
                round(seed);
            } catch (Throwable e) {
                throw new AssertionError(
                        "repeat: mvn -pl wal-engine/logs -am test -Dtest=LogStateMachineModelTest -Dwalnut.seed="
                                + seed,
                        e);
            }
        }
    }

    private static void round(long seed) throws Exception {
        Random random = new Random(seed);
        NaiveLogs model = new NaiveLogs();
        LogStateMachine state = new LogStateMachine();
        List<Applied> history = new ArrayList<>();
        long lsn = random.nextInt(10);
        // In turn: the version before index files, the current one in the heap alone, and with files.
        int version = seed % 3 == 0 ? StateVersion.SETTINGS : StateVersion.latest();
        long heapBatches = seed % 3 == 2 ? 1 + random.nextInt(30) : Long.MAX_VALUE;
        Storage storage = new FaultyStorage();
        var maintenance = new IndexMaintenance(state, storage, null, heapBatches, () -> {});
        Command upgrade = new Command.Upgrade(version);
        history.add(new Applied(lsn, upgrade.encode()));
        assertThat(state.apply(lsn, upgrade.encode())).isEqualTo(model.apply(lsn, upgrade));
        for (int step = 0; step < STEPS; step++) {
            lsn += 1 + (random.nextInt(50) == 0 ? random.nextInt(100_000) : 0);
            Command command = command(random, model);
            if (command instanceof Command.Expire expire && random.nextInt(4) > 0) {
                command = state.retention().expiry(expire.timestampMs(), 2).stream()
                        .findFirst()
                        .orElse(command);
            }
            history.add(new Applied(lsn, command.encode()));

            Result result = state.apply(lsn, command.encode());

            assertThat(withoutText(result)).as("step %d, %s", step, command).isEqualTo(model.apply(lsn, command));
            assertThat(Result.decode(result.encode())).isEqualTo(result);
            for (int i = random.nextInt(8) / 5; i > 0; i--) {
                boolean _ = maintenance.step(Long.MAX_VALUE);
            }
            if (state.index.withRemovals.isEmpty()) {
                assertThat(state.batches().neededLsn())
                        .as("needed at step %d", step)
                        .isEqualTo(model.neededLsn());
            } else {
                assertThat(state.batches().neededLsn())
                        .as("needed at step %d", step)
                        .isLessThanOrEqualTo(model.neededLsn());
            }
            look(random, state, model);
            HeapUsage heap = state.heapUsage();
            assertThat(Stream.of(heap.logs(), heap.cursors(), heap.producers(), heap.compactedRanges())
                            .map(HeapUsage.Amount::count))
                    .as("items at step %d", step)
                    .isEqualTo(model.counts());
            if (random.nextInt(200) == 0) {
                byte[] image = save(state);
                state = LogStateMachine.load(new ByteArrayInputStream(image));
                maintenance.close();
                maintenance = new IndexMaintenance(state, storage, null, heapBatches, () -> {});
                assertThat(state.batches().neededLsn()).isEqualTo(model.neededLsn());
                assertThat(save(state)).as("image of the image, step %d", step).isEqualTo(image);
            }
        }
        lookAtAll(state, model);
        LogStateMachine replayed = new LogStateMachine();
        history.forEach(applied -> replayed.apply(applied.lsn, applied.command));
        lookAtAll(replayed, model);
        if (heapBatches == Long.MAX_VALUE) {
            assertThat(save(replayed))
                    .as("image after a replay without reloads")
                    .isEqualTo(save(state));
        } else {
            assertThat(state.index.files().endLsn)
                    .as("batches were moved to files")
                    .isPositive();
        }
        for (LogInfo log : replayed.logs().list("", "", Integer.MAX_VALUE)) {
            replayed.apply(++lsn, new Command.Delete(log.name(), log.id()).encode());
        }
        assertThat(replayed.heapUsage().bytes()).as("heap without logs").isZero();
    }

    static Command command(Random random, NaiveLogs model) {
        String name = "log-" + random.nextInt(6);
        long id = random.nextInt(4) == 0
                ? random.nextLong(0, model.lastId() + 2)
                : random.nextBoolean() ? Command.ANY_LOG : model.id(name);
        return switch (random.nextInt(67)) {
            case 0, 1, 2 -> new Command.Create(random.nextInt(100_000), name, settings(random));
            case 3 -> new Command.Delete(random.nextInt(4) == 0 ? name : "nobody", id);
            case 4 -> new Command.Seal(random.nextInt(4) == 0 ? name : "../x", id);
            case 5, 6 -> new Command.Trim(name, id, random.nextLong(-1, model.endOffset(name) + 2));
            case 7 -> new Command.Alter(name, id, settings(random));
            case 8 ->
                random.nextInt(3) == 0 ? new Command.Fence(name, id, 1 + random.nextInt(5)) : append(random, model);
            case 9, 10 ->
                new Command.CommitCursor(
                        name, id, "reader-" + random.nextInt(3), random.nextLong(-2, model.endOffset(name) + 2));
            case 11 -> due(random, model, name);
            case 12, 13, 14 -> transaction(random, model);
            case 15 -> lease(random, model);
            case 16, 22, 23 -> producer(random, model);
            case 17, 18 -> configure(random, name, id);
            case 19 -> new Command.Expire(model.timeMs() + random.nextInt(20_000), List.of(id, model.id(name)));
            case 20, 21 -> compact(random, model, name);
            case 24, 25 ->
                new Command.ForgetProducers(
                        Math.max(0, model.timeMs() + random.nextInt(2_000) - 500),
                        random.nextInt(30_000),
                        List.of(id, model.id(name)));
            default -> append(random, model);
        };
    }

    private static Command producer(Random random, NaiveLogs model) {
        long log = random.nextLong(1, model.lastId() + 2);
        long producer = 1L + random.nextInt(2);
        int epoch = Math.max(0, model.epoch(log, producer) + 1 - random.nextInt(random.nextBoolean() ? 3 : 20));
        return random.nextBoolean()
                ? new Command.ResolveProducer(log, producer, epoch, random.nextLong(model.longest() + 1))
                : new Command.OpenProducer(log, producer, random.nextBoolean() ? 0 : epoch, random.nextInt(4) == 0);
    }

    private static Command configure(Random random, String name, long id) {
        Map<Setting, Long> changes = new EnumMap<>(Map.of(Setting.COMPACT_BY_KEY, random.nextLong(5)));
        for (int i = random.nextInt(3); i > 0; i--) {
            Setting setting = List.of(Setting.values()).get(random.nextInt(Setting.values().length));
            changes.put(setting, random.nextLong(3) * (setting.name().endsWith("_MS") ? 200_000 : 100));
        }
        return new Command.Configure(random.nextInt(100_000), name, id, random.nextInt(3) == 0, changes);
    }

    private static Command compact(Random random, NaiveLogs model, String name) {
        long end = model.endOffset(name);
        var ranges = new OffsetRanges.Builder();
        random.longs(random.nextInt(5), 0, end + 2)
                .sorted()
                .forEach(from -> ranges.add(from, from + 1 + random.nextLong(random.nextBoolean() ? 3 : end / 2 + 1)));
        return new Command.Compact(
                model.id(name),
                0,
                end % 3 == 1 ? 200_000 : Command.Compact.ANY_LAG,
                new Compaction(
                        ranges.build(),
                        end,
                        model.timeMs(),
                        random.nextBoolean() ? Compaction.NEVER : random.nextLong(),
                        end % 2 == 0
                                ? DeleteHolds.NONE
                                : DeleteHolds.NONE.with(new DeleteHolds.Hold(0, end, model.timeMs()))));
    }

    /** None, or that of some lease. */
    private static long leaseEpoch(Random random, NaiveLogs model, String name, String cursor) {
        return random.nextBoolean()
                ? random.nextInt(5) / 4
                : model.cursors(name).getOrDefault(cursor, CursorState.NEW).leaseEpoch();
    }

    private static LogSettings settings(Random random) {
        return random.nextBoolean()
                ? LogSettings.KEEP_ALL
                : new LogSettings(
                        random.nextInt(3) * 20_000L,
                        random.nextInt(3) * 100L,
                        random.nextInt(3) * 100L,
                        random.nextInt(3) * 200_000L);
    }

    private static Command due(Random random, NaiveLogs model, String name) {
        List<Command> due = model.due(model.timeMs());
        return due.isEmpty() ? new Command.Trim(name, Command.ANY_LOG, 0) : due.get(random.nextInt(due.size()));
    }

    private static Command.Append append(Random random, NaiveLogs model) {
        List<AppendItem> items = new ArrayList<>();
        for (int slot = random.nextInt(4); slot >= 0; slot--) {
            long logId = random.nextLong(0, model.lastId() + 2);
            long producerId = random.nextInt(3);
            int epoch = random.nextInt(100) == 0 ? 1 + random.nextInt(3) : model.epoch(logId, producerId);
            long sequence = random.nextInt(100) == 0 ? 0 : model.nextSequence(logId, producerId);
            if (random.nextInt(4) == 0) {
                sequence = Math.max(0, sequence - random.nextInt(60)); // a retry, remembered or too old
            }
            items.add(new AppendItem(
                    logId,
                    producerId,
                    epoch,
                    sequence,
                    1 + random.nextInt(random.nextInt(10) == 0 ? 1000 : 2),
                    random.nextInt(),
                    ByteBuffer.allocate(random.nextInt(5)),
                    random.nextInt(10) == 0
                            ? random.nextLong(0, model.longest() + 1)
                            : producerId != 0 && random.nextInt(4) == 0
                                    ? AppendItem.producerBeganAt(random.nextLong(model.longest() + 1))
                                    : Command.ANY_OFFSET,
                    random.nextInt(6)));
        }
        long time = model.timeMs() + random.nextInt(2_000) - 200;
        return new Command.Append(time, items, random.nextInt(4) == 0);
    }

    private static Command transaction(Random random, NaiveLogs model) {
        List<Command.CursorMove> moves = new ArrayList<>();
        for (int i = random.nextInt(3); i > 0; i--) {
            String name = "log-" + random.nextInt(6);
            String cursor = "reader-" + random.nextInt(3);
            moves.add(new Command.CursorMove(
                    model.id(name),
                    cursor,
                    random.nextBoolean() ? Command.ANY_OFFSET : random.nextLong(0, model.longest() + 1),
                    random.nextLong(-1, model.endOffset(name) + 2),
                    leaseEpoch(random, model, name, cursor)));
        }
        Command.Append append = append(random, model);
        List<AppendItem> items = random.nextInt(4) == 0 ? List.of() : append.items();
        return new Command.AtomicAppend(append.timestampMs(), items, moves);
    }

    private static Command lease(Random random, NaiveLogs model) {
        String name = "log-" + random.nextInt(6);
        String cursor = "reader-" + random.nextInt(3);
        return new Command.Lease(
                model.timeMs() + random.nextInt(2_000),
                model.id(name),
                cursor,
                "worker-" + random.nextInt(2),
                random.nextInt(3) * 5_000L,
                leaseEpoch(random, model, name, cursor));
    }

    private static void look(Random random, LogStateMachine state, NaiveLogs model) {
        long id = random.nextLong(0, model.lastId() + 2);
        long offset = random.nextLong(0, model.longest() + 2);
        int limit = 1 + random.nextInt(5);
        assertThat(state.batches().locate(id, offset, limit))
                .as("log %d, offset %d, limit %d", id, offset, limit)
                .isEqualTo(model.locate(id, offset, limit));
        String name = "log-" + random.nextInt(6);
        assertThat(state.logs().details(name)).isEqualTo(Optional.ofNullable(model.details(name)));
        assertThat(state.logs().cursors(name)).isEqualTo(model.cursors(name));
        long time = model.timeMs() - random.nextLong(-10, 100_000);
        state.batches()
                .offsetAt(model.id(name), time)
                .ifPresent(found -> assertThat(found)
                        .as("log %s at %d", name, time)
                        .isEqualTo(model.offsetAt(model.id(name), time)));
        if (random.nextInt(10) == 0) {
            assertThat(state.retention().due(time)).as("due at %d", time).isEqualTo(model.due(time));
        }
        state.batches().span(id, offset, limit).ifPresent(span -> {
            assertThat(span.compaction().removed()).isEqualTo(model.removed(id));
            assertThat(state.logs().policy(id)).isEqualTo(model.policy(id));
        });
        if (random.nextInt(20) == 0) {
            long from = random.nextLong(state.nextLsn() + 1);
            long to = from + random.nextLong(state.nextLsn() + 1);
            List<BatchLocation> visited = new ArrayList<>();
            state.batches().eachBatch(from, to, (_, batch) -> visited.add(batch));
            assertThat(visited)
                    .isEqualTo(LongStream.rangeClosed(1, model.lastId())
                            .boxed()
                            .flatMap(each -> model.locate(each, 0, Integer.MAX_VALUE).stream())
                            .filter(batch -> batch.lsn() >= from && batch.lsn() < to)
                            .toList());
        }
        String after = "log-" + random.nextInt(6);
        assertThat(state.logs().list("log-", after, limit)).isEqualTo(model.list("log-", after, limit));
    }

    private static void lookAtAll(LogStateMachine state, NaiveLogs model) {
        assertThat(state.logs().list("", "", Integer.MAX_VALUE)).isEqualTo(model.list("", "", Integer.MAX_VALUE));
        for (LogInfo log : state.logs().list("", "", Integer.MAX_VALUE)) {
            assertThat(state.batches().locate(log.id(), 0, Integer.MAX_VALUE))
                    .isEqualTo(model.locate(log.id(), 0, Integer.MAX_VALUE));
        }
    }

    /** The model does not know the words of a refusal. */
    private static Result withoutText(Result result) {
        return switch (result) {
            case Result.Done _, Result.Leased _, Result.Opened _, Result.Initialized _, Result.Queues _ -> result;
            case Result.Rejected(Result.Rejection rejection) -> new Result.Rejected(withoutText(rejection));
            case Result.Appends(List<AppendOutcome> outcomes) ->
                new Result.Appends(outcomes.stream()
                        .<AppendOutcome>map(outcome -> switch (outcome) {
                            case Appended appended -> appended;
                            case NotAppended(Result.Rejection rejection) -> new NotAppended(withoutText(rejection));
                        })
                        .toList());
        };
    }

    private static Result.Rejection withoutText(Result.Rejection rejection) {
        assertThat(rejection.message()).isNotBlank();
        return new Result.Rejection(
                rejection.reason(), "", rejection.startOffset(), rejection.endOffset(), rejection.expected());
    }

    static byte[] save(LogStateMachine state) throws Exception {
        ByteArrayOutputStream image = new ByteArrayOutputStream();
        state.save(image);
        return image.toByteArray();
    }
}
