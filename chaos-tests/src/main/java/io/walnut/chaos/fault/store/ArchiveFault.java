package io.walnut.chaos.fault.store;

import io.walnut.chaos.cluster.ArchiveStore;
import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Processes;
import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.FaultClass;
import io.walnut.chaos.fault.NamedFault;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/** A fault that works through the proxy in front of the object store. */
public abstract class ArchiveFault extends NamedFault {
    /** How long a fault waits for the request that it is aimed at. */
    static final Duration PATIENCE = Duration.ofMinutes(1);

    ArchiveFault(String name, FaultClass faultClass) {
        super(name, faultClass, ArchiveStore.class, Processes.class);
    }

    public static List<Fault> all() {
        return Stream.of(
                        Stream.of(StoreFailure.values()).map(FailedRequestFault::new),
                        Stream.of(new FlakyStoreFault()),
                        ArchivingLeaderFault.atEachStep())
                .<Fault>flatMap(faults -> faults)
                .toList();
    }

    static ArchiveStore store(Cluster cluster) {
        return cluster.ability(ArchiveStore.class).orElseThrow();
    }

    /** Another fault could keep the awaited request from being sent. */
    @Override
    public boolean comesAlone() {
        return true;
    }

    @Override
    public void heal(Cluster cluster) throws IOException, InterruptedException {
        store(cluster).proxy().heal();
        cluster.startAll();
    }
}
