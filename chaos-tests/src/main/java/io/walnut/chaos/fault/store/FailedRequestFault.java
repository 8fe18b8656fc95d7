package io.walnut.chaos.fault.store;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.store.StoreStep;
import io.walnut.chaos.fault.FaultClass;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Fails one request of each {@link StoreStep} while the others succeed, and then all requests until it is healed. */
final class FailedRequestFault extends ArchiveFault {
    private final StoreFailure failure;

    FailedRequestFault(StoreFailure failure) {
        super("store-" + failure, FaultClass.OBJECT_STORE);
        this.failure = failure;
    }

    @Override
    public List<String> begin(Cluster cluster, Random random) throws InterruptedException {
        Random own = new Random(random.nextLong());
        Set<StoreStep> hit = new ConcurrentSkipListSet<>();
        CountDownLatch left = new CountDownLatch(StoreStep.values().length);
        store(cluster).proxy().intercept(request -> {
            if (!hit.add(request.step()) && left.getCount() > 0) {
                return request.forward();
            }
            left.countDown();
            return failure.answer(request, own);
        });
        boolean _ = left.await(PATIENCE.toSeconds(), TimeUnit.SECONDS);
        return hit.stream().map(StoreStep::toString).toList();
    }
}
