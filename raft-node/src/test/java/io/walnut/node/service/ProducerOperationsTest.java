package io.walnut.node.service;

import static io.walnut.node.service.ServedMember.CALL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.wal.logs.ProducerPosition;
import java.nio.file.Path;
import java.util.Map;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProducerOperationsTest {
    private static NewBatch.Stamp stamp(int epoch, long sequence) {
        return new NewBatch.Stamp(7, epoch, sequence, OptionalLong.empty());
    }

    @Test
    void aProducerThatIsOutOfSequenceMayRaiseItsOwnEpoch(@TempDir Path directory) throws Exception {
        try (var member = new ServedMember(ServedMember.options(directory, 1).getFirst())) {
            member.awaitLeading().service.logs().create(CALL, "log", Map.of(), false);
            assertThatThrownBy(() -> member.append("log", stamp(0, 5), 0))
                    .cause()
                    .hasFieldOrPropertyWithValue("unknownProducer", true);
            member.append("log", stamp(0, 0), 0);
            assertThatThrownBy(() -> member.append("log", stamp(1, 5), 0))
                    .cause()
                    .hasFieldOrPropertyWithValue("code", Code.OUT_OF_SEQUENCE)
                    .hasFieldOrPropertyWithValue("unknownProducer", false);

            assertThat(member.append("log", stamp(1, 0), 0, 0).firstOffset()).isEqualTo(1);
            assertThat(member.service.producers().position("log", 7)).contains(new ProducerPosition(1, 2));
        }
    }
}
