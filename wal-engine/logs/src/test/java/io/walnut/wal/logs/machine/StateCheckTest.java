package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.archive.PagedExtents;
import io.walnut.wal.logs.check.Violations.Violation;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.index.IndexFiles;
import io.walnut.wal.logs.state.LogState;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** No command breaks an invariant, so these tests damage the fields of a state directly. */
class StateCheckTest {
    private static final PackId PACK = new PackId(1, 1);
    private static final BatchSummary ARCHIVED = new BatchSummary(0, 2, 1, 10, 10, 10, 10);

    private IndexWithFiles logs;

    /** Log 1 has a queue, producers, a gap and an open transaction. Log 2 has archived records. Both have batches in a file. */
    @BeforeEach
    void createState() throws IOException {
        logs = new IndexWithFiles(3, StateVersion.latest());
        var producer = new ProducerEpoch(7, 0);
        apply(new Command.Create(10, "a"));
        apply(new Command.Configure(10, "b", Command.ANY_LOG, true, Map.of(LogPolicy.Setting.KEEP_LOCAL_MS, 1L)));
        apply(new Command.Append(10, List.of(item(1, 5), item(2, 0), item(2, 0))));
        logs.maintain();
        apply(new Command.Archive(
                new Pack(PACK, "history", 100, 0), List.of(new Extent(2, PACK, 0, 100, 10, 0, ARCHIVED))));
        logs.maintain();
        apply(new Command.SkipOffsets(1, 2, 3, Command.NO_EPOCH, Command.NO_EPOCH));
        apply(new Command.InitTransactions(10, "t", 100, 7, null));
        apply(new Command.JoinTransaction(10, "t", producer, List.of(1L)));
        apply(new Command.Append(10, List.of(item(1, 7).inTransaction())));
        apply(new Command.UseQueues(
                10,
                List.of(
                        new QueueRequest.Configure(1, "q", new QueueSettings(1000, 3, 0, 0, ""), 0),
                        new QueueRequest.Take(1, "q", 9, 1, 2, 1000, Long.MAX_VALUE))));
        apply(new Command.ChangeAccess(new TreeMap<>(Map.of("user", "secret"))));
        assertThat(logs.state.check()).isEmpty();
        assertThat(logs.state.violations()).isEmpty();
    }

    private void apply(Command command) {
        assertThat(logs.apply(command)).isNotInstanceOf(Result.Rejected.class);
    }

    private static Command.AppendItem item(long logId, long producerId) {
        return new Command.AppendItem(logId, producerId, 0, 0, 2, 0, ByteBuffer.allocate(1));
    }

    private LogState log(long id) {
        return Objects.requireNonNull(logs.state.byId.get(id));
    }

    /** Empties a collection, or adds to a number. A step of the path is a field, or means the first value of a map if it is "*". */
    private void damage(String path, long change) throws ReflectiveOperationException {
        List<String> steps = List.of(path.split("\\.", -1));
        Object owner = switch (steps.getFirst()) {
            case "a" -> log(1);
            case "b" -> log(2);
            default -> logs.state;
        };
        for (String step : steps.subList(1, steps.size() - 1)) {
            owner = step.equals("*")
                    ? ((Map<?, ?>) owner).values().iterator().next()
                    : field(owner, step).get(owner);
        }
        Field field = field(owner, steps.getLast());
        switch (field.get(owner)) {
            case Long value -> field.set(owner, value + change);
            case Integer value -> field.set(owner, value + (int) change);
            case AtomicLong value -> value.addAndGet(change);
            case Map<?, ?> map -> map.clear();
            case Object other -> ((Collection<?>) other).clear();
        }
    }

    private static Field field(Object owner, String name) throws NoSuchFieldException {
        for (Class<?> type = owner.getClass(); type != null; type = type.getSuperclass()) {
            for (Field field : type.getDeclaredFields()) {
                if (field.getName().equals(name)) {
                    field.setAccessible(true);
                    return field;
                }
            }
        }
        throw new NoSuchFieldException(name);
    }

    private static List<String> invariants(List<Violation> violations) {
        return violations.stream().map(Violation::invariant).toList();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            a.endOffset                            |  1 | each offset is in a batch or in a gap
            a.localOffset                          |  3 | the gaps of a log lie within it
            a.localOffset                          |  9 | the offsets of a log are in order
            a.lastLsn                              | -1 | the LSNs of batches do not decrease
            a.lastTimestampMs                      | -1 | the times of batches do not decrease
            a.lastTimestampMs                      |  1 | no log is ahead of the time of the state
            a.neededLsn                            |  1 | the WAL keeps the first batch of each log
            a.heapPlace                            |  1 | the logs are ordered by the entries that they need
            a.extras.compaction.removed.offsets    |  1 | the offsets of ranges are counted
            a.producers.opened                     |  1 | the named producers are counted
            a.producers.heapBytes                  |  1 | the heap of producers is counted
            a.producers.forgottenBelow             |  9 | a new producer can begin at the end
            a.producers.byId.*.nextSequence        |  1 | the sequence of a producer has no gap
            a.extras.transactions.firstOffsets     |  0 | readers stop at the first offset of a transaction
            a.extras.transactions.ranges           |  1 | the ranges of transactions are counted
            a.extras.transactions.byProducer       |  0 | a log has the transactions that list it
            a.extras.cursors.heapBytes             |  1 | the heap of cursors is counted
            a.extras.cursors.byName                |  0 | the cursor of a queue is at its first unfinished job
            a.extras.cursors.queues.*.retries      |  0 | each range of jobs waits for one thing
            a.extras.cursors.queues.*.requests     |  0 | the requests of a queue are those of its locks
            a.extras.cursors.queues.*.locked       | -1 | the jobs of a queue are counted
            a.extras.cursors.queues.*.waiting      |  1 | the jobs of a queue are counted
            a.extras.cursors.queues.*.rangeBytes   |  1 | the heap of jobs is counted
            a.extras.cursors.queues.*.nextOffset   | -1 | ranges of jobs are delivered and do not overlap
            a.extras.cursors.queues.*.nextOffset   |  2 | a queue lies within its log
            b.localOffset                          |  1 | the local part follows the archived part
            state.catalog.nextLogId                | -1 | the id of a log has been assigned
            state.index.batchesInHeap                    |  1 | the batches in the heap are counted
            state.catalog.byName.blocks                    |  0 | the logs with a name are those that exist
            state.byId.pages                       |  0 | the logs are counted
            state.byId.heap.jobBytes               | -999 | the meter of the heap agrees with the logs
            state.transactionTable.byProducer          |  0 | a transactional id is found by its producer
            state.transactionTable.heapBytes           |  1 | the heap of transactional ids is counted
            state.archive.table.chunks             |  0 | an extent lies in a known pack
            state.archive.table.storedBytes        |  1 | the packs are counted
            state.keyState.writes.size                 |  1 | the recent writes of keys fit into their ring
            state.keyState.idempotency.firstNumber     |  1 | an idempotency key is in the heap or stored
            state.keyState.idempotency.logId           |  9 | the state can be read
            state.access.heapBytes                 |  1 | the heap of users and ACLs is counted
            """)
    void damageBreaksAnInvariant(String path, long change, String invariant) throws Exception {
        damage(path, change);
        if (path.contains(".heap.")) {
            apply(new Command.Seal("b", 2)); // publishes the totals
        }

        assertThat(invariants(logs.state.check())).contains(invariant);
    }

    @Test
    void aPackCountsTheBytesOfItsExtents() {
        logs.state.archive().table.addLiveBytes(PACK, -1);

        assertThat(invariants(logs.state.check())).containsExactly("the live bytes of a pack are those of its extents");
    }

    @Test
    void pagedExtentsNeedTheirPage() {
        log(2).replaceArchived(List.of(new PagedExtents(2, 0, 0, 1, PACK, ARCHIVED)));

        assertThat(invariants(logs.state.check())).containsExactly("the page of paged extents exists");
    }

    @Test
    void batchesOutsideTheHeapNeedTheirFile() {
        logs.state.replaceFiles(new IndexFiles(null, List.of(), logs.state.index.files().endLsn));

        assertThat(invariants(logs.state.check()))
                .containsExactly("the first live batch outside the heap is in an index file");
    }

    @Test
    void aCommandReportsACheapInvariantOnceAndIsStillApplied() throws Exception {
        damage("a.extras.cursors.queues.*.waiting", 5);

        apply(new Command.Append(10, List.of(item(1, 0))));
        apply(new Command.Append(10, List.of(item(1, 0))));

        assertThat(log(1).endOffset()).isEqualTo(9);
        assertThat(logs.state.violations())
                .containsExactly(new Violation(
                        "the jobs of a queue are counted", "log 'a' with the id 1: found 7, expected 1 to 2"));
    }

    @Test
    void aRestartRebuildsTheCounters() throws Exception {
        damage("a.extras.cursors.queues.*.waiting", 5);

        logs.restart();

        assertThat(logs.state.violations()).isEmpty();
    }

    /** Four logs are enough for a layer, which is loaded later than the image. */
    @ParameterizedTest
    @CsvSource({"0, 1", "4, 2"})
    void anImageWithAHoleLoadsAndIsReported(int moreLogs, int files) throws Exception {
        for (int i = 0; i < moreLogs; i++) {
            apply(new Command.Create(10, "more-" + i));
        }
        damage("a.endOffset", 1);

        logs.restart();
        apply(new Command.Append(10, List.of(item(1, 0))));

        assertThat(logs.state.batches().fileCount()).isEqualTo(files);
        assertThat(log(1).endOffset()).isEqualTo(8);
        assertThat(invariants(logs.state.violations())).containsExactly("each offset is in a batch or in a gap");
    }

    @Test
    void checksLeaveProducersPacked() throws Exception {
        logs.restart();
        long packedBytes = log(1).producerBytes();

        assertThat(logs.state.check()).isEmpty();

        assertThat(log(1).producerBytes())
                .isEqualTo(packedBytes)
                .isLessThan(log(1).producers().heapBytes());
    }
}
