package io.walnut.node.service;

import static io.walnut.node.service.ServedMember.CALL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.protocol.v1.Record;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.wal.logs.LogPolicy.Setting;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Clients do not repeat a record that a setting forbids, although a later leader may have changed that setting. */
@Timeout(60)
class OutdatedSettingsTest {
    private static final Map<Setting, Long> SETTINGS = Map.of(Setting.MAX_RECORD_BYTES, 100L);

    enum Forbidden {
        TOO_LARGE(Code.RECORD_TOO_LARGE, Record.newBuilder().setValue(ByteString.copyFrom(new byte[101]))),
        EXPIRING(Code.INVALID_ARGUMENT, Record.newBuilder().setTimeToLiveMs(1000));

        final Code code;
        final ByteString records;

        Forbidden(Code code, Record.Builder record) {
            this.code = code;
            this.records = RecordBatch.newBuilder().addRecords(record).build().toByteString();
        }

        NewBatch batch() {
            return NewBatch.of("a", ByteBuffer.wrap(records.toByteArray()), 1, "");
        }
    }

    @ParameterizedTest
    @EnumSource
    void onlyAConfirmedLeaderRefusesARecord(Forbidden record) throws Exception {
        try (var group = new InMemoryGroup();
                NodeService service = group.service(group.config, new NodeMetrics())) {
            service.logs().create(CALL, "a", SETTINGS, false);
            assertEachAppendFails(service, record.batch(), record.code);

            group.member.failBarriers("no majority");

            assertEachAppendFails(service, record.batch(), Code.UNAVAILABLE);
        }
    }

    @Test
    void aLeaderThatLearnsOfItsSuccessorMeanwhileSendsTheClientThere() throws Exception {
        try (var group = new InMemoryGroup();
                NodeService service = group.service(group.config, new NodeMetrics())) {
            service.logs().create(CALL, "a", SETTINGS, false);
            var barrier = group.member.holdBarriers();
            var answer = service.appends()
                    .appendIfQuick(CALL, Forbidden.TOO_LARGE.batch())
                    .orElseThrow();
            assertThat(answer).isNotDone();

            group.member.follow("n2");
            barrier.complete(0L);

            assertFails(answer, Code.NOT_LEADER);
        }
    }

    @Test
    void aBatchThatNoLogAcceptsIsRefusedWithoutAMajority() throws Exception {
        try (var group = new InMemoryGroup();
                NodeService service = group.service(group.config, new NodeMetrics())) {
            service.logs().create(CALL, "a", SETTINGS, false);
            group.member.failBarriers("no majority");

            assertEachAppendFails(service, NewBatch.of("a", ByteBuffer.allocate(0), 1, ""), Code.INVALID_ARGUMENT);
        }
    }

    private static void assertEachAppendFails(NodeService service, NewBatch batch, Code code) {
        assertFails(service.appends().append(CALL, batch), code);
        assertFails(service.appends().appendIfQuick(CALL, batch).orElseThrow(), code);
        assertThatThrownBy(() -> service.appends().appendAll(CALL, List.of(batch), List.of()))
                .hasFieldOrPropertyWithValue("code", code);
    }

    private static void assertFails(CompletableFuture<?> answer, Code code) {
        assertThatThrownBy(answer::join)
                .cause()
                .isInstanceOf(ServiceException.class)
                .hasFieldOrPropertyWithValue("code", code);
    }
}
