package io.walnut.chaos.compare;

import com.google.common.io.Closer;
import io.walnut.chaos.compare.RowLoads.RoundLoad;
import java.io.Closeable;
import java.util.ArrayList;
import java.util.List;

/** Measures rows on one cluster, which stays warm from row to row. Each row has a topic of its own. */
final class ContenderRun {
    private static final long TRIM_BYTES = 3_000_000_000L;

    private final Contender system;
    private final ComparedCluster cluster;
    private final ComparisonOptions options;
    private final String setup;
    private boolean cold = true;

    ContenderRun(Contender system, ComparedCluster cluster, ComparisonOptions options, String setup) {
        this.system = system;
        this.cluster = cluster;
        this.options = options;
        this.setup = setup;
    }

    RowMeasurement measure(ComparisonRow row, int rate) throws Exception {
        var values = new SampleValues(row.recordBytes());
        ProcessorTime beforeStart = ProcessorTime.read(cluster.pids(0));
        cluster.start();
        String topic = cluster.createTopic(row);
        RowMeasurement result;
        try (ClientDriver driver = cluster.driver(topic, row, values)) {
            if (row.isSteady() && row != ComparisonRow.READ) {
                // Kafka's followers can take a second to start fetching a new topic, which would use up warm-up time.
                driver.produce(1);
            }
            RoundLoad load = RowLoads.open(row, rate, driver, values, options.seconds);
            result = switch (row) {
                case START_UP -> startUp(load, beforeStart);
                case FAILOVER -> failover(load, topic);
                default -> new TopicRounds(row, topic, load).measure(rate);
            };
        }
        if (row != options.selectedRows().getLast() || row.hasFixedRates()) {
            cluster.deleteTopic(topic);
        }
        return result;
    }

    private RowMeasurement startUp(RoundLoad appends, ProcessorTime before) throws Exception {
        appends.run(0);
        ProcessorTime now = ProcessorTime.read(cluster.pids(0));
        var time = new ProcessorTime(now.elapsed() - before.elapsed(), List.of(), 0, now.others() - before.others());
        return new RowMeasurement(
                system, ComparisonRow.START_UP, 0, setup, List.of(RoundResult.of(time.elapsed(), 1)), time, "");
    }

    private RowMeasurement failover(RoundLoad appends, String topic) throws Exception {
        List<RoundResult> rounds = new ArrayList<>();
        List<ProcessorTime> times = new ArrayList<>();
        for (int i = 0; i < options.kills; i++) {
            cluster.start();
            cluster.awaitInSync(topic);
            appends.run(options.seconds);
            int leader = cluster.leader(topic);
            long killed = System.nanoTime();
            cluster.kill(leader);
            ProcessorTime before = ProcessorTime.read(cluster.pids(0));
            appends.run(0);
            rounds.add(RoundResult.of((System.nanoTime() - killed) / 1e9, 1));
            times.add(ProcessorTime.read(cluster.pids(0)).minus(before));
            // Without this wait, the next round may assume that the dead node has restarted, and kill a second of the
            // three.
            cluster.awaitOutOfSync(topic);
        }
        return new RowMeasurement(system, ComparisonRow.FAILOVER, 0, setup, rounds, sum(times), "");
    }

    private static ProcessorTime sum(List<ProcessorTime> times) {
        return times.stream().reduce(ProcessorTime::plus).orElseThrow();
    }

    /** The warm-up and the measured rounds of one load. */
    private final class TopicRounds {
        private final ComparisonRow row;
        private final String topic;
        private final RoundLoad load;
        private final List<RoundResult> rounds = new ArrayList<>();
        private long storedBytes;

        TopicRounds(ComparisonRow row, String topic, RoundLoad load) {
            this.row = row;
            this.topic = topic;
            this.load = load;
        }

        RowMeasurement measure(int rate) throws Exception {
            WarmUpCurve warmUp = warmUp();
            int leader = cluster.leader(topic);
            List<Long> pids = cluster.pids(leader);
            System.err.println(
                    system + " " + row + ": measuring; process ids of client, leader and followers: " + pids);
            List<ProcessorTime> times = new ArrayList<>();
            int stalled = row == ComparisonRow.LEADER_STALL ? leader : leader % NodeCommands.NODES + 1;
            try (Closeable _ = row.stalls() ? cluster.disks.stall(stalled) : () -> {}) {
                for (int i = 0; i < options.repetitions; i++) {
                    times.add(round(options.seconds, pids));
                }
            }
            List<WorkCounts> work = options.countWork && row.hasSingleRecordBatches() ? countWork(pids) : null;
            boolean stable = cluster.leader(topic) == leader && cluster.inSync(topic);
            return new RowMeasurement(
                    system,
                    row,
                    rate,
                    setup,
                    rounds,
                    sum(times),
                    stable ? "" : "the leader changed, or a replica fell out of sync",
                    warmUp,
                    work);
        }

        /** Runs a round of its own, because counting slows the processes down. */
        private List<WorkCounts> countWork(List<Long> pids) throws Exception {
            try (Closer closer = Closer.create()) {
                List<WorkCounter> counters = new ArrayList<>();
                for (long pid : pids) {
                    counters.add(closer.register(new WorkCounter(pid)));
                }
                // The classes of JMX make the JVMs discard some compiled code.
                load.run(options.seconds);
                for (WorkCounter counter : counters) {
                    counter.start();
                }
                long appends = load.run(options.seconds).records();
                List<WorkCounts> work = new ArrayList<>();
                for (WorkCounter counter : counters) {
                    work.add(counter.stop().dividedBy(appends));
                }
                return work;
            }
        }

        private WarmUpCurve warmUp() throws Exception {
            var rule = new WarmUpRule(warmUpLimit());
            ProcessorTime time;
            do {
                time = round(options.seconds, cluster.pids(0));
            } while (!rule.endsAfter(time, rounds.removeLast().records()));
            return rule.curve();
        }

        private double warmUpLimit() {
            if (row == ComparisonRow.MEMORY) {
                return 0;
            }
            boolean first = cold;
            cold = false;
            if (first) {
                return Math.max(options.firstWarmUp, options.warmUp);
            }
            return row.hasFixedRates() ? options.warmUp / options.rates.size() : options.warmUp;
        }

        private ProcessorTime round(double seconds, List<Long> pids) throws Exception {
            if (storedBytes > TRIM_BYTES && row != ComparisonRow.READ) {
                cluster.trim(topic);
                storedBytes = 0;
            }
            ProcessorTime before = ProcessorTime.read(pids);
            RoundResult result = load.run(seconds);
            cluster.check();
            ProcessorTime time = ProcessorTime.read(pids).minus(before);
            storedBytes += result.records() * row.recordBytes();
            rounds.add(
                    row == ComparisonRow.MEMORY
                            ? RoundResult.of(cluster.largestNodeMegabytes(), result.records())
                            : result);
            return time;
        }
    }
}
