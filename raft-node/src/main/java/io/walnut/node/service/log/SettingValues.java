package io.walnut.node.service.log;

import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.command.LogSeries;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The settings of a log or a topic by name. A value of 0 stands for the default, which for a limit is none. */
public final class SettingValues {
    /** The settings that remove records. */
    private static final List<Setting> REMOVING =
            List.of(Setting.MAX_AGE_MS, Setting.MAX_RECORDS, Setting.MAX_BYTES, Setting.COMPACT_BY_KEY);

    private SettingValues() {}

    static Map<Setting, Long> of(LogSettings retention, LogPolicy policy) {
        return policy.values(retention);
    }

    /**
     * The settings of a topic, whose partitions can also be altered one by one.
     *
     * @param values those of partition 0, except that a setting which removes records has the strictest value of any partition. A topic
     *     therefore never claims to keep more than it does
     * @param differing the settings on which the partitions disagree
     */
    public record OfTopic(Map<Setting, Long> values, Set<Setting> differing) {}

    static OfTopic of(LogReplica replica, LogSeries series) {
        Map<Setting, Long> values =
                of(replica.logs().settings(series.firstLogId()), replica.logs().policy(series.firstLogId()));
        Set<Setting> differing = EnumSet.noneOf(Setting.class);
        for (int number = 1; number < series.count(); number++) {
            replica.find(series.logName(number))
                    .ifPresent(log -> of(
                                    replica.logs().settings(log.id()),
                                    replica.logs().policy(log.id()))
                            .forEach((setting, value) -> {
                                long known = values.getOrDefault(setting, 0L);
                                if (setting.effective(value) != setting.effective(known)) {
                                    differing.add(setting);
                                }
                                if (REMOVING.contains(setting) && value != 0 && (known == 0 || value < known)) {
                                    values.put(setting, value);
                                }
                            }));
        }
        return new OfTopic(values, differing);
    }
}
