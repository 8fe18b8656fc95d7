package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.simulation.Scheduler;
import io.walnut.simulation.cluster.ScriptedGroup;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.record.BatchWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/** What the activities on one cluster share. All of them use the same few logs, so that their features meet. */
public final class Scene {
    public static final String TOPIC = "t";

    /** The name that the topic has while it is out of the way. */
    static final String FORMER_TOPIC = "t-old";

    public static final int MAX_PARTITIONS = 5;
    public static final List<String> LOGS = List.of("a", "b", "t/0", "t/1");
    private static final List<Duration> DURATIONS = List.of(
            Duration.ofSeconds(2),
            Duration.ofSeconds(30),
            Duration.ofMinutes(20),
            Duration.ofHours(5),
            Duration.ofDays(3));

    public final ScriptedGroup group;
    public final Scheduler scheduler;
    public final Model model;
    public final Troubles troubles;
    final List<SimulatedClient> clients = new ArrayList<>();

    /** Requests that the network has held back, until an event delivers them. */
    final List<Runnable> lateRequests = new ArrayList<>();

    /** The names that the running undeletes would give their single logs. */
    final List<String> undeletingAs = new ArrayList<>();

    /** The topics whose first partition a running call creates. */
    final List<String> creatingTopics = new ArrayList<>();

    /** The share of the requests that the network delays, or whose answers it loses. */
    public double lossRate;

    /** Whether no rival may disturb the commands of the leader. */
    public boolean racesPaused;

    /** The index from which no log has records whose loss was accepted. */
    public long lossesEndedIndex;

    /** Whether all faults have ended long ago, so that every proper call must succeed. */
    public boolean calm;

    /** The last entry after which a node's state had 80 % of the heap that it may use. */
    long heapWasShortIndex = -1;

    private final List<String> targets;
    private final long firstIndex;
    private int values;

    public Scene(ScriptedGroup group) {
        this(group, LOGS);
    }

    public Scene(ScriptedGroup group, List<String> targets) {
        this.targets = targets;
        this.group = group;
        this.scheduler = group.scheduler;
        this.model = group.model;
        this.troubles = new Troubles(this);
        this.firstIndex = model.allLogs().stream().anyMatch(log -> log.end > 0) ? model.index() : 0;
    }

    public static <T> T pick(RandomGenerator random, List<T> choices) {
        return choices.get((int) (random.nextDouble() * choices.size()));
    }

    /** Returns one of the logs at which the activities of this seed aim. */
    public String anyLog(RandomGenerator random) {
        return pick(random, targets);
    }

    /** Like {@link #anyLog}, but returns the topic for a partition. */
    public String anyName(RandomGenerator random) {
        return nameOf(anyLog(random));
    }

    public static String nameOf(String log) {
        return log.replaceFirst("/\\d+$", "");
    }

    /** Chooses the topic, the two single logs, or the topic and one log. */
    public static List<String> anyTargets(RandomGenerator random) {
        return pick(random, List.of(List.of("t/0", "t/1"), List.of("t/0", "t/0", "t/1", "a"), List.of("a", "a", "b")));
    }

    public static String anyKey(RandomGenerator random) {
        return "k" + random.nextInt(1 + random.nextInt(6));
    }

    public static Duration anyDuration(RandomGenerator random) {
        return pick(random, DURATIONS);
    }

    /** Returns an offset near the log's records, or just outside. */
    public long anyOffset(RandomGenerator random, String name) {
        double place = random.nextDouble();
        return model.find(name)
                .map(log -> Math.max(0, log.start - 1 + (long) (place * (log.end - log.start + 3))))
                .orElse(0L);
    }

    /** Returns a value that no other record has, also in the cluster from which this one was restored. */
    public String newValue() {
        return "v" + (firstIndex == 0 ? "" : firstIndex + ".") + ++values;
    }

    /** Like {@link #newValue}, but the record may get headers. */
    public String anyValue(RandomGenerator random) {
        return random.nextInt(3) == 0 ? WrittenRecord.traced(newValue()) : newValue();
    }

    /** Returns a few records, of which the first is not a delete. */
    public List<WrittenRecord> newRecords(RandomGenerator random, String name) {
        boolean compacted = model.find(name).filter(ModelLog::isCompacted).isPresent();
        List<WrittenRecord> records = new ArrayList<>();
        for (int left = 1 + random.nextInt(3); left > 0; left--) {
            String key = anyKey(random);
            String padding = " ".repeat(random.nextInt(8) == 0 ? 600 : 0);
            long timeMs = anyDuration(random).toMillis();
            long eventMs = random.nextInt(5) == 0
                    ? scheduler.millis() - anyDuration(random).toMillis()
                    : BatchWriter.BATCH_TIME;
            int kind = random.nextInt(8);
            records.add(
                    kind < 3 && !records.isEmpty()
                            ? new WrittenRecord(key, null)
                            : new WrittenRecord(
                                    kind == 3 ? null : key,
                                    anyValue(random) + padding,
                                    eventMs,
                                    kind == 4 && compacted ? timeMs : BatchWriter.FOR_EVER));
        }
        return records;
    }

    /** Returns an empty set of reasons. */
    public Reasons reasons() {
        return new Reasons(model);
    }

    /** Returns the reasons for which a log refuses records. */
    public Reasons reasonsToRefuse(String log, List<WrittenRecord> records) {
        return reasons()
                .log(log)
                .must(
                        Code.INVALID_ARGUMENT,
                        log,
                        found -> !found.isCompacted() && records.stream().anyMatch(WrittenRecord::expires))
                .must(
                        Code.RECORD_TOO_LARGE,
                        log,
                        found -> records.stream()
                                .anyMatch(record -> record.exceeds(found.setting(Setting.MAX_RECORD_BYTES), 0)))
                .may(
                        Code.RECORD_TOO_LARGE,
                        log,
                        found -> records.stream()
                                .anyMatch(record -> record.exceeds(found.setting(Setting.MAX_RECORD_BYTES), 32)))
                .may(Code.OVERLOADED, log, ModelLog::hasQuota)
                .may(
                        Code.OVERLOADED,
                        log,
                        found -> model.version() < StateVersion.HIDDEN_RECORDS && found.stableOffset() < found.end);
    }

    /** Purges if the new name is null. */
    public void recover(
            NodeService service,
            CallContext call,
            String name,
            ModelLog first,
            String as,
            boolean keepsExpired,
            String client)
            throws ServiceException {
        first.recoveries++;
        if (first.runningRecoveries++ > 0) {
            first.overlappingRecoveries++;
        }
        String single = first.name.equals(name) ? as : null;
        try {
            if (as == null) {
                model.deletions.purgedByHand.add(first);
                service.deletedLogs().purge(call, name, first.id);
            } else {
                undeletingAs.add(single);
                var _ = service.deletedLogs()
                        .undelete(call, name, first.id, as, keepsExpired, first.id % 2 == 0 || client.equals("user"));
            }
        } finally {
            first.runningRecoveries--;
            undeletingAs.remove(single);
        }
    }

    public void holdBack(Runnable request) {
        lateRequests.add(request);
    }

    /** Lets time pass until all clients have ended their tasks. */
    public void awaitClients() {
        check(
                scheduler.runUntil(() -> clients.stream().noneMatch(client -> client.busy), Duration.ofMinutes(10)),
                "every call ends",
                () -> clients.stream()
                        .filter(client -> client.busy)
                        .map(client -> client.name)
                        .toList()
                        .toString());
    }
}
