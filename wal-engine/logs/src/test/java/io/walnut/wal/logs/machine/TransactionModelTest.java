package io.walnut.wal.logs.machine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.OpenTransaction;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.TransactionInfo.Status;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Random transactions, trims, seals and restarts, against a model that knows the state of each offset. */
class TransactionModelTest {
    private static final long SEED = Long.getLong("walnut.seed", 20_261_227);
    private static final int TIMEOUT_MS = 40;
    private static final int IDLE_MS = 30;

    /** The state of an offset is one of these, or the producer id of its open transaction. */
    private static final long VISIBLE = 0;

    private static final long GAP = -1;

    private final Random random = new Random(SEED);
    private final IndexWithFiles logs;
    private final Map<String, ModelLog> model = new TreeMap<>();
    private final Map<String, ModelId> ids = new TreeMap<>();
    private final Map<String, ProducerEpoch> timedOut = new HashMap<>();
    private final Set<Reason> seen = EnumSet.noneOf(Reason.class);
    private long nowMs;

    private static final class ModelLog {
        final List<Long> offsets = new ArrayList<>();
        final Set<Long> joined = new TreeSet<>();
        final Map<ProducerEpoch, Long> sequences = new HashMap<>();
        long id;
        int start;
        boolean sealed;
    }

    private record ModelId(ProducerEpoch producer, Status status, long sinceMs) {
        ProducerEpoch plusEpochs(int epochs) {
            return new ProducerEpoch(producer.producerId(), producer.epoch() + epochs);
        }
    }

    TransactionModelTest() throws IOException {
        logs = new IndexWithFiles(12);
    }

    @Test
    void theIndexAgreesWithTheModel() throws Exception {
        for (nowMs = 1; nowMs <= Long.getLong("walnut.steps", 4_000); nowMs++) {
            try {
                step();
                compare();
            } catch (AssertionError | RuntimeException | MalformedException e) {
                throw new AssertionError("seed " + SEED + ", step " + nowMs, e);
            }
        }
        assertThat(seen).contains(Reason.FENCED, Reason.TRANSACTION_STATE, Reason.LOG_SEALED);
        assertThat(logs.state.images.layers.files()).isNotEmpty();

        model.keySet().forEach(name -> logs.apply(new Command.Delete(name, Command.ANY_LOG)));
        for (int round = 1; round <= 2; round++) {
            logs.state.transactions().expiry(nowMs + round * 1000L, IDLE_MS, 2).forEach(logs::apply);
        }
        logs.maintain();
        assertThat(logs.state.heapUsage().bytes()).isZero();
        assertThat(logs.state.batches().neededLsn()).isEqualTo(LogStateMachine.NEEDS_NONE);
    }

    private void step() throws IOException, MalformedException {
        String name = "log-" + random.nextInt(1 + random.nextInt(6));
        ModelLog log = model.computeIfAbsent(name, _ -> {
            var created = new ModelLog();
            created.id = ((Result.Done) logs.apply(new Command.Create(nowMs, name)))
                    .log()
                    .id();
            return created;
        });
        String id = "id-" + random.nextInt(3);
        ModelId known = ids.get(id);
        int choice = random.nextInt(100);
        if (known == null || choice < 2) {
            init(id, known);
            return;
        }
        boolean stale = random.nextInt(20) == 0;
        ProducerEpoch producer = known.plusEpochs(stale ? -1 : 0);
        if (choice < 22) {
            if (expect(
                    stale ? Reason.FENCED : null,
                    new Command.JoinTransaction(nowMs, id, producer, List.of(log.id, log.id)))) {
                log.joined.add(producer.producerId());
                ids.put(id, known.status == Status.OPEN ? known : new ModelId(producer, Status.OPEN, nowMs));
            }
        } else if (choice < 65) {
            append(
                    log,
                    producer,
                    stale
                            ? Reason.FENCED
                            : log.joined.contains(producer.producerId()) ? null : Reason.TRANSACTION_STATE);
        } else if (choice < 75) {
            append(log, new ProducerEpoch(VISIBLE, 0), null);
        } else if (choice < 83) {
            boolean commit = random.nextBoolean();
            Status outcome = commit ? Status.COMMITTED : Status.ABORTED;
            Reason refusal = stale
                    ? Reason.FENCED
                    : known.status == Status.OPEN || known.status == outcome ? null : Reason.TRANSACTION_STATE;
            if (!commit && known.status == Status.ABORTED && producer.equals(timedOut.get(id))) {
                refusal = null;
            }
            if (expect(refusal, new Command.EndTransaction(nowMs, id, producer, commit))
                    && known.status == Status.OPEN) {
                end(known, commit);
                ids.put(id, new ModelId(producer, outcome, nowMs));
            }
        } else if (choice < 88) {
            expire();
        } else if (choice < 94) {
            logs.maintain();
        } else if (choice < 97) {
            HeapUsage.Amount before = logs.state.heapUsage().transactions();
            logs.restart(new Command.EndTransaction(nowMs, id, producer, false));
            assertThat(logs.state.heapUsage().transactions()).isEqualTo(before);
        } else {
            change(name, log);
        }
    }

    private void change(String name, ModelLog log) {
        if (log.sealed || random.nextInt(10) == 0) {
            expect(null, new Command.Delete(name, log.id));
            model.remove(name);
        } else if (random.nextInt(6) == 0) {
            log.sealed = expect(null, new Command.Seal(name, log.id));
        } else {
            log.start = random.nextInt(log.start, log.offsets.size() + 1);
            expect(null, new Command.Trim(name, log.id, log.start));
        }
    }

    private void init(String id, @Nullable ModelId known) {
        ProducerEpoch next = known == null ? new ProducerEpoch(nowMs, 0) : known.plusEpochs(1);
        assertThat(logs.apply(new Command.InitTransactions(nowMs, id, TIMEOUT_MS, nowMs, null)))
                .isEqualTo(new Result.Initialized(next));
        if (known != null) {
            end(known, false);
        }
        ids.put(id, new ModelId(next, Status.EMPTY, nowMs));
    }

    /** Each record has one byte. A transactional batch is sent twice. */
    private void append(ModelLog log, ProducerEpoch producer, @Nullable Reason refusal) {
        int count = 1 + random.nextInt(3);
        var item = new Command.AppendItem(
                log.id,
                producer.producerId(),
                producer.epoch(),
                log.sequences.getOrDefault(producer, 0L),
                count,
                0,
                ByteBuffer.allocate(count));
        boolean plain = producer.producerId() == VISIBLE;
        var append = new Command.Append(nowMs, List.of(plain ? item : item.inTransaction()), random.nextBoolean());
        if (expect(refusal == null && log.sealed ? Reason.LOG_SEALED : refusal, append)) {
            log.offsets.addAll(Collections.nCopies(count, producer.producerId()));
            log.sequences.merge(producer, (long) count, Long::sum);
            if (!plain) {
                expect(null, append);
            }
        }
    }

    private void expire() {
        logs.state.transactions().expiry(nowMs, IDLE_MS, 2).forEach(command -> expect(null, command));
        new TreeMap<>(ids).forEach((id, known) -> {
            if (known.status == Status.OPEN && nowMs - known.sinceMs >= TIMEOUT_MS) {
                end(known, false);
                timedOut.put(id, known.producer);
                ids.put(id, new ModelId(known.plusEpochs(1), Status.ABORTED, nowMs));
            } else if (known.status != Status.OPEN && nowMs - known.sinceMs >= IDLE_MS) {
                ids.remove(id);
            }
        });
    }

    private void end(ModelId known, boolean commit) {
        for (ModelLog log : model.values()) {
            log.joined.remove(known.producer.producerId());
            if (Collections.replaceAll(log.offsets, known.producer.producerId(), commit ? VISIBLE : GAP)
                    && !commit
                    && !log.sealed) {
                log.offsets.add(GAP);
            }
        }
    }

    private boolean expect(@Nullable Reason refusal, Command command) {
        assertThat(logs.refusal(command)).as("%s", command).isEqualTo(refusal);
        if (refusal != null) {
            seen.add(refusal);
        }
        return refusal == null;
    }

    private void compare() {
        assertThat(logs.state.transactions().all().stream()
                        .map(known -> new ModelId(known.producer(), known.status(), known.sinceMs()))
                        .toList())
                .isEqualTo(List.copyOf(ids.values()));
        model.forEach((name, log) -> {
            Batches.Span span =
                    logs.state.batches().span(log.id, 0, Integer.MAX_VALUE).orElseThrow();
            List<OpenTransaction> open = logs.state.transactions().openIn(log.id);
            Long[] found = new Long[(int) span.log().endOffset()];
            span.batches()
                    .forEach(batch -> Arrays.fill(found, (int) batch.baseOffset(), (int) batch.endOffset(), VISIBLE));
            assertThat(Arrays.stream(found)
                            .skip(log.start)
                            .filter(Objects::isNull)
                            .count())
                    .as("offsets without a batch")
                    .isEqualTo(span.compaction().removed().offsets());
            fill(found, span.compaction().removed(), GAP);
            open.forEach(each -> fill(found, each.offsets(), each.producer().producerId()));
            assertThat(Arrays.asList(found).subList(log.start, found.length))
                    .isEqualTo(log.offsets.subList(log.start, log.offsets.size()));
            assertThat(open.stream().map(each -> each.producer().producerId()).toList())
                    .isEqualTo(List.copyOf(log.joined));
            assertThat(logs.state.transactions().stableOffset(log.id))
                    .hasValue(Math.max(
                            log.start,
                            log.offsets.stream()
                                    .takeWhile(state -> state <= VISIBLE)
                                    .count()));
            assertThat(logs.state.logs().details(name).orElseThrow().bytes())
                    .isEqualTo(span.batches().stream()
                            .mapToLong(BatchLocation::count)
                            .sum());
        });
    }

    private static void fill(Long[] states, OffsetRanges ranges, long state) {
        for (int i = 0; i < ranges.size(); i++) {
            Arrays.fill(states, (int) ranges.from(i), (int) ranges.to(i), state);
        }
    }
}
