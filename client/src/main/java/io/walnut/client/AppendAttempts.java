package io.walnut.client;

import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ProducerStamp;
import io.walnut.protocol.v1.ResolveProducerRequest;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Stands for all attempts to append a batch, which have the same stamp. The client makes no more of them. */
record AppendAttempts(String log, ProducerStamp stamp) {
    /** Ends the epoch of the stamp, and returns how many records were appended in it from this batch on. */
    long resolve(ClusterAccess cluster, Deadline end) {
        ResolveProducerRequest request = ResolveProducerRequest.newBuilder()
                .setLog(log)
                .setProducer(stamp)
                .build();
        try {
            long appended = new RetryingCaller(cluster)
                    .call(LogServiceGrpc.getResolveProducerMethod(), request, end)
                    .getAppended();
            return Math.max(0, appended - stamp.getSequence());
        } catch (WalnutException e) {
            throw ClientErrors.afterUnknown(e);
        }
    }

    /**
     * Returns the resolver of a single append. It first waits until the batch has left its pipeline. Until then the batch shares
     * its epoch with the appends of other threads, which must not be fenced.
     */
    static BooleanSupplier resolver(ClusterAccess cluster, String log, Future<@Nullable ProducerStamp> left) {
        return () -> {
            Deadline end = cluster.newDeadline();
            String what = "resolving an append to log '" + log + "'";
            try {
                ProducerStamp stamp = left.get(end.remainingNanos(), TimeUnit.NANOSECONDS);
                return stamp == null || new AppendAttempts(log, stamp).resolve(cluster, end) > 0;
            } catch (InterruptedException e) {
                throw ClientErrors.interrupted(what, true, e);
            } catch (ExecutionException | TimeoutException e) {
                throw ClientErrors.unknown(what + ": no node has answered by the deadline; try again later", e);
            }
        };
    }
}
