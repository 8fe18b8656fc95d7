package io.walnut.node.kafka.transaction;

import com.google.common.cache.CacheBuilder;
import com.google.common.hash.Hashing;
import io.walnut.node.kafka.wire.CloseConnectionException;
import io.walnut.node.kafka.wire.KafkaPort;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.ServiceException;
import io.walnut.node.service.TransactionOperations;
import io.walnut.node.service.cluster.LeadershipView;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.ProducerEpoch;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.EndTxnRequest;

/**
 * Keeps a delayed request of one transaction from acting on the producer's next one. All transactions of a producer have the same
 * epoch, so an EndTxn that arrives late, on a connection that the client has given up, would commit half of a later transaction
 * (KAFKA-17754). A client that gives up a request continues on a new connection. So the leader handles one request of a producer at a
 * time, and closes a connection that is older than one that the producer has used since.
 *
 * <p>A new leader does not know which connections the producer has given up. It therefore trusts only those that it accepts after it
 * has first heard from the producer: no earlier leader can have applied the retry of a request on such a connection.
 *
 * <p>Clients that use {@code transaction.version} 2 need none of this, because each of their transactions has an epoch of its own.
 * Thread-safe.
 */
public final class DelayedRequestGuard {
    /** A producer that was forgotten only has to reconnect. */
    private static final int MAX_PRODUCERS = 20_000;

    private static final Duration WAIT_FOR_TURN = Duration.ofSeconds(5);

    private final LeadershipView leadership;
    private final Environment environment;
    private final TransactionOperations transactions;
    private final Map<ProducerInTerm, NewestConnections> producers = CacheBuilder.newBuilder()
            .maximumSize(MAX_PRODUCERS)
            .<ProducerInTerm, NewestConnections>build()
            .asMap();

    private record ProducerInTerm(long idHash, ProducerEpoch producer, long term) {}

    /** The oldest connection on which each kind of request is accepted. Clients may use a different one for each. Guarded by the lock. */
    private static final class NewestConnections {
        final ReentrantLock lock = new ReentrantLock();
        private long forTransactions;
        private long forOffsets;
        private long forRecords;
        private boolean offsetsAnnounced;

        NewestConnections(long oldest) {
            forTransactions = oldest;
            forOffsets = oldest;
            forRecords = oldest;
        }

        boolean accept(AbstractRequest request, long connection) {
            if (request.apiKey() == ApiKeys.PRODUCE) {
                forRecords = Math.max(forRecords, connection);
                return connection == forRecords;
            }
            if (request.apiKey() == ApiKeys.TXN_OFFSET_COMMIT) {
                forOffsets = Math.max(forOffsets, connection);
                offsetsAnnounced &= connection < forOffsets;
                return connection == forOffsets;
            }
            if (connection < forTransactions) {
                return false;
            }
            forTransactions = connection;
            offsetsAnnounced |= request.apiKey() == ApiKeys.ADD_OFFSETS_TO_TXN;
            if (request instanceof EndTxnRequest end && !end.data().committed()) {
                // A client may abort instead of repeating a request. Requiring a new connection after every abort would
                // slow down clients that wait longer before each reconnect.
                forRecords = Math.max(forRecords, connection);
                forOffsets = Math.max(forOffsets, offsetsAnnounced ? KafkaPort.nextConnection() : connection);
                offsetsAnnounced = false;
            }
            return true;
        }
    }

    /** Lets the producer's next request proceed when it is closed. */
    public interface ProducerTurn extends AutoCloseable {
        @Override
        void close();
    }

    public DelayedRequestGuard(NodeService service, LeadershipView leadership) {
        this.transactions = service.transactions();
        this.environment = service.environment();
        this.leadership = leadership;
    }

    /**
     * Waits for the producer's earlier requests. The caller must have permission for the transactional id.
     *
     * @throws CloseConnectionException if the request may be a delayed one. A client that still waits for it sends it again
     */
    public ProducerTurn enter(KafkaRequest<?> request, String transactionalId, ProducerEpoch producer)
            throws ServiceException {
        long term = leadership.term();
        if (!leadership.leadsIn(term)) {
            throw ServiceException.of(ServiceException.Code.NOT_LEADER, "this node is not the leader");
        }
        if (transactions.canEndEpochs() && (joinsImplicitly(request.body()) || endsEpoch(request.body()))) {
            return () -> {};
        }
        long idHash = Hashing.farmHashFingerprint64()
                .hashString(transactionalId, StandardCharsets.UTF_8)
                .asLong();
        NewestConnections newest = producers.computeIfAbsent(
                new ProducerInTerm(idHash, producer, term),
                _ -> new NewestConnections(
                        transactions.hasBegun(transactionalId, producer) ? KafkaPort.nextConnection() : 0));
        if (!awaitTurn(newest)) {
            throw ServiceException.unavailable("an earlier request of this producer is in progress; try again");
        }
        if (leadership.term() != term
                || !newest.accept(request.body(), Long.parseLong(request.context().connectionId))) {
            newest.lock.unlock();
            throw new CloseConnectionException(
                    "found a request that may belong to an earlier transaction, expected it on a new connection");
        }
        return newest.lock::unlock;
    }

    /** Returns whether a request adds its partitions to the transaction itself, as in {@code transaction.version} 2. */
    public static boolean joinsImplicitly(AbstractRequest request) {
        return (request.apiKey() == ApiKeys.PRODUCE && request.version() >= 12)
                || (request.apiKey() == ApiKeys.TXN_OFFSET_COMMIT && request.version() >= 5);
    }

    static boolean endsEpoch(AbstractRequest request) {
        return request.apiKey() == ApiKeys.END_TXN && request.version() >= 5;
    }

    private boolean awaitTurn(NewestConnections newest) {
        try {
            return environment.await(newest.lock::tryLock, WAIT_FOR_TURN.toNanos());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
