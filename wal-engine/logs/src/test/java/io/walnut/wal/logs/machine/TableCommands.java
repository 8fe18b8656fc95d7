package io.walnut.wal.logs.machine;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.command.Settlement;
import java.io.ByteArrayInputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.LongStream;

/**
 * The commands of the tables that {@link StateTablesTest} runs. A line has words, followed by options such as {@code records=2} or {@code
 * single}. {@code #3} is the log with that id, which may be hidden.
 */
final class TableCommands {
    /** The writer epoch that reserves the logs of a restore. */
    private static final long RESTORE_EPOCH = 1000;

    private final boolean reloads;
    private LogStateMachine state = new LogStateMachine();
    private LogStateMachine backup = new LogStateMachine();
    private long lsn = 1;
    private long nowMs;
    private long leaseEpoch;
    private List<String> shown = List.of();

    // The parts of the current line that have not been used yet.
    private final List<String> words = new ArrayList<>();
    private final Map<String, String> options = new HashMap<>();

    TableCommands(int version, boolean reloads) throws Exception {
        this.reloads = reloads;
        require(new Command.Upgrade(version));
    }

    List<String> run(String line) throws Exception {
        for (String word : line.split(" ", -1)) {
            String[] option = word.split("=", 2);
            if (option.length == 2) {
                options.put(option[0], option[1]);
            } else {
                words.add(word);
            }
        }
        String verb = word();
        List<String> result = switch (verb) {
            case "ls" -> TableText.catalog(state);
            case "show" -> {
                shown = TableText.logs(state, word());
                yield shown;
            }
            case "diff" -> TableText.difference(shown, TableText.logs(state, word()));
            case "append" -> List.of(append(id(word())));
            default -> List.of(TableText.result(change(verb)));
        };
        assertThat(words).as("unknown words").isEmpty();
        assertThat(options).as("unknown options").isEmpty();
        return result;
    }

    private Result change(String verb) throws Exception {
        return switch (verb) {
            case "time" -> {
                nowMs = number();
                yield Result.applied();
            }
            case "lease" -> {
                Result result = apply(new Command.Lease(nowMs, id(word()), word(), word(), option("for", 0), 0));
                leaseEpoch = result instanceof Result.Leased lease ? lease.epoch() : leaseEpoch;
                yield result;
            }
            case "begin" -> {
                String id = word();
                require(new Command.InitTransactions(nowMs, id, 60_000, option("producer", 0), null));
                yield apply(new Command.JoinTransaction(nowMs, id, instance(id), List.of(id(word()))));
            }
            case "fill-cursors" -> {
                long log = id(word());
                List<Command.CursorMove> moves = LongStream.range(0, number())
                        .mapToObj(number -> new Command.CursorMove(log, "reader-" + number, -1, 0, 0))
                        .toList();
                yield apply(new Command.AtomicAppend(nowMs, List.of(), moves));
            }
            case "backup" -> backUp();
            case "copy" -> copy(word(), word());
            case "import-state" -> importState(word(), word(), text("as", ""));
            case "restore" -> {
                String source = word();
                String name = word();
                copy(source, "working");
                importState(source, "working", name);
                boolean single = backup.logs().describe(source).isPresent();
                yield apply(new Command.FinishRestore(series("working"), name, single));
            }
            default -> apply(command(verb));
        };
    }

    private Command command(String verb) {
        return switch (verb) {
            case "create" -> new Command.Configure(nowMs, word(), 0, true, settings());
            case "create-topic" -> new Command.CreateSeries(nowMs, word(), (int) number(), settings(), "");
            case "rewind" -> new Command.Rewind(nowMs);
            case "grow" -> new Command.GrowSeries(nowMs, series(word()), (int) number());
            case "trim" -> new Command.Trim(word(), Command.ANY_LOG, number());
            case "seal" -> new Command.Seal(word(), Command.ANY_LOG);
            case "fence" -> new Command.Fence(word(), Command.ANY_LOG, number());
            case "fence-topic" -> new Command.FenceTopic(series(word()), number());
            case "expire" -> new Command.Expire(nowMs, List.of(id(word())));
            case "open-producer" -> new Command.OpenProducer(id(word()), number(), 1, false);
            case "cursor" -> new Command.MoveTopicCursor(nowMs, series(word()), word(), numbers(), false);
            case "move" ->
                new Command.AtomicAppend(
                        nowMs,
                        List.of(),
                        List.of(new Command.CursorMove(id(word()), word(), -1, number(), leaseEpoch)));
            case "queue" ->
                new Command.ConfigureTopicQueue(
                        nowMs,
                        series(word()),
                        word(),
                        new QueueSettings(30_000, 3, 0, 0, text("dead-letters", "")),
                        List.of());
            case "take" ->
                use(new QueueRequest.Take(
                        id(word()), word(), 0, option("receipt", 1), (int) number(), 600_000, Long.MAX_VALUE));
            case "ack", "defer" ->
                settle(Settlement.Outcome.valueOf(verb.toUpperCase(Locale.ROOT)), id(word()), word(), number());
            case "commit", "abort" -> end(word(), verb.equals("commit"));
            case "time-out" ->
                new Command.ExpireTransactions(
                        nowMs, 1 << 30, List.of(instance(word()).producerId()));
            case "delete" -> new Command.SoftDelete(nowMs, series(word()), option("end", Command.ANY_OFFSET));
            case "undelete" ->
                new Command.Undelete(id(word()), word(), words.remove("keep-expired"), words.remove("stay-open"));
            case "undelete-checked" -> {
                var undelete = new Command.Undelete(id(word()), word(), false, false).checkingKeys(true);
                yield state.supports(StateVersion.RETURNED_LOCKS) ? undelete.renewingLocks(nowMs) : undelete;
            }
            case "upgrade" -> new Command.Upgrade(StateVersion.latest());
            case "purge" -> new Command.Purge(option("up-to", Long.MAX_VALUE), numbers());
            case "import" ->
                new Command.Import(
                        nowMs,
                        List.of(imported(id(word()), option("end", 0), number(), option("records", 1))),
                        List.of(option("time", nowMs)));
            case "finish" -> new Command.FinishRestore(series(word()), word(), words.remove("single"));
            default -> throw new IllegalArgumentException("there is no command '" + verb + "'");
        };
    }

    private Command use(QueueRequest request) {
        return new Command.UseQueues(nowMs, List.of(request));
    }

    private Command settle(Settlement.Outcome outcome, long logId, String queue, long job) {
        var settlement =
                new Settlement(logId, queue, job, job + 1, option("receipt", 1), outcome, option("for", -1), "");
        return use(new QueueRequest.Settle(List.of(settlement)));
    }

    private Command end(String transaction, boolean commit) {
        return new Command.EndTransaction(nowMs, transaction, instance(transaction), commit);
    }

    /** Answers as the leader does, which refuses what may or may not be a retry. */
    private String append(long logId) throws Exception {
        int count = (int) option("records", 1);
        var item = new AppendItem(
                logId,
                option("producer", 0),
                (int) option("epoch", 0),
                option("sequence", 0),
                count,
                0,
                ByteBuffer.allocate(1),
                Command.ANY_OFFSET,
                option("writer-epoch", 0));
        item = words.remove("transactional") ? item.inTransaction() : item;
        if (options.containsKey("key")) {
            var id = state.keys().idempotencyId(logId, false, text("key", "").getBytes(UTF_8));
            item = item.withKeys(new KeyChecks(null, null, new KeyChecks.Idempotency(id, count, 0, null)));
        }
        var result = (Result.Appends) apply(new Command.Append(nowMs, List.of(item)));
        return state.producers().isAmbiguous(item, result.outcomes().getFirst())
                ? "refused: AMBIGUOUS_SEQUENCE"
                : TableText.result(result);
    }

    /** Keeps the state for later restores, prepared as {@code restore-log} prepares it. */
    private Result backUp() throws Exception {
        backup = reloaded();
        for (TransactionInfo known : backup.transactions().all()) {
            backup.apply(lsn++, new Command.EndTransaction(0, known.id(), known.producer(), false).encode());
        }
        return backup.apply(lsn++, new Command.Upgrade(StateVersion.WHOLE_TOPICS).encode());
    }

    /** Creates the working topic of a restore, and fills it with batches and idempotency keys from the backup. */
    private Result copy(String source, String working) throws Exception {
        List<LogInfo> logs = TableText.logsOf(backup, source);
        require(new Command.CreateSeries(nowMs, working, logs.size(), Map.of(), ""));
        require(new Command.FenceTopic(series(working), RESTORE_EPOCH));
        for (int number = 0; number < logs.size(); number++) {
            LogInfo from = logs.get(number);
            long to = id(working + "/" + number);
            long end = from.startOffset();
            require(new Command.SkipOffsets(to, 0, end, RESTORE_EPOCH, RESTORE_EPOCH));
            require(new Command.Trim(working + "/" + number, to, end));
            List<BatchLocation> batches = backup.batches().locate(from.id(), end, 100);
            List<AppendItem> items = new ArrayList<>();
            for (BatchLocation batch : batches) {
                long offset = Math.max(end, batch.baseOffset());
                items.add(imported(to, end, offset, batch.endOffset() - offset));
                end = batch.endOffset();
            }
            require(new Command.Import(
                    nowMs,
                    items,
                    batches.stream().map(BatchLocation::timestampMs).toList()));
            require(new Command.SkipOffsets(to, end, from.endOffset(), RESTORE_EPOCH, RESTORE_EPOCH));
        }
        var export = new LogExport(backup);
        long scope = id(working + "/0");
        List<FirstAppend> keys = export.recentKeys().stream()
                .map(export::visible)
                .map(key -> new FirstAppend(
                        key.id().restoredInto(scope),
                        key.contentHash(),
                        key.firstOffset(),
                        key.timestampMs(),
                        key.expiresMs()))
                .toList();
        return keys.isEmpty() ? Result.applied() : require(new Command.ImportKeys(keys));
    }

    private AppendItem imported(long logId, long end, long offset, long count) {
        long epoch = option("writer-epoch", RESTORE_EPOCH);
        return new AppendItem(logId, 0, 0, end, (int) count, 0, ByteBuffer.allocate(1), offset, epoch);
    }

    /** Sends each log's state for a copy called {@code name}, or only the bytes between the options {@code from} and {@code to}. */
    private Result importState(String source, String working, String name) throws Exception {
        List<LogInfo> logs = TableText.logsOf(backup, source);
        boolean renames = !name.isEmpty() && !name.equals(source);
        Map<Setting, Long> changes = settings();
        int from = (int) option("from", 0);
        long to = option("to", Integer.MAX_VALUE);
        for (int number = 0; number < logs.size(); number++) {
            byte[] bytes = new LogExport(backup)
                    .stateOf(
                            logs.get(number).id(),
                            StateVersion.latest(),
                            renames,
                            changes,
                            old -> renames ? name + ".dead-letters" : old);
            ByteBuffer part = ByteBuffer.wrap(bytes, from, (int) Math.min(to, bytes.length) - from);
            if (apply(new Command.ImportState(id(working + "/" + number), from, part))
                    instanceof Result.Rejected refused) {
                return refused;
            }
        }
        return Result.applied();
    }

    private Result require(Command command) throws Exception {
        Result result = apply(command);
        assertThat(result).as("%s", command).isNotInstanceOf(Result.Rejected.class);
        return result;
    }

    private Result apply(Command command) throws Exception {
        Result result = state.apply(lsn++, command.encode());
        assertThat(state.check()).as("broken invariants").isEmpty();
        state = reloads ? reloaded() : state;
        assertThat(state.violations()).as("broken invariants").isEmpty();
        return result;
    }

    private LogStateMachine reloaded() throws Exception {
        return LogStateMachine.load(new ByteArrayInputStream(LogStateMachineModelTest.save(state)));
    }

    private ProducerEpoch instance(String transaction) {
        return state.transactions().find(transaction).orElseThrow().producer();
    }

    private LogSeries series(String name) {
        int partitions = state.catalog.log(name) == null ? state.topics().partitions(name) : 0;
        return new LogSeries(name, Command.ANY_LOG, (int) option("partitions", partitions));
    }

    private long id(String log) {
        return log.startsWith("#")
                ? Long.parseLong(log.substring(1))
                : Objects.requireNonNull(state.catalog.log(log), () -> "there is no log " + log).id;
    }

    private String word() {
        return words.removeFirst();
    }

    private long number() {
        return Long.parseLong(word().replace("#", ""));
    }

    private List<Long> numbers() {
        List<Long> numbers = new ArrayList<>();
        while (!words.isEmpty()) {
            numbers.add(number());
        }
        return numbers;
    }

    private String text(String name, String otherwise) {
        return Objects.requireNonNullElse(options.remove(name), otherwise);
    }

    private long option(String name, long otherwise) {
        return Long.parseLong(text(name, Long.toString(otherwise)));
    }

    private Map<Setting, Long> settings() {
        Map<Setting, Long> settings = new EnumMap<>(Setting.class);
        for (Setting setting : Setting.values()) {
            Optional.ofNullable(options.remove(TableText.name(setting)))
                    .ifPresent(value -> settings.put(setting, Long.parseLong(value)));
        }
        return settings;
    }
}
