package io.walnut.simulation.topic;

import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.WebHook;
import io.walnut.simulation.cluster.ScriptedGroup;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.Command;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The logs that a name refers to in the model. See "Names" in docs/develop/partitions.md. */
public record ModelTopic(ScriptedGroup group, String name) {
    /** Returns the topic of which a log is a partition after the entry with an index. */
    public static Optional<String> of(ScriptedGroup group, String log, long index) {
        return Optional.of(log.replaceFirst("/\\d+$", ""))
                .filter(topic -> group.model.find(topic, index).isEmpty())
                .filter(topic -> new ModelTopic(group, topic)
                        .partitionsAt(index).stream()
                                .anyMatch(each -> each.nameAt(index).equals(log)));
    }

    public String partition(int number) {
        return name + "/" + number;
    }

    /** Returns the numbered logs up to the first gap, after the entry with an index. */
    public List<ModelLog> partitionsAt(long index) {
        return Stream.iterate(0, number -> number + 1)
                .map(number -> group.model.find(partition(number), index))
                .takeWhile(Optional::isPresent)
                .map(Optional::get)
                .toList();
    }

    public List<ModelLog> partitions() {
        return partitionsAt(group.model.index());
    }

    /** Returns the log of this name, or else the partitions. */
    public List<ModelLog> logs() {
        return logsAt(group.model.index());
    }

    public List<ModelLog> logsAt(long index) {
        return group.model.find(name, index).map(List::of).orElseGet(() -> partitionsAt(index));
    }

    /** Returns the highest writer epoch of the partitions. */
    long epoch() {
        return logs().stream().mapToLong(log -> log.writerEpoch).max().orElse(0);
    }

    /** Returns whether a client has changed the settings of all partitions. */
    boolean alter(SimulatedClient client, Map<Setting, Long> settings) throws InterruptedException {
        client.say("alters " + name + " to " + new TreeMap<>(settings));
        return Reply.call(client, 2, (node, call) -> {
                    node.service().alters().alter(call, TopicName.of(name), settings, WebHook.NONE);
                    return true;
                })
                .ok();
    }

    /** Returns each number of partitions that the topic has had since an index. */
    Set<Integer> sizesSince(long index) {
        return Stream.concat(
                        Stream.of(index),
                        group.model.allLogs().stream()
                                .flatMap(log -> Stream.of(log.createdIndex, log.namedIndex, log.deletedIndex))
                                .filter(changed -> changed > index && changed != ModelRecord.NEVER))
                .map(each -> partitionsAt(each).size())
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /** Returns whether a partition was added after the first index and at or before the second. */
    boolean grewBetween(long after, long upTo) {
        return partitions().stream().anyMatch(log -> log.createdIndex > after && log.createdIndex <= upTo);
    }

    /** Returns whether the partitions were created or declared as a topic. */
    boolean isDeclared() {
        return !partitions().isEmpty()
                && (group.model.topics.areStored()
                        ? group.model.topics.isDeclared(partitions().getFirst())
                        : group.command(partitions().getFirst().createdIndex) instanceof Command.CreateSeries);
    }

    /** Returns whether it was created as a topic in a state that notes this. */
    boolean hasAlwaysBeenDeclared() {
        return !partitions().isEmpty()
                && group.command(partitions().getFirst().createdIndex) instanceof Command.CreateSeries create
                && !create.attributes().isEmpty();
    }

    /** Returns whether two additions of partitions have the same timestamp. */
    boolean grewTwiceAtOneTime() {
        List<Long> times = partitions().stream()
                .map(log -> log.createdIndex)
                .distinct()
                .map(index -> switch (group.command(index)) {
                    case Command.CreateSeries create -> create.timestampMs();
                    case Command.GrowSeries grow -> grow.timestampMs();
                    default -> -index;
                })
                .toList();
        return Set.copyOf(times).size() < times.size();
    }

    /** Returns the offset of the last readable records of a log, or its start. */
    static long offsetOfLast(ModelLog log, long count) {
        long stable = log.stableOffset();
        List<ModelRecord> readable =
                log.live().filter(record -> record.offset < stable).toList();
        return count == 0
                ? stable
                : count > readable.size() ? log.start : readable.get(readable.size() - (int) count).offset;
    }

    static long recordsFrom(ModelLog log, long offset) {
        return log.live().filter(record -> record.offset >= offset).count();
    }
}
