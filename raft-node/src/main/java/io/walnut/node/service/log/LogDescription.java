package io.walnut.node.service.log;

import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.RestoredRecords;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.state.CursorState;
import java.util.List;
import java.util.Map;

/**
 * A log with its settings and cursors.
 *
 * @param compactedRecords the number of records between the start and the end that compactions have removed
 * @param cursors sorted by name
 * @param stableOffset the offset at which readers stop
 * @param inTopic whether it is a partition of a topic, and does not merely have a number
 */
public record LogDescription(
        LogDetails details,
        LogPolicy policy,
        long compactedRecords,
        List<CursorLag> cursors,
        long stableOffset,
        Extents archived,
        WebHook webHook,
        RestoredRecords restored,
        boolean inTopic) {
    public Map<Setting, Long> settings() {
        return SettingValues.of(details.settings(), policy);
    }
    /** A cursor, and the number of records that it has not passed. */
    public record CursorLag(String name, CursorState state, long lag) {}
}
