package io.walnut.chaos.workload;

import static io.walnut.chaos.history.Fact.CURRENT;
import static io.walnut.chaos.history.Fact.DELETES;
import static io.walnut.chaos.history.Fact.DURATION_MS;
import static io.walnut.chaos.history.Fact.END;
import static io.walnut.chaos.history.Fact.EPOCH;
import static io.walnut.chaos.history.Fact.EXPECTED;
import static io.walnut.chaos.history.Fact.KEY;
import static io.walnut.chaos.history.Fact.LEASE;
import static io.walnut.chaos.history.Fact.POSITION;
import static io.walnut.chaos.history.Fact.START;
import static io.walnut.chaos.workload.ServiceLog.CURSOR;
import static io.walnut.chaos.workload.ServiceLog.with;

import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.workload.ServiceLog.Facts;
import io.walnut.client.CursorLease;
import io.walnut.client.CursorMove;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The steps of the service workloads. Clients act on what they last heard, which is often out of date, so that the cluster has
 * much to refuse. Used by one thread.
 */
final class ServiceClient implements AutoCloseable {
    private static final Duration LEASE_TIME = Duration.ofMillis(500);
    private static final int RECORD_BYTES = 200;
    private static final int READ = 10;
    private static final int KEYS = 100;

    private final Workload.Context context;
    private final Walnut walnut;
    private final Random random;
    private final Map<String, ServiceLog> logs = new HashMap<>();
    private final Map<String, LogClient> readers = new HashMap<>();
    private final KeyClient keys;
    private final DeadLetterClient jobs;
    private long epoch;
    private @Nullable CursorLease lease;

    ServiceClient(Workload.Context context) {
        this.context = context;
        this.walnut = context.walnut();
        this.random = context.random();
        this.keys = new KeyClient(context);
        this.jobs = new DeadLetterClient(context);
    }

    ServiceLog log(String name) {
        return logs.computeIfAbsent(name, _ -> new ServiceLog(walnut, context.recorder(), name, random));
    }

    private LogClient reader(ServiceLog log) {
        return readers.computeIfAbsent(log.name(), name -> new LogClient(context, name));
    }

    private boolean oneIn(int times) {
        return random.nextInt(times) == 0;
    }

    void conditions(List<ServiceLog> own) {
        ServiceLog log = own.getFirst();
        if (!log.append(with(EXPECTED, log.last(END)))) {
            log.append(with(EXPECTED, log.last(END) + (oneIn(10) ? 1 : 0)));
        }
    }

    void fencing(List<ServiceLog> own) {
        ServiceLog log = own.getFirst();
        if (log.append(with(EPOCH, epoch)) && !oneIn(4)) {
            log.details();
            return;
        }
        epoch = Math.max(epoch, log.last(CURRENT)) + (epoch == 0 ? 1 : random.nextInt(2));
        if (oneIn(2)) {
            log.append(with(EPOCH, epoch));
        } else {
            log.command(
                    Action.FENCE,
                    with(EPOCH, epoch),
                    facts -> facts.and(END, walnut.fence(log.name(), epoch).endOffset()));
        }
    }

    void atomic(List<ServiceLog> own) {
        List<ServiceLog> shuffled = new ArrayList<>(own);
        Collections.shuffle(shuffled, random);
        Map<ServiceLog, Facts> parts = unconditional(shuffled);
        ServiceLog any = own.get(random.nextInt(own.size()));
        if (oneIn(2)) {
            any.details();
        }
        if (oneIn(2)) { // only one condition, because a refusal does not say whose end it names
            parts.put(any, with(EXPECTED, any.last(END)));
        }
        any.appendAll(parts, null);
    }

    private static Map<ServiceLog, Facts> unconditional(List<ServiceLog> logs) {
        Map<ServiceLog, Facts> parts = new LinkedHashMap<>();
        logs.forEach(log -> parts.put(log, new Facts()));
        return parts;
    }

    /** Keeps a lease after it was lost or released, and goes on using it. */
    void cursors(List<ServiceLog> own) {
        ServiceLog log = own.getFirst();
        Facts request = with(DURATION_MS, LEASE_TIME.toMillis());
        CursorLease old = lease;
        if (old == null || oneIn(2)) {
            log.command(
                    Action.LEASE,
                    request,
                    facts -> leased(
                            walnut.leaseCursor(log.name(), CURSOR, "client-" + context.number(), LEASE_TIME), facts));
        } else if (oneIn(2)) {
            log.details();
        }
        CursorLease held = lease;
        if (held == null) {
            return;
        }
        long from = log.last(POSITION);
        if (from < log.last(END) || log.append(new Facts())) {
            CursorMove move = CursorMove.of(log.name(), CURSOR, from, from + 1).under(held);
            log.appendAll(Map.of(), move);
            if (oneIn(4)) {
                log.appendAll(Map.of(), move);
            }
        }
        if (oneIn(4)) {
            log.command(
                    Action.EXTEND,
                    with(DURATION_MS, LEASE_TIME.toMillis()).and(LEASE, held.epoch()),
                    facts -> leased(walnut.extend(held, LEASE_TIME), facts));
        } else if (oneIn(4)) {
            log.command(Action.RELEASE, with(LEASE, held.epoch()), _ -> walnut.release(held));
        }
    }

    private void leased(CursorLease granted, Facts facts) {
        lease = granted;
        facts.and(LEASE, granted.epoch()).and(POSITION, granted.offset());
    }

    void retention(List<ServiceLog> own) {
        ServiceLog log = own.get(random.nextInt(own.size()));
        if (log.details() && oneIn(4)) {
            reader(log).read(Math.max(0, log.last(START) - random.nextInt(2)), READ);
        }
        log.append(log.batches().next(1, RECORD_BYTES), with(EPOCH, 0)); // the rules see only appends with facts
    }

    /** Low keys are replaced soon, and high ones stay for long. */
    void compaction(List<ServiceLog> own) {
        ServiceLog log = own.getFirst();
        if (oneIn(20)) {
            log.compact();
        } else if (oneIn(4)) {
            reader(log).read(0, Integer.MAX_VALUE);
        }
        log.details();
        int key = random.nextInt(1 + random.nextInt(KEYS));
        boolean delete = oneIn(5);
        BatchGenerator.Batch plain = log.batches().next();
        List<Record> records = IntStream.range(0, plain.count())
                .mapToObj(i -> Payload.keyed(plain.records().get(i), key + i, delete))
                .toList();
        Facts facts = with(EXPECTED, log.last(END)).and(KEY, key);
        log.append(new BatchGenerator.Batch(plain.firstId(), records), delete ? facts.and(DELETES, 1) : facts);
    }

    /** The last log is the input. */
    void takeProcessAppend(List<ServiceLog> own) {
        ServiceLog input = own.getLast();
        List<ServiceLog> outputs = own.subList(0, own.size() - 1);
        if (oneIn(4)) {
            outputs.get(random.nextInt(outputs.size())).details();
        }
        if (!oneIn(4)) {
            input.details();
        }
        long from = input.last(POSITION);
        if (from >= input.last(END)) {
            input.append(new Facts());
        }
        long to = reader(input).read(from, 1 + random.nextInt(3));
        if (to > from) {
            input.appendAll(unconditional(outputs), CursorMove.of(input.name(), CURSOR, from, to));
        }
    }

    void ids(List<ServiceLog> own) {
        keys.ids(own.getFirst());
    }

    void gets(List<ServiceLog> own) {
        keys.gets(own.getFirst(), own.getLast());
    }

    void queues(List<ServiceLog> own) {
        new QueueClient(walnut, own.getFirst()).step(random);
    }

    void deadLetters(List<ServiceLog> own) {
        jobs.step(own.getFirst());
    }

    @Override
    public void close() {
        jobs.close();
        keys.close();
    }
}
