package io.walnut.node.security;

import io.walnut.wal.logs.LogName;
import java.util.Optional;

/** Tells which logs are the partitions of a topic, so that a permission can name either. Thread-safe; no method blocks. */
public interface TopicView {
    TopicView NONE = new TopicView() {
        @Override
        public Optional<String> governingTopic(String log) {
            return Optional.empty();
        }

        @Override
        public int partitions(String name) {
            return 0;
        }
    };

    /** Takes each numbered log for a partition. It knows no sizes, so a permission on a partition never stands in for one on a name. */
    TopicView ALL_NUMBERED = new TopicView() {
        @Override
        public Optional<String> governingTopic(String log) {
            return LogName.partitionNumber(log) < 0 ? Optional.empty() : Optional.of(LogName.parent(log));
        }

        @Override
        public int partitions(String name) {
            return 0;
        }
    };

    /**
     * Returns the topic of which a log is a partition. For a log that does not exist, returns the topic that it would join, unless creating
     * it would also turn other existing logs into partitions.
     */
    Optional<String> governingTopic(String log);

    /** Returns the number of partitions of a topic; 0 if the name is unknown, or is that of a log. */
    int partitions(String name);
}
