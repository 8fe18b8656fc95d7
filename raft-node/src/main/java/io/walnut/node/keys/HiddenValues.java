package io.walnut.node.keys;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.read.PageReader;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.KeyHash;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Finds the deletes and expired records that hide an older value in another partition of their topic. A compaction must keep those. It
 * cannot remove the value instead, because Kafka's clients expect each partition to keep the last record of a key. Thread-safe.
 */
public final class HiddenValues {
    /** For the lookups in one partition. */
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    private final Supplier<LogStateMachine> state;
    private final KeyIndex keys;
    private final Environment environment;

    /** The newest record of a key in its partition. */
    public record Candidate(long offset, ByteBuffer key, boolean isValue) {}

    private record Hashed(KeyHash hash, Candidate record) {}

    public HiddenValues(Supplier<LogStateMachine> state, KeyIndex keys, Environment environment) {
        this.state = state;
        this.keys = keys;
        this.environment = environment;
    }

    /** Returns the declared topic with several partitions to which a log belongs. */
    public static Optional<KnownTopic> topicOf(LogStateMachine state, long logId) {
        return state.logs()
                .describe(logId)
                .flatMap(log -> state.topics().of(log.name()))
                .filter(topic -> topic.state().declared() && topic.partitions() > 1);
    }

    /** Returns the offsets of the candidates that hide a value, or may do so. */
    public Set<Long> hiding(long logId, List<Candidate> candidates) throws IOException {
        LogStateMachine state = this.state.get();
        KnownTopic topic = topicOf(state, logId).orElse(null);
        Set<Long> hiding = new HashSet<>();
        if (topic == null) {
            return hiding;
        }
        // In the order of the key files, so that many candidates cost one pass through each.
        List<Hashed> sorted = candidates.stream()
                .map(record -> new Hashed(KeyHash.of(record.key), record))
                .sorted(Comparator.comparing(Hashed::hash))
                .toList();
        Map<Integer, List<Hashed>> byPartition = new TreeMap<>();
        if (topic.partitions() <= KeyPartitions.MAX_SEARCHED) {
            IntStream.range(0, topic.partitions()).forEach(number -> byPartition.put(number, sorted));
        } else {
            sorted.forEach(each -> KeyPartitions.searched(topic, each.record.key)
                    .forEach(number -> byPartition
                            .computeIfAbsent(number, _ -> new ArrayList<>())
                            .add(each)));
        }
        for (var partition : byPartition.entrySet()) {
            LogInfo other =
                    state.logs().describe(topic.partition(partition.getKey())).orElse(null);
            if (other != null
                    && other.id() != logId
                    && state.logs().policy(other.id()).compactByKey()) {
                search(state, logId, other, partition.getValue(), hiding);
            }
        }
        return hiding;
    }

    private void search(LogStateMachine state, long logId, LogInfo other, List<Hashed> sorted, Set<Long> hiding)
            throws IOException {
        // An open transaction hides records that may have any key, and that may be older than a candidate.
        long stable = state.transactions().stableOffset(other.id()).orElse(other.endOffset());
        Optional<WriteOrder> unstable = state.batches().locate(other.id(), stable, 1).stream()
                .findFirst()
                .map(batch -> new WriteOrder(batch.lsn(), false, 0));
        try {
            long[] offsets = keys.newestOffsets(
                    other.id(), sorted.stream().map(Hashed::hash).toList(), deadlineNanos());
            for (int i = 0; i < offsets.length; i++) {
                Candidate record = sorted.get(i).record;
                if (offsets[i] != KeyChecks.ABSENT || unstable.isPresent()) {
                    Optional<WriteOrder> value =
                            offsets[i] == KeyChecks.ABSENT ? Optional.empty() : value(state, other, record.key);
                    WriteOrder.of(state, logId, record.offset, record.isValue)
                            .filter(own -> Stream.concat(value.stream(), unstable.stream())
                                    .anyMatch(older -> older.compareTo(own) < 0))
                            .ifPresent(_ -> hiding.add(record.offset));
                }
            }
        } catch (TimeoutException | PageReader.UnreadableException e) {
            sorted.forEach(each -> hiding.add(each.record.offset));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("this node is stopping");
        }
    }

    /** Counts an expired value too. Its own compaction removes it, and until then a corrected clock could revive it. */
    private Optional<WriteOrder> value(LogStateMachine state, LogInfo log, ByteBuffer key)
            throws IOException, TimeoutException, InterruptedException {
        Optional<RecordPage.Run> newest = keys.newest(log.id(), key, deadlineNanos());
        return newest.isEmpty()
                ? Optional.empty()
                : WriteOrder.of(state, log.id(), newest.get().baseOffset(), true);
    }

    private long deadlineNanos() {
        return environment.nanoTime() + TIMEOUT.toNanos();
    }
}
