package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Disks;
import io.walnut.chaos.cluster.Leader;
import io.walnut.chaos.cluster.Processes;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/** Kills the leader, and cuts the power of all nodes just after the next election: they must remember how they voted. */
final class PowerCutAtElectionFault extends NamedFault {
    private static final Duration ELECTION = Duration.ofSeconds(15);

    PowerCutAtElectionFault() {
        super("power-cut-at-election", FaultClass.POWER_CUT_ALL, Disks.class, Processes.class);
    }

    static List<Fault> all() {
        return List.of(new PowerCutAtElectionFault());
    }

    /** Hits nothing if there is no leader, or no new one is elected in time. */
    @Override
    public List<String> begin(Cluster cluster, Random random) throws IOException, InterruptedException {
        Optional<Leader.Reign> before = Leader.reign(cluster);
        if (before.isEmpty()) {
            return List.of();
        }
        cluster.ability(Processes.class).orElseThrow().kill(before.get().leader());
        Optional<Leader.Reign> after = Leader.awaitAfter(cluster, before.get().term(), ELECTION);
        if (after.isEmpty()) {
            return List.of();
        }
        cluster.ability(Disks.class).orElseThrow().cutPower(cluster.nodes());
        return List.of("all, after the election of " + after.get().leader().id() + " for term "
                + after.get().term());
    }
}
