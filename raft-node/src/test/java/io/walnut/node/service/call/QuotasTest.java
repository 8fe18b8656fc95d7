package io.walnut.node.service.call;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.security.Caller;
import io.walnut.node.service.NodeServiceTest;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import java.util.Collections;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

class QuotasTest {
    @Test
    void eachBatchOfOneCallCountsAsARequest() throws Exception {
        LogInfo log = new LogInfo(1, "log", 0, 0, false, 1, 0);
        Quotas quotas = new Quotas(new NodeConfig.ClientQuota(0, 10), 0, new NodeMetrics(), Environment.system());
        CallContext call = new CallContext(
                "test",
                Caller.inProcess("n1"),
                new NodeServiceTest.TestSource("a"),
                OptionalLong.empty(),
                Environment.system());

        quotas.admit(call, Collections.nCopies(4096, new Quotas.Use(log, LogPolicy.NONE, 1)));

        assertThatThrownBy(() -> quotas.admit(call, List.of())).hasMessageContaining("quota.client-requests");
    }
}
