package io.walnut.node.kafka.group;

import com.google.common.collect.Lists;
import com.google.common.collect.Range;
import com.google.common.collect.RangeMap;
import com.google.common.collect.TreeRangeMap;
import io.walnut.node.kafka.wire.ConnectionAttachment;
import io.walnut.node.net.MemoryBudget;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.queue.Delivery;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.Settlement;
import io.walnut.wal.logs.command.Settlement.Outcome;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.protocol.Errors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The partitions of one member of a share group, and the receipts of the jobs that it holds. Kafka's acknowledgements name only offsets, so
 * the receipts stay here. A session ends with its connection, which releases its jobs. For one thread at a time.
 */
final class ShareSession implements ConnectionAttachment.Attached {
    private static final Logger LOG = LoggerFactory.getLogger(ShareSession.class);
    private static final int MAX_MEMBER_LENGTH = 36;
    private static final int MAX_PARTITIONS = 10_000;

    // Estimated heap use. The estimate for a partition includes its part of a response.
    private static final int PARTITION_BYTES = 300;
    private static final int LOCK_BYTES = 200;

    /** The outcomes, indexed by Kafka's acknowledgement type. Type 0 means that the offset has no record. */
    private static final List<Outcome> OUTCOMES =
            List.of(Outcome.ACK, Outcome.ACK, Outcome.RELEASE, Outcome.REJECT, Outcome.EXTEND);

    record Partition(Uuid topicId, int index) {}

    /** An acknowledgement of the offsets from {@code first} to {@code last}, with one type for all or one for each. */
    record Acknowledgement(long first, long last, List<Byte> types) {}

    private record Lock(long logId, long receipt, long endNanos) {}

    final String group;
    final String member;
    final String queue;
    final Set<Partition> partitions = new LinkedHashSet<>();

    /** The epoch that the next request must have. */
    int epoch;

    /** The partition in which the next fetch begins, because a last attempt waits there. */
    @Nullable
    Partition first;

    /** For each partition, the term in which the locks of earlier terms were taken back. */
    final Map<Partition, Long> cleanedInTerm = new HashMap<>();

    private final MemoryBudget.Reservation memory;
    private long reservedBytes;
    private final NodeService service;
    private final CallContext call;
    private final Map<Partition, RangeMap<Long, Lock>> held = new HashMap<>();

    ShareSession(NodeService service, CallContext call, String group, String member, MemoryBudget.Reservation memory) {
        this.memory = memory;
        this.service = service;
        this.call = call;
        this.group = group;
        this.member = member;
        this.queue = ShareSettings.queueName(group);
    }

    static void checkMember(@Nullable String member) {
        if (member == null || member.isEmpty() || member.length() > MAX_MEMBER_LENGTH) {
            throw Errors.INVALID_REQUEST.exception("expected a member id of 1 to " + MAX_MEMBER_LENGTH + " characters");
        }
    }

    /** Reserves memory for the partitions that have been added. Throws if the session must end. */
    void checkLimits() {
        if (partitions.size() > MAX_PARTITIONS) {
            throw Errors.SHARE_SESSION_LIMIT_REACHED.exception(
                    "a member of a share group can have at most " + MAX_PARTITIONS + " partitions; add members");
        }
        if (!reserve(0)) {
            throw Errors.SHARE_SESSION_LIMIT_REACHED.exception(
                    "the share sessions take all their memory; stop some consumers, or give the node a larger heap");
        }
    }

    /** Reserves memory for what the session has, and for further jobs. Returns false, and changes nothing, if there is not enough. */
    boolean reserve(long moreJobs) {
        cleanedInTerm.keySet().retainAll(partitions);
        long locks = held.values().stream()
                .mapToLong(each -> each.asMapOfRanges().size())
                .sum();
        long bytes = 2L * group.length() + (long) PARTITION_BYTES * partitions.size() + LOCK_BYTES * (locks + moreJobs);
        if (bytes > reservedBytes && !memory.tryGrow((int) (bytes - reservedBytes), Duration.ZERO)) {
            return false;
        }
        memory.resize((int) bytes);
        reservedBytes = bytes;
        return true;
    }

    void hold(Partition partition, Delivery delivery) {
        for (JobRange range : delivery.ranges()) {
            held.computeIfAbsent(partition, _ -> TreeRangeMap.create())
                    .put(
                            Range.closedOpen(range.from(), range.to()),
                            new Lock(delivery.log().id(), range.receipt(), endNanos(delivery.lockMs())));
        }
    }

    private long endNanos(long lockMs) {
        return service.environment().nanoTime() + TimeUnit.MILLISECONDS.toNanos(lockMs);
    }

    /** As in Kafka, a record cannot be acknowledged after its lock has expired. This also bounds the memory of a session. */
    void forgetExpired() {
        long nowNanos = service.environment().nanoTime();
        held.values().forEach(locks -> locks.asMapOfRanges().values().removeIf(lock -> nowNanos - lock.endNanos > 0));
        held.values().removeIf(locks -> locks.asMapOfRanges().isEmpty());
    }

    /** Proposes the acknowledgements of one partition, all or none. Throws one of Kafka's exceptions if they are wrong. */
    JobOperations.Proposal acknowledge(
            Partition partition, LogInfo log, List<Acknowledgement> batches, boolean mayRenew, long lockMs)
            throws ServiceException {
        check(batches, mayRenew);
        RangeMap<Long, Lock> locks = held.computeIfAbsent(partition, _ -> TreeRangeMap.create());
        long start = service.queues().offset(log, queue); // Kafka ignores acknowledgements below this offset
        locks.remove(Range.lessThan(start));
        List<Settlement> settlements = new ArrayList<>();
        for (Acknowledgement batch : batches) {
            List<Byte> types = batch.types;
            for (int from = 0, to = 1; from < types.size(); from = to++) {
                while (to < types.size() && types.get(to).equals(types.get(from))) {
                    to++;
                }
                addSettlements(
                        locks,
                        Range.closedOpen(
                                Math.max(start, batch.first + from),
                                Math.max(start, to == types.size() ? batch.last + 1 : batch.first + to)),
                        types.get(from),
                        settlements);
            }
        }
        if (settlements.isEmpty()) {
            return () -> {};
        }
        JobOperations.Proposal proposal = service.jobs().propose(call, settlements);
        for (Settlement each : settlements) {
            Range<Long> offsets = Range.closedOpen(each.from(), each.to());
            if (each.outcome() == Outcome.EXTEND) {
                locks.put(offsets, new Lock(each.logId(), each.receipt(), endNanos(lockMs)));
            } else {
                locks.remove(offsets);
            }
        }
        return proposal;
    }

    private static void check(List<Acknowledgement> batches, boolean mayRenew) {
        long end = 0;
        for (Acknowledgement batch : batches) {
            int types = batch.types.size();
            if (batch.first < end
                    || batch.last < batch.first
                    || batch.last == Long.MAX_VALUE
                    || (types != 1 && types != batch.last - batch.first + 1)
                    || batch.types.stream()
                            .anyMatch(type -> type < 0
                                    || type >= OUTCOMES.size()
                                    || (OUTCOMES.get(type) == Outcome.EXTEND && !mayRenew))) {
                throw Errors.INVALID_REQUEST.exception(
                        "the acknowledgement of the offsets " + batch.first + " to " + batch.last
                                + " is malformed; expected ascending offsets, with one known type for all or for each");
            }
            end = batch.last + 1;
        }
    }

    private void addSettlements(
            RangeMap<Long, Lock> locks, Range<Long> offsets, byte type, List<Settlement> settlements) {
        long missing = offsets.upperEndpoint() - offsets.lowerEndpoint();
        for (Map.Entry<Range<Long>, Lock> part :
                locks.subRangeMap(offsets).asMapOfRanges().entrySet()) {
            settlements.add(settlement(
                    part,
                    OUTCOMES.get(type),
                    OUTCOMES.get(type) == Outcome.REJECT
                            ? "the consumer has rejected it"
                            : "the consumer has released it"));
            missing -= settlements.getLast().to() - settlements.getLast().from();
        }
        if (missing > 0) {
            throw Errors.INVALID_RECORD_STATE.exception(
                    "this member does not hold all records from offset " + offsets.lowerEndpoint() + " to "
                            + (offsets.upperEndpoint() - 1) + "; their lock may have expired");
        }
    }

    /** Kafka has no back-off. */
    private Settlement settlement(Map.Entry<Range<Long>, Lock> jobs, Outcome outcome, String error) {
        boolean failed = outcome == Outcome.RELEASE || outcome == Outcome.REJECT;
        return new Settlement(
                jobs.getValue().logId,
                queue,
                jobs.getKey().lowerEndpoint(),
                jobs.getKey().upperEndpoint(),
                jobs.getValue().receipt,
                outcome,
                outcome == Outcome.RELEASE ? 0 : Settlement.DEFAULT_DURATION,
                failed ? error : "");
    }

    /** Releases all jobs, and waits for that. If it fails, their locks expire. */
    void release() {
        forgetExpired();
        // One proposal for each log, because a deleted log refuses its part, and a partition may have had several logs.
        Map<Long, List<Settlement>> byLog = held.values().stream()
                .flatMap(locks -> locks.asMapOfRanges().entrySet().stream())
                .map(jobs -> settlement(jobs, Outcome.RELEASE, "the consumer has gone"))
                .collect(Collectors.groupingBy(Settlement::logId, TreeMap::new, Collectors.toList()));
        release(List.copyOf(byLog.values()));
        held.clear();
    }

    /** One lost lock fails a whole proposal, so its halves are then tried on their own. */
    private void release(List<List<Settlement>> parts) {
        List<List<Settlement>> halves = new ArrayList<>();
        try {
            List<JobOperations.Proposal> proposals = new ArrayList<>();
            for (List<Settlement> settlements : parts) {
                proposals.add(service.jobs().propose(call, settlements));
            }
            for (int i = 0; i < parts.size(); i++) {
                if (hasLostALock(proposals.get(i)) && parts.get(i).size() > 1) {
                    halves.addAll(Lists.partition(parts.get(i), (parts.get(i).size() + 1) / 2));
                }
            }
        } catch (ServiceException e) {
            LOG.debug("cannot release the records of a share session: {}", e.getMessage());
        }
        if (!halves.isEmpty()) {
            release(halves);
        }
    }

    private static boolean hasLostALock(JobOperations.Proposal proposal) {
        try {
            proposal.await();
            return false;
        } catch (ServiceException e) {
            LOG.debug("cannot release some records of a share session: {}", e.getMessage());
            return e.code() == ServiceException.Code.LOCK_LOST;
        }
    }

    /** Keeps the locks, because a release would count the attempt. The next leader takes them back; see {@link ShareTakes}. */
    @Override
    public void stop() {
        memory.close();
    }

    @Override
    public void close() {
        memory.close();
        if (!held.isEmpty()) {
            service.environment().startVirtual(this::release);
        }
    }
}
