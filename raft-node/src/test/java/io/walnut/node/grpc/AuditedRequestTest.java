package io.walnut.node.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.protocol.admin.v1.ImportRecordsRequest;
import io.walnut.protocol.v1.StoredBatch;
import org.junit.jupiter.api.Test;

class AuditedRequestTest {
    @Test
    void importedRecordsAreLeftOut() {
        var request = ImportRecordsRequest.newBuilder()
                .setLog("a")
                .addBatches(StoredBatch.newBuilder().setBaseOffset(7));
        assertThat(AuditedRequest.text(request.build())).isEqualTo("log: \"a\"");
    }
}
