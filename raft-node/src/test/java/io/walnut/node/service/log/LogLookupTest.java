package io.walnut.node.service.log;

import static io.walnut.node.service.ServedMember.CALL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.InMemoryGroup;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LogLookupTest {
    @Test
    void aLogThatWasDeletedAfterItsLookupIsNotCalledUncompacted() throws Exception {
        try (var group = new InMemoryGroup(44 << 20);
                NodeService service = group.service(group.config, new NodeMetrics())) {
            LogInfo log = service.logs()
                    .create(CALL, "a", Map.of(Setting.COMPACT_BY_KEY, 1L), false)
                    .log();
            LogLookup.requireKeyIndex(group.replica, log);
            service.deletes().delete(CALL, "a", log.id(), false);
            assertThatThrownBy(() -> LogLookup.requireKeyIndex(group.replica, log))
                    .isInstanceOfSatisfying(
                            ServiceException.class,
                            e -> assertThat(e.code()).isEqualTo(ServiceException.Code.LOG_NOT_FOUND));
        }
    }
}
