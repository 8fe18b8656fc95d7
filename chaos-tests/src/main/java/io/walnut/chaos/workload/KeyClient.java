package io.walnut.chaos.workload;

import static io.walnut.chaos.history.Fact.DELETES;
import static io.walnut.chaos.history.Fact.END;
import static io.walnut.chaos.history.Fact.FOUND;
import static io.walnut.chaos.history.Fact.IDEMPOTENCY_KEY;
import static io.walnut.chaos.history.Fact.KEY;
import static io.walnut.chaos.history.Fact.KEY_ABSENT;
import static io.walnut.chaos.history.Fact.KEY_AT;
import static io.walnut.chaos.history.Fact.REPEATED;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Outcome;
import io.walnut.chaos.workload.ServiceLog.Facts;
import io.walnut.client.Appended;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;

/** The steps of the workloads for idempotency keys and gets. Used by one thread. */
final class KeyClient implements AutoCloseable {
    private static final int RECORD_BYTES = 200;
    private static final int KEYS = 20;

    private final Walnut walnut;
    private final Random random;
    private final NodeClients nodes;

    KeyClient(Workload.Context context) {
        this.walnut = context.walnut();
        this.random = context.random();
        this.nodes = new NodeClients(context);
    }

    /** Clients compete for the ids near the end offset. Each record has its id as its key, so that any client can repeat it. */
    void ids(ServiceLog log) {
        log.details();
        long end = log.last(END);
        long id = random.nextInt(5) == 0 ? random.nextLong(end + 1) : end + random.nextInt(3);
        BatchGenerator.Batch batch = keyed(log, id, false);
        if (log.send(batch, ServiceLog.with(IDEMPOTENCY_KEY, id)).outcome() == Outcome.INFO) {
            repeat(log, batch.records().getFirst());
        }
        if (end > 0) {
            read(log, random.nextBoolean() ? end - 1 : random.nextLong(end)).ifPresent(record -> repeat(log, record));
        }
    }

    private Optional<Record> read(ServiceLog log, long offset) {
        try (LogReader reader = walnut.read(log.name(), ReadOptions.from(offset).max(1))) {
            return Optional.ofNullable(reader.next()).map(StoredRecord::record);
        } catch (WalnutException e) {
            return Optional.empty();
        }
    }

    private void repeat(ServiceLog log, Record record) {
        long id = Long.parseLong(new String(record.key().orElseThrow(), UTF_8));
        log.command(Action.REPEAT, ServiceLog.withRecord(Payload.idOf(record)).and(IDEMPOTENCY_KEY, id), facts -> {
            Appended answer = walnut.append(log.name(), facts.condition(), record);
            facts.and(FOUND, answer.firstOffset());
            if (answer.duplicate()) {
                facts.and(REPEATED, 1);
            }
        });
    }

    /**
     * Gets a key and replaces it. The checker must learn of every write. A value is seen by the get of the client that replaces it, but a
     * delete is not, so deletes go to a log from which compaction removes nothing.
     */
    void gets(ServiceLog compacted, ServiceLog withDeletes) {
        boolean deletes = random.nextBoolean();
        ServiceLog log = deletes ? withDeletes : compacted;
        int key = random.nextInt(1 + random.nextInt(KEYS));
        OptionalLong found = log.get(random.nextInt(4) == 0 ? nodes.at(nodes.any()) : walnut, key);
        if (random.nextInt(40) == 0) {
            compacted.compact();
        }
        do { // the condition is out of date from the second time on
            Facts facts =
                    found.isPresent() ? ServiceLog.with(KEY_AT, found.getAsLong()) : ServiceLog.with(KEY_ABSENT, 1);
            boolean delete = deletes && random.nextInt(4) == 0 && keepsEverything(log);
            log.append(keyed(log, key, delete), (delete ? facts.and(DELETES, 1) : facts).and(KEY, key));
        } while (random.nextInt(4) == 0);
    }

    /** In a run that upgrades the nodes, the release that created the log may have ignored this setting. */
    private boolean keepsEverything(ServiceLog log) {
        try {
            return walnut.details(log.name()).settings().minCompactionLagMs() > 0;
        } catch (WalnutException e) {
            return false;
        }
    }

    private static BatchGenerator.Batch keyed(ServiceLog log, long key, boolean delete) {
        BatchGenerator.Batch plain = log.batches().next(1, RECORD_BYTES);
        return new BatchGenerator.Batch(
                plain.firstId(), List.of(Payload.keyed(plain.records().getFirst(), key, delete)));
    }

    @Override
    public void close() {
        nodes.close();
    }
}
