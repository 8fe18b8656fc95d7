package io.walnut.node.kafka.group;

import com.google.common.collect.Lists;
import com.google.common.hash.Hashing;
import com.google.common.util.concurrent.RateLimiter;
import io.walnut.node.kafka.topic.Topic;
import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.lag.ExternalCursor;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.coordinator.ConsumerGroup;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.CursorMove;
import io.walnut.wal.logs.state.CursorState;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.apache.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestGroup;
import org.apache.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestTopics;
import org.apache.kafka.common.message.OffsetFetchResponseData.OffsetFetchResponseGroup;
import org.apache.kafka.coordinator.group.generated.OffsetCommitKey;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies committed offsets to the cursors {@code kafka/GROUP}, so that Walnut's tools show groups and their lag. The copy goes one way,
 * and its failure fails no commit. Any thread may note changes, and one thread copies them.
 */
final class CursorCopy {
    private static final Logger LOG = LoggerFactory.getLogger(CursorCopy.class);
    private static final String PREFIX = ConsumerGroup.KAFKA_PREFIX;
    private static final int READABLE_CHARACTERS = 200;
    private static final int MAX_KEYS_PER_ROUND = 20_000;
    private static final int MAX_MOVE_BYTES = 64 + LogName.MAX_LENGTH;

    /** Half of the cursors that a log can have, so that short-lived groups cannot lock Walnut's own consumers out. */
    private static final int MAX_CURSORS = 500;

    /** The heap of an entry of {@link #withoutCursor}, without its names. */
    private static final int ENTRY_BYTES = 250;

    private final NodeService service;
    private final Topics topics;
    private final CoordinatorLifetime lifetime;
    private final GroupHeap heap;
    private final int movesPerEntry;
    private final RateLimiter warnings = RateLimiter.create(1.0 / 600);

    /** Guarded by this. The oldest change comes first. */
    private final LinkedHashSet<OffsetCommitKey> changed = new LinkedHashSet<>();

    /** The offsets for which there was no room for a cursor. Their lag is measured all the same. */
    private final Map<OffsetCommitKey, ExternalCursor> withoutCursor = new ConcurrentHashMap<>();

    @FunctionalInterface
    interface OffsetSource {
        CompletableFuture<OffsetFetchResponseGroup> fetch(OffsetFetchRequestGroup request);
    }

    CursorCopy(NodeService service, Topics topics, CoordinatorLifetime lifetime, GroupHeap heap, int entryBytes) {
        this.heap = heap;
        this.service = service;
        this.topics = topics;
        this.lifetime = lifetime;
        this.movesPerEntry = Math.clamp(entryBytes / MAX_MOVE_BYTES, 1, 1_000);
    }

    static String cursorName(String group) {
        return cursorName(PREFIX, group);
    }

    /** A group can have any name. If a cursor cannot, the other characters are replaced and a hash keeps the names apart. */
    static String cursorName(String prefix, String group) {
        if (LogName.problem(prefix + group).isEmpty()) {
            return prefix + group;
        }
        String readable = group.substring(0, Math.min(group.length(), READABLE_CHARACTERS))
                .replaceAll("[^A-Za-z0-9._-]", "_");
        return prefix + readable + "-" + Hashing.farmHashFingerprint64().hashString(group, StandardCharsets.UTF_8);
    }

    synchronized void committed(GroupRecord record) {
        if (record.key() instanceof OffsetCommitKey key) {
            changed.add(key);
        }
    }

    /** A new log lacks the cursors, or has those of a backup, and its groups may never commit again. */
    synchronized void replaced(List<OffsetCommitKey> keys) {
        changed.addAll(keys);
    }

    /** Like {@link #committed}, but keeps nothing for the many old deletes whose cursors are gone. */
    synchronized void loaded(GroupRecord record) {
        if (record.key() instanceof OffsetCommitKey key) {
            boolean needed = record.value() != null
                    || topics.find(key.topic())
                            .filter(topic -> service.coordinators()
                                    .cursors(topic.logName(key.partition()))
                                    .containsKey(cursorName(key.group())))
                            .isPresent();
            if (needed) {
                changed.add(key);
            } else {
                changed.remove(key);
            }
        }
    }

    Collection<ExternalCursor> withoutCursor() {
        return Collections.unmodifiableCollection(withoutCursor.values());
    }

    private void keepWithoutCursor(OffsetCommitKey key, CursorMove move) {
        ExternalCursor before = withoutCursor.get(key);
        if (before == null) {
            heap.add(heapBytes(key));
        }
        // The first offset may have been loaded from the log, and be of any age.
        long movedMs =
                before == null ? 0 : before.offset() == move.offset() ? before.movedMs() : System.currentTimeMillis();
        withoutCursor.put(key, new ExternalCursor(move.logId(), move.cursor(), move.offset(), movedMs));
    }

    private void forget(OffsetCommitKey key) {
        if (withoutCursor.remove(key) != null) {
            heap.add(-heapBytes(key));
        }
    }

    private static long heapBytes(OffsetCommitKey key) {
        return ENTRY_BYTES + 2L * key.group().length() + key.topic().length();
    }

    /** Copies the offsets that have changed. Blocks. */
    void copy(OffsetSource coordinator) throws ServiceException {
        for (List<OffsetCommitKey> keys : Lists.partition(takeChanged(), movesPerEntry)) {
            Map<OffsetCommitKey, CursorMove> moves = moves(coordinator, keys);
            if (!moves.isEmpty()) {
                apply(moves);
            }
        }
    }

    private synchronized List<OffsetCommitKey> takeChanged() {
        List<OffsetCommitKey> keys = changed.stream().limit(MAX_KEYS_PER_ROUND).toList();
        keys.forEach(changed::remove);
        return keys;
    }

    private Map<OffsetCommitKey, CursorMove> moves(OffsetSource coordinator, List<OffsetCommitKey> keys)
            throws ServiceException {
        record OffsetQuery(OffsetCommitKey key, LogInfo log, CompletableFuture<OffsetFetchResponseGroup> answer) {}
        List<OffsetQuery> queries = new ArrayList<>();
        for (OffsetCommitKey key : keys) {
            topics.find(key.topic())
                    .flatMap(topic -> service.catalog()
                            .find(topic.logName(key.partition()))
                            .map(log -> new OffsetQuery(key, log, fetch(coordinator, topic, key))))
                    .ifPresentOrElse(queries::add, () -> forget(key));
        }
        Map<OffsetCommitKey, CursorMove> moves = new HashMap<>();
        Map<String, Map<String, CursorState>> cursorsByLog = new HashMap<>();
        Map<String, Integer> addedByLog = new HashMap<>();
        for (OffsetQuery query : queries) {
            long offset = lifetime.await(query.answer)
                    .topics()
                    .getFirst()
                    .partitions()
                    .getFirst()
                    .committedOffset();
            long target = offset < 0 ? Command.NO_CURSOR : Math.min(offset, query.log.endOffset());
            String name = cursorName(query.key.group());
            Map<String, CursorState> cursors =
                    cursorsByLog.computeIfAbsent(query.log.name(), service.coordinators()::cursors);
            CursorState cursor = cursors.get(name);
            boolean needed = cursor != null
                    ? cursor.offset() != target
                    : offset >= 0
                            && cursors.size() + addedByLog.merge(query.log.name(), 1, Integer::sum) <= MAX_CURSORS;
            var move = new CursorMove(query.log.id(), name, Command.ANY_OFFSET, target, Command.NO_EPOCH);
            if (needed) {
                moves.put(query.key, move);
            } else if (cursor == null && offset >= 0) {
                keepWithoutCursor(query.key, move);
            } else {
                forget(query.key);
            }
        }
        return moves;
    }

    private static CompletableFuture<OffsetFetchResponseGroup> fetch(
            OffsetSource coordinator, Topic topic, OffsetCommitKey key) {
        var partition = new OffsetFetchRequestTopics()
                .setName(topic.name())
                .setTopicId(topic.id())
                .setPartitionIndexes(List.of(key.partition()));
        return coordinator.fetch(
                new OffsetFetchRequestGroup().setGroupId(key.group()).setTopics(List.of(partition)));
    }

    private void apply(Map<OffsetCommitKey, CursorMove> moves) {
        try {
            Object _ = lifetime.await(service.coordinators().moveCursors(List.copyOf(moves.values())));
            moves.keySet().forEach(this::forget);
        } catch (ServiceException e) {
            if (e.isRetryable()) {
                synchronized (this) {
                    changed.addAll(moves.keySet());
                }
            } else if (moves.size() > 1) {
                // One cursor that is leased, or for which there is no space, must not hold the others back.
                for (List<OffsetCommitKey> half :
                        Lists.partition(List.copyOf(moves.keySet()), Math.ceilDiv(moves.size(), 2))) {
                    apply(half.stream().collect(Collectors.toMap(key -> key, moves::get)));
                }
            } else {
                moves.forEach((key, move) -> refused(key, move, e));
            }
        }
    }

    private void refused(OffsetCommitKey key, CursorMove move, ServiceException e) {
        if (e.code() == ServiceException.Code.HEAP_FULL && move.offset() != Command.NO_CURSOR) {
            keepWithoutCursor(key, move);
        } else {
            forget(key);
        }
        if (e.code() != ServiceException.Code.LOG_NOT_FOUND && warnings.tryAcquire()) {
            LOG.warn(
                    "cannot copy the offset of a consumer group to its cursor; the group is not affected: {}",
                    e.getMessage());
        }
    }
}
