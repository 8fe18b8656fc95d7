package io.walnut.node.service;

import static io.walnut.node.service.ServedMember.CALL;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.logs.command.KeyChecks;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class UnindexedLogTest {

    /** Clients do not repeat an invalid call, although a later leader may have turned the index on. */
    @Test
    void onlyAConfirmedLeaderCallsAConditionOnAKeyInvalid() throws Exception {
        var isAbsent = new NewBatch.Keys(null, UTF_8.encode("k"), KeyChecks.ABSENT, true);
        NewBatch batch = NewBatch.of(
                        "a", ByteBuffer.wrap(Batches.of("v").getRecords().toByteArray()), 1, "")
                .withKeys(isAbsent);
        try (var group = new InMemoryGroup();
                NodeService service = group.service(group.config, new NodeMetrics())) {
            service.logs().create(CALL, "a", Map.of(), false);
            assertThatThrownBy(() -> service.appends().appendAll(CALL, List.of(batch), List.of()))
                    .hasFieldOrPropertyWithValue("code", ServiceException.Code.INVALID_ARGUMENT)
                    .hasMessageContaining("its keys are not indexed");

            group.member.failBarriers("no majority");

            assertThatThrownBy(() -> service.appends().appendAll(CALL, List.of(batch), List.of()))
                    .hasFieldOrPropertyWithValue("code", ServiceException.Code.UNAVAILABLE);
        }
    }

    /** In a topic, the key is looked up before the batch is routed. */
    @Test
    void theSameHoldsForATopic() throws Exception {
        var isAbsent = new NewBatch.Keys(null, UTF_8.encode("k"), KeyChecks.ABSENT, true);
        NewBatch batch = NewBatch.of(
                        "t", ByteBuffer.wrap(Batches.of("v").getRecords().toByteArray()), 1, "")
                .withKeys(isAbsent);
        try (var group = new InMemoryGroup();
                NodeService service = group.service(group.config, new NodeMetrics())) {
            service.topics().create(CALL, "t", 2, Map.of(), 0);
            assertThatThrownBy(() -> service.router().append(CALL, batch))
                    .hasFieldOrPropertyWithValue("code", ServiceException.Code.INVALID_ARGUMENT)
                    .hasMessageContaining("its keys are not indexed");

            group.member.failBarriers("no majority");

            assertThatThrownBy(() -> service.router().append(CALL, batch))
                    .hasFieldOrPropertyWithValue("code", ServiceException.Code.UNAVAILABLE);
        }
    }
}
