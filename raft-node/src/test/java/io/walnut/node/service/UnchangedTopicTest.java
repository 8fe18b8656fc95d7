package io.walnut.node.service;

import static io.walnut.node.service.ServedMember.CALL;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Calls that find nothing to change submit no command, so no command can show that the leader was deposed. */
class UnchangedTopicTest {
    private static final TopicName TOPIC = TopicName.of("t");

    @Test
    void aLeaderThatMayBeDeposedReportsNoSuccess() throws Exception {
        try (var group = new InMemoryGroup();
                NodeService service = group.service(group.config, new NodeMetrics())) {
            service.topics().create(CALL, "t", 2, Map.of(), 0);
            service.topics().grow(CALL, TOPIC, 2);
            service.trims().trim(CALL, TOPIC, OffsetSpec.END);

            group.member.failBarriers("no majority");

            assertThatThrownBy(() -> service.topics().grow(CALL, TOPIC, 2))
                    .hasFieldOrPropertyWithValue("code", ServiceException.Code.UNAVAILABLE);
            assertThatThrownBy(() -> service.trims().trim(CALL, TOPIC, OffsetSpec.END))
                    .hasFieldOrPropertyWithValue("code", ServiceException.Code.UNAVAILABLE);
        }
    }
}
