package io.walnut.simulation.model;

import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** Which values a consumer of a whole compacted topic skips, so that its table agrees with gets. See "Trims and deleted partitions" in docs/develop/partitions.md. */
public record TopicTables(Model model) {
    /**
     * partitions.md: "Once a trim of a record has begun, they may skip the older values of its key", and "may also skip the old values of a key
     * that has moved and was deleted" after the changes listed there. Bugs: reader-skips-every-older-value, reader-skips-values-before-any-copy,
     * reader-skips-a-value-with-any-successor.
     */
    boolean maySkip(ModelRecord value, long sinceIndex) {
        return isValue(value)
                && (value.log.isCompacted() || value.log.alteredIndex > sinceIndex)
                && (elsewhere(value).anyMatch(other -> other.removalBegun && other.appendedIndex >= value.appendedIndex)
                        || ofKey(value.log, value)
                                .anyMatch(copy ->
                                        copy.redundant && copy.offset > value.offset && isRegroupedAfter(copy)));
    }

    private boolean isRegroupedAfter(ModelRecord copy) {
        return model.topics.declaredIndex(copy.log) > copy.appendedIndex
                || !model.topics.isDeclared(copy.log)
                || family(copy.log)
                        .anyMatch(log -> log.withoutKeysIndex > copy.appendedIndex
                                || log.deletions().anyMatch(index -> index > copy.appendedIndex));
    }

    /**
     * partitions.md: if a trim removes "the newest record of a key, the key is absent from the topic", also for its consumers.
     * Bugs: reader-gets-a-superseded-value, reader-gets-a-value-before-a-mark.
     */
    boolean mustSkip(ModelRecord value, long sinceIndex) {
        if (!isValue(value) || !model.topics.isDeclared(value.log)) {
            return false;
        }
        // "unless a delete follows them in their own partition"
        if (ofKey(value.log, value)
                .anyMatch(own -> own.offset > value.offset
                        && !own.redundant
                        && !isValue(own)
                        && own.removedIndex > model.index())) {
            return false;
        }
        List<ModelRecord> all = Stream.concat(ofKey(value.log, value), elsewhere(value))
                .filter(record -> !record.redundant && record.removal != ModelRecord.Removal.ABORTED)
                .toList();
        ModelRecord newest = all.stream()
                .max(Comparator.comparingLong(record -> record.appendedIndex))
                .orElse(value);
        return newest.removedIndex <= sinceIndex
                && newest.removal == ModelRecord.Removal.TRIMMED
                && !newest.lost
                && newest.appendedIndex > Math.max(model.storedTopicsIndex, model.topics.declaredIndex(value.log))
                && ofKey(value.log, value).allMatch(own -> own.redundant || own.appendedIndex < newest.appendedIndex)
                && Stream.of(value.log, newest.log)
                        .allMatch(log -> log.exists()
                                && log.isCompacted()
                                && log.alteredIndex <= sinceIndex
                                && Math.max(log.namedIndex, log.withoutKeysIndex) < newest.appendedIndex);
    }

    /** partitions.md: a partition cannot be deleted "while a group has yet to read a delete in it, or to learn of a trim". Bug: any-lag-keeps-a-partition. */
    public boolean hasUnreadDelete(ModelLog partition) {
        return partition.isCompacted()
                && model.topics.partitionsWith(partition).stream()
                        .flatMap(log -> log.cursors.keySet().stream())
                        .map(group -> partition.cursors.getOrDefault(group, 0L))
                        .anyMatch(offset -> offset < partition.start
                                || partition
                                        .live()
                                        .anyMatch(record -> record.offset >= offset
                                                && record.payload.key() != null
                                                && !isValue(record)));
    }

    private static boolean isValue(ModelRecord record) {
        return record.payload.key() != null && record.payload.value() != null;
    }

    private static Stream<ModelRecord> ofKey(ModelLog log, ModelRecord like) {
        return log.records.values().stream().filter(record -> like.payload.key().equals(record.payload.key()));
    }

    private Stream<ModelRecord> elsewhere(ModelRecord like) {
        return family(like.log).filter(log -> !log.equals(like.log)).flatMap(log -> ofKey(log, like));
    }

    /** Returns the logs, deleted or not, that have had the same common name as a partition. */
    private Stream<ModelLog> family(ModelLog partition) {
        return model.allLogs().stream()
                .filter(log -> log.commonNames()
                        .anyMatch(name -> partition.commonNames().anyMatch(name::equals)));
    }
}
