package io.walnut.node.kafka.transaction;

import com.google.common.cache.CacheBuilder;
import com.google.common.hash.Hashing;
import com.google.common.util.concurrent.Uninterruptibles;
import io.walnut.node.kafka.wire.CloseConnectionException;
import io.walnut.node.service.cluster.ClusterOperations;
import io.walnut.wal.logs.ProducerEpoch;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import org.apache.kafka.common.errors.CoordinatorNotAvailableException;
import org.apache.kafka.common.errors.NotCoordinatorException;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.RequestContext;

/**
 * Keeps a delayed request of one transaction from acting on the producer's next one. All transactions of a producer have the same
 * epoch, so an EndTxn that arrives late, on a connection that the client has given up, would commit half of a later transaction
 * (KAFKA-17754). A client repeats such a request on a new connection. So the leader handles one request of a producer at a time, and
 * closes a connection that is older than one that the producer has used since. Thread-safe.
 */
public final class DelayedRequestGuard {
    /** A producer that was forgotten only has to reconnect. */
    private static final int MAX_PRODUCERS = 20_000;

    private static final Duration WAIT_FOR_TURN = Duration.ofSeconds(5);

    private final ClusterOperations cluster;
    private final Map<ProducerInTerm, NewestConnections> producers = CacheBuilder.newBuilder()
            .maximumSize(MAX_PRODUCERS)
            .<ProducerInTerm, NewestConnections>build()
            .asMap();

    private record ProducerInTerm(long idHash, ProducerEpoch producer, long term) {}

    /** Clients may use different connections for the coordinators of transactions and of groups. Guarded by the lock. */
    private static final class NewestConnections {
        final ReentrantLock lock = new ReentrantLock();
        long forTransactions;
        long forOffsets;
        boolean joined;
    }

    /** Lets the producer's next request proceed when it is closed. */
    public interface ProducerTurn extends AutoCloseable {
        @Override
        void close();
    }

    public DelayedRequestGuard(ClusterOperations cluster) {
        this.cluster = cluster;
    }

    /**
     * Waits for the producer's earlier requests. The caller must have permission for the transactional id.
     *
     * @throws CloseConnectionException if the request may be a delayed one. A client that still waits for it sends it again
     */
    public ProducerTurn enter(RequestContext request, String transactionalId, ProducerEpoch producer) {
        ClusterOperations.TermStatus status = cluster.termStatus();
        if (!status.leading()) {
            throw new NotCoordinatorException("this node is not the leader");
        }
        long idHash = Hashing.farmHashFingerprint64()
                .hashString(transactionalId, StandardCharsets.UTF_8)
                .asLong();
        NewestConnections newest = producers.computeIfAbsent(
                new ProducerInTerm(idHash, producer, status.term()), _ -> new NewestConnections());
        long connection = Long.parseLong(request.connectionId);
        if (!Uninterruptibles.tryLockUninterruptibly(newest.lock, WAIT_FOR_TURN)) {
            throw new CoordinatorNotAvailableException("an earlier request of this producer is in progress; try again");
        }
        if (!accept(newest, request.header.apiKey(), connection)) {
            newest.lock.unlock();
            throw new CloseConnectionException(
                    "found a request that may belong to an earlier transaction, expected it on a new connection");
        }
        return newest.lock::unlock;
    }

    private static boolean accept(NewestConnections newest, ApiKeys request, long connection) {
        boolean offsets = request == ApiKeys.TXN_OFFSET_COMMIT;
        newest.joined |= !offsets && request != ApiKeys.END_TXN;
        long seen = offsets ? newest.forOffsets : newest.forTransactions;
        // If the transaction began under another leader, only a new connection proves that the client still waits for
        // the answer.
        long required = seen == 0 && !newest.joined ? connection + 1 : Math.max(seen, connection);
        if (offsets) {
            newest.forOffsets = required;
        } else {
            newest.forTransactions = required;
        }
        return connection == required;
    }
}
