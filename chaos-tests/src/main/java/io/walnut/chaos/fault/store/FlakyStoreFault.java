package io.walnut.chaos.fault.store;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.fault.FaultClass;
import java.util.List;
import java.util.Random;

/** Delays each request, and fails a third of them in any way. Other faults may be active at the same time. */
final class FlakyStoreFault extends ArchiveFault {
    private static final int MAX_DELAY_MS = 200;

    FlakyStoreFault() {
        super("store-flaky", FaultClass.OBJECT_STORE);
    }

    @Override
    public boolean comesAlone() {
        return false;
    }

    @Override
    public List<String> begin(Cluster cluster, Random random) {
        Random own = new Random(random.nextLong());
        List<StoreFailure> failures = List.of(StoreFailure.values());
        store(cluster).proxy().intercept(request -> {
            Thread.sleep(own.nextInt(MAX_DELAY_MS));
            int chosen = own.nextInt(3 * failures.size());
            return chosen < failures.size() ? failures.get(chosen).answer(request, own) : request.forward();
        });
        return List.of("all requests");
    }

    /** Starts no node, because another fault may have stopped it. */
    @Override
    public void heal(Cluster cluster) {
        store(cluster).proxy().heal();
    }
}
