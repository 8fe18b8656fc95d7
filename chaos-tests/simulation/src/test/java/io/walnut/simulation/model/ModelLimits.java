package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.QueueRequest;
import io.walnut.wal.logs.machine.Queues;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;

/** The limits that the manual gives for the producers, cursors, jobs and transactional ids, as the seed has lowered them. */
public final class ModelLimits {
    private static final int LEAST_ITEM_BYTES = 12;

    public final int maxProducers = Threshold.PRODUCERS.or(10_000);
    public final int maxNamedProducers = Threshold.NAMED_PRODUCERS.or(1_000);
    public final int maxCursors = Threshold.CURSORS.or(1_000);
    public final int maxLockedJobs = Threshold.LOCKED_JOBS.or(10_000);
    public final int maxWaitingJobs = Threshold.WAITING_JOBS.or(100_000);
    public final int crowdedTransactionalIds = Threshold.TRANSACTIONAL_IDS.or(1_000);

    private final Model model;
    private final Map<Queues.Id, Long> nextJobs = new HashMap<>();
    private final Set<String> transactionalIds = new TreeSet<>();
    private final Map<String, Integer> idsByFamily = new HashMap<>();

    ModelLimits(Model model) {
        this.model = model;
    }

    public long jobsInHeap() {
        return model.replica.heapUsage().jobs().count();
    }

    /** Returns whether a new transactional id may have to wait for an eviction. */
    public boolean hasCrowdedIds() {
        return transactionalIds.size() > crowdedTransactionalIds;
    }

    /** Returns whether a queue has so many unfinished jobs that it may deliver no new ones. */
    public boolean holdsBackJobs(ModelLog log, String queue) {
        return jobs(log.id, queue, true) >= maxLockedJobs || jobs(log.id, queue, false) >= maxWaitingJobs;
    }

    public long unfinishedJobs(ModelLog log, String queue) {
        return jobs(log.id, queue, true) + jobs(log.id, queue, false);
    }

    private long jobs(long logId, String queue, boolean locked) {
        return model.replica.queues().unfinished(logId, queue).stream()
                .filter(range -> range.isLocked() == locked)
                .mapToLong(JobRange::size)
                .sum();
    }

    /** Judges a command after the rest of the model has taken it in. The command is null if it was rejected. */
    void judge(Command command, Result result) {
        if (command != null) {
            accept(command, result);
        }
        HeapUsage usage = model.replica.heapUsage();
        checkCount("producers", usage.producers(), log -> log.producers.ids().size());
        checkCount("cursors", usage.cursors(), log -> log.cursors.size());
        for (ModelLog log : model.logs()) {
            check(log.cursors.size() <= maxCursors, "a log keeps its limits", () -> log.name);
            for (String queue : model.queues.of(log)) {
                nextJobs.put(
                        new Queues.Id(log.id, queue),
                        model.queues.info(log, queue, 0).nextOffset());
            }
        }
    }

    /** The state may or may not still have the remains of a deleted log. */
    private void checkCount(String kind, HeapUsage.Amount found, ToLongFunction<ModelLog> count) {
        long least = model.logs().stream().mapToLong(count).sum();
        long hidden = model.allLogs().stream()
                .filter(log -> log.hidden || log.recoverable)
                .mapToLong(count)
                .sum();
        check(
                least <= found.count() && found.count() <= least + hidden && found.bytes() >= LEAST_ITEM_BYTES * least,
                "the use of the heap is counted",
                () -> found + " for " + least + " " + kind);
    }

    boolean lacksRoom(ModelLog log, String cursor) {
        return log.cursors.size() == maxCursors && !log.cursors.containsKey(cursor);
    }

    boolean lacksRoom(List<Command.CursorMove> moves) {
        return moves.stream()
                .filter(move -> move.offset() != Command.NO_CURSOR
                        && !model.log(move.logId()).cursors.containsKey(move.cursor()))
                .collect(Collectors.groupingBy(move -> model.log(move.logId()), Collectors.counting()))
                .entrySet()
                .stream()
                .anyMatch(added -> added.getKey().cursors.size() + added.getValue() > maxCursors);
    }

    private void accept(Command command, Result result) {
        switch (command) {
            case Command.UseQueues use
            when use.requests().size() == 1 && use.requests().getFirst() instanceof QueueRequest.Take take ->
                took(take, ((Result.Queues) result).outcomes().getFirst().taken());
            case Command.InitTransactions init ->
                idsByFamily.merge(family(init.id()), transactionalIds.add(init.id()) ? 1 : 0, Integer::sum);
            case Command.ExpireTransactions expire
            when expire.idleMs() > 0 && expire.idleMs() < Duration.ofDays(7).toMillis() -> evicted();
            case Command.ExpireTransactions _ -> transactionalIds.removeIf(this::isForgotten);
            default -> {}
        }
    }

    private boolean isForgotten(String transactionalId) {
        return model.replica.transactions().find(transactionalId).isEmpty();
    }

    /** The eviction may have been planned before other ids were forgotten, so the shares are computed from all ids that have ever existed. */
    private void evicted() {
        for (String id : transactionalIds.stream().filter(this::isForgotten).toList()) {
            check(
                    idsByFamily.get(family(id)) > crowdedTransactionalIds / 4,
                    "only the largest users lose transactional ids",
                    () -> id);
            transactionalIds.remove(id);
        }
    }

    private static String family(String transactionalId) {
        return transactionalId.replaceAll("\\d", "");
    }

    private void took(QueueRequest.Take take, List<JobRange> taken) {
        if (!taken.isEmpty() && taken.getLast().to() > nextJobs.get(new Queues.Id(take.logId(), take.queue()))) {
            check(
                    jobs(take.logId(), take.queue(), true) <= maxLockedJobs
                            && jobs(take.logId(), take.queue(), false) < maxWaitingJobs,
                    "a queue at its limits delivers no new job",
                    taken::toString);
        }
    }
}
