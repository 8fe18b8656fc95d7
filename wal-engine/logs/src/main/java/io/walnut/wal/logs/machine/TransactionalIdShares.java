package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.check.Threshold;
import io.walnut.wal.logs.command.Command;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Gatherers;

/**
 * Finds out who has filled the table of transactional ids, so that the leader forgets and refuses only their ids. Immutable.
 *
 * <p>Each id counts for its <i>client</i>, which is a principal or an address, and for its <i>family</i>, which is its name without
 * numbers. Either alone would not do: one job can run on many machines, and many applications can share an address.
 */
public final class TransactionalIdShares {
    /** The number of random low bits in a producer id. The higher bits are a hash of the client, so the state need not store the client. */
    private static final int RANDOM_BITS = 47;

    /** Matches decimal and hexadecimal numbers, and the parts of UUIDs. */
    private static final Pattern NUMBER = Pattern.compile("[0-9a-fA-F]{4,}|[0-9]+");

    private static final int USUAL_ID_BYTES = 300;

    private final Map<Long, Integer> byClient = new HashMap<>();
    private final Map<Integer, Integer> byFamily = new HashMap<>();
    private final List<Ranked> ids = new ArrayList<>();

    /** Half the number of ids that the largest client or family has. */
    private final int largeShare;

    /** An id, with its rank among the ids of its client and among those of its family. The most recently used id has rank 1. */
    private record Ranked(TransactionInfo id, int inClient, int inFamily) {
        int highest() {
            return Math.max(inClient, inFamily);
        }
    }

    public TransactionalIdShares(List<TransactionInfo> all) {
        all.stream()
                .sorted(Comparator.comparingLong(TransactionInfo::sinceMs).reversed())
                .forEachOrdered(known -> ids.add(new Ranked(
                        known,
                        byClient.merge(known.producer().producerId() >>> RANDOM_BITS, 1, Integer::sum),
                        byFamily.merge(family(known.id()), 1, Integer::sum))));
        largeShare = ids.stream().mapToInt(Ranked::highest).max().orElse(0) / 2;
    }

    private static int family(String id) {
        return NUMBER.matcher(id).replaceAll("").hashCode();
    }

    /** Returns a positive producer id for a new transactional id of a client. */
    public static long producerId(String client, long random) {
        long hash = (client.hashCode() * 0x9E3779B97F4A7C15L) >>> (RANDOM_BITS + 1);
        return Math.max(1, (hash << RANDOM_BITS) | (random >>> (Long.SIZE - RANDOM_BITS)));
    }

    /** Returns the number of ids above which the table is crowded. They take at most about a quarter of the heap's limit. */
    public static int capacity(long heapLimitBytes) {
        return Threshold.TRANSACTIONAL_IDS.or(
                Math.clamp(heapLimitBytes / 4 / USUAL_ID_BYTES, 1000, TransactionTable.MAX_IDS / 10 * 9));
    }

    /** Returns the commands that forget the oldest ids of the largest users, down to 95% of the capacity. Open transactions stay. */
    public List<Command> eviction(int capacity, long nowMs, int idsPerCommand) {
        return ids.stream()
                .filter(ranked -> ranked.highest() > largeShare)
                .sorted(Comparator.comparingLong((Ranked ranked) -> -(long) ranked.inClient * ranked.inFamily)
                        .thenComparingLong(ranked -> ranked.id.sinceMs()))
                .limit(Math.max(0, ids.size() - capacity * 95L / 100))
                .map(Ranked::id)
                .filter(known -> known.status() != TransactionInfo.Status.OPEN && known.sinceMs() < nowMs)
                .gather(Gatherers.windowFixed(idsPerCommand))
                .map(part -> forget(part, nowMs))
                .toList();
    }

    /** Returns a command that forgets these ids. Its idle time is chosen so that an id that is used before the command is applied stays. */
    private static Command forget(List<TransactionInfo> part, long nowMs) {
        return new Command.ExpireTransactions(
                nowMs,
                nowMs - part.stream().mapToLong(TransactionInfo::sinceMs).max().orElseThrow(),
                part.stream().map(known -> known.producer().producerId()).toList());
    }

    /**
     * Returns whether a new id must wait for an eviction. The last slots of the table are reserved for clients and families with few ids.
     */
    public boolean mustWait(Command.InitTransactions init, long count, int capacity) {
        long percent = 100 * count / capacity;
        return percent >= 110
                || (percent >= 107 && byClient.getOrDefault(init.newProducerId() >>> RANDOM_BITS, 0) > largeShare)
                || (percent >= 104 && byFamily.getOrDefault(family(init.id()), 0) > largeShare);
    }
}
