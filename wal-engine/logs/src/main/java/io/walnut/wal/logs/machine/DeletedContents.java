package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.state.Deletion;
import io.walnut.wal.logs.state.LogState;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * What the logs of a deletion have besides their records, taken together.
 *
 * @param cursors the names of the cursors and queues
 * @param settings the settings of each log, without repetitions
 * @param topic what the first log stores for the logs that share its name
 */
public record DeletedContents(
        Deletion deletion,
        Set<String> cursors,
        Set<QueueSettings> queues,
        Set<Map<Setting, Long>> settings,
        boolean sealed,
        boolean hasWebHook,
        TopicState topic) {
    static DeletedContents of(Deletion deletion, List<LogState> logs) {
        Set<String> cursors = new TreeSet<>();
        Set<QueueSettings> queues = new HashSet<>();
        Set<Map<Setting, Long>> settings = new HashSet<>();
        boolean sealed = false;
        boolean hasWebHook = false;
        for (LogState log : logs) {
            synchronized (log) {
                cursors.addAll(log.cursors().keySet());
                log.queues().values().forEach(queue -> queues.add(queue.settings()));
                queues.addAll(log.topic().queues().values());
                settings.add(log.policy().values(log.settings()));
                sealed |= log.info().sealed();
                hasWebHook |= !LogAttributes.decode(log.attributes()).webHook().isEmpty();
            }
        }
        return new DeletedContents(
                deletion,
                cursors,
                queues,
                settings,
                sealed,
                hasWebHook,
                logs.getFirst().topic());
    }

    /** Returns whether the logs were partitions when they were deleted. */
    public boolean werePartitions() {
        return deletion.inTopic();
    }

    /** Returns whether some log has a value for a setting. */
    public boolean someHas(Setting setting) {
        return settings.stream().anyMatch(each -> each.getOrDefault(setting, 0L) != 0);
    }
}
