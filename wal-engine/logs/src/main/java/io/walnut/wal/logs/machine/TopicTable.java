package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.Boundaries;
import io.walnut.wal.logs.KnownTopic;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.state.LogState;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads the topics of a state. A topic is the logs {@code NAME/0}, {@code NAME/1} and so on, up to the first missing number, even if there
 * is also a log {@code NAME}. Before {@link StateVersion#STORED_TOPICS}, the answers come from {@link TopicGuess}. Does no I/O. Thread-safe.
 */
public final class TopicTable {
    private final AppliedPosition applied;
    private final Catalog catalog;
    final TopicGuess guess;

    TopicTable(AppliedPosition applied, Catalog catalog) {
        this.applied = applied;
        this.catalog = catalog;
        this.guess = new TopicGuess(catalog);
    }

    /** Returns whether the state stores its topics. */
    public boolean areStored() {
        return applied.version() >= StateVersion.STORED_TOPICS;
    }

    public Optional<KnownTopic> find(String name) {
        return Optional.ofNullable(first(name))
                .map(first -> new KnownTopic(name, first.id, areStored() ? first.topic() : guess.recent(name, first)));
    }

    /** Returns the number of partitions, or 0. For an older state, this is quicker than {@link #find}. */
    public int partitions(String name) {
        LogState first = first(name);
        return first == null ? 0 : areStored() ? first.topic().partitions() : guess.count(name);
    }

    /** Returns the boundaries of each partition, as they were at one moment. */
    public List<Boundaries> boundaries(String name) {
        LogState first = first(name);
        if (first == null) {
            return List.of();
        }
        List<Boundaries> all = new ArrayList<>();
        synchronized (first) { // held while a boundary is added
            for (LogState log = first; log != null; log = catalog.log(name + "/" + all.size())) {
                all.add(log.boundaries());
            }
        }
        return Collections.unmodifiableList(all);
    }

    /** Returns the topic of which a log is a partition. */
    public Optional<KnownTopic> of(String log) {
        int number = LogName.partitionNumber(log);
        return number < 0 ? Optional.empty() : find(LogName.parent(log)).filter(topic -> number < topic.partitions());
    }

    /**
     * Returns the topics whose partition 0 comes after a name, as they are or as the switch would store them. Looks at up to {@code limit}
     * logs, and passes the name of the last one to {@code next} unless there are no more.
     */
    public List<KnownTopic> preview(String after, int limit, Consumer<String> next) {
        List<LogState> logs = catalog.byName.list("", after, limit);
        if (logs.size() == limit) {
            next.accept(logs.getLast().name());
        }
        return logs.stream()
                .filter(log -> LogName.partitionNumber(log.name()) == 0)
                .map(first -> {
                    String name = LogName.parent(first.name());
                    return new KnownTopic(name, first.id, areStored() ? first.topic() : guess.atSwitch(name, first));
                })
                .toList();
    }

    /** Returns partition 0 of the stored topic of which a log is a partition. */
    @Nullable
    LogState firstOf(LogState log) {
        String name = areStored() ? log.name() : "";
        int number = LogName.partitionNumber(name);
        LogState first = number < 0 ? null : first(LogName.parent(name));
        return first != null && number < first.topic().partitions() ? first : null;
    }

    /** A single log can have the common name of numbered logs, and then hides them. */
    boolean isReachedByCommonName(LogState log) {
        return firstOf(log) != null && catalog.log(LogName.parent(log.name())) == null;
    }

    @Nullable
    LogState first(String name) {
        return catalog.log(name + "/0");
    }

    void checkInvariants(Violations violations, LogState log) {
        TopicState topic = log.topic();
        if (!areStored() || LogName.partitionNumber(log.name()) != 0 || (log.deleted && log.deletion() == null)) {
            violations.check(topic.equals(TopicState.SINGLE), "only partition 0 stores a topic");
            return;
        }
        if (log.deleted) {
            return;
        }
        String name = LogName.parent(log.name());
        for (int number = 0; number <= Math.min(topic.partitions(), LogSeries.MAX_LOGS - 1); number++) {
            LogState partition = catalog.log(name + "/" + number);
            violations.check(
                    (partition != null) == (number < topic.partitions()), "a topic ends at its first missing number");
            if (partition != null) {
                violations.check(
                        partition.writerEpoch() >= topic.writerEpoch(),
                        "a partition has the writer epoch of its topic");
                violations.check(
                        partition.cursors().keySet().containsAll(topic.cursors())
                                && partition
                                        .queues()
                                        .keySet()
                                        .containsAll(topic.queues().keySet()),
                        "a partition has the cursors and queues of its topic");
            }
        }
    }
}
