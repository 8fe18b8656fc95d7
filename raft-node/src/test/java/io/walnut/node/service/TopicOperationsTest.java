package io.walnut.node.service;

import static io.walnut.node.service.ServedMember.CALL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogOffset;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.read.TopicScan;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class TopicOperationsTest {
    @Test
    void theStateOfTheKafkaPortIsNeitherTrimmedNorDeletedAsATopic() throws Exception {
        try (var group = new InMemoryGroup(44 << 20);
                NodeService service = group.service(group.config, new NodeMetrics())) {
            String name = ServiceOperation.INTERNAL_PREFIX + "state";
            group.leader.submit(new Command.Create(1, name)).join();
            assertThatThrownBy(() -> service.trims().trim(CALL, TopicName.of(name), OffsetSpec.END))
                    .hasMessageContaining("holds state of the Kafka port");
            assertThatThrownBy(() -> service.deletes().delete(CALL, TopicName.of(name)))
                    .hasMessageContaining("holds state of the Kafka port");
        }
    }

    @Test
    void aScanEndsWhenAllPartitionsAreSealedAndRead() throws Exception {
        try (var group = new InMemoryGroup(44 << 20);
                NodeService service = group.service(group.config, new NodeMetrics())) {
            service.topics().create(CALL, "t", 2, Map.of(), 0);
            List<LogOffset> from = Stream.of("t/0", "t/1")
                    .map(name -> new LogOffset(group.replica.find(name).orElseThrow(), 0))
                    .toList();
            var series = new LogSeries("t", from.getFirst().log().id(), 2);
            try (TopicScan scan = service.reads().scan(CALL, series, from, null, Consistency.LOCAL)) {
                for (String name : List.of("t/0", "t/1")) {
                    assertThat(scan.hasEnded()).isFalse();
                    service.fences().seal(CALL, name, Command.ANY_LOG);
                    assertThat(scan.chooseNext()).isFalse();
                }
                assertThat(scan.hasEnded()).isTrue();
            }
        }
    }
}
