package io.walnut.node.kafka.wire;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.service.call.ServiceException;
import org.apache.kafka.common.protocol.Errors;
import org.junit.jupiter.api.Test;

class KafkaErrorsTest {
    @Test
    void consumersWaitForARepairButReportAnAcceptedLoss() {
        assertThat(KafkaErrors.of(new ServiceException.Damaged("", 0, 1, "n1", 3, false)))
                .isEqualTo(Errors.KAFKA_STORAGE_ERROR);
        assertThat(KafkaErrors.of(new ServiceException.Damaged("", 0, 1, "n1", 3, true)))
                .isEqualTo(Errors.CORRUPT_MESSAGE);
    }
}
