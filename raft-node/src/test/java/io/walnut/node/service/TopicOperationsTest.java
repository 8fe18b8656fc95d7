package io.walnut.node.service;

import static io.walnut.node.service.ServedMember.CALL;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.metrics.NodeMetrics;
import io.walnut.wal.logs.command.Command;
import org.junit.jupiter.api.Test;

class TopicOperationsTest {
    @Test
    void theStateOfTheKafkaPortIsNeitherTrimmedNorDeletedAsATopic() throws Exception {
        try (var group = new InMemoryGroup(44 << 20);
                NodeService service = group.service(group.config, new NodeMetrics())) {
            String name = ServiceOperation.INTERNAL_PREFIX + "state";
            group.leader.submit(new Command.Create(1, name)).join();
            assertThatThrownBy(() -> service.topics().trim(CALL, TopicName.of(name), OffsetSpec.END))
                    .hasMessageContaining("holds state of the Kafka port");
            assertThatThrownBy(() -> service.topics().delete(CALL, TopicName.of(name)))
                    .hasMessageContaining("holds state of the Kafka port");
        }
    }
}
