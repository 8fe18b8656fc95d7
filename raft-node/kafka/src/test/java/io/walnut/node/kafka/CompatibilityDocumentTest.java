package io.walnut.node.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.ApiVersionsRequest;
import org.apache.kafka.common.requests.ApiVersionsResponse;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CompatibilityDocumentTest {
    private static final Pattern ROW = Pattern.compile("(?m)^\\| (\\d+ \\| \\w+ \\| \\S+) \\|");

    @Test
    void theTableOfRequestsIsWhatANodeAdvertises(@TempDir Path directory) throws Exception {
        List<String> documented = ROW.matcher(Files.readString(Path.of("../../docs/reference/kafka.md")))
                .results()
                .map(row -> row.group(1))
                .toList();

        try (var cluster = new KafkaCluster(directory, 1, Map.of());
                var connection = new RawConnection(cluster.port(1, "kafka"))) {
            var response =
                    connection.call(new ApiVersionsRequest.Builder().build((short) 3), ApiVersionsResponse.class);

            assertThat(documented)
                    .isNotEmpty()
                    .containsExactlyElementsOf(response.data().apiKeys().stream()
                            .map(api ->
                                    api.apiKey() + " | " + ApiKeys.forId(api.apiKey()).name + " | " + api.minVersion()
                                            + (api.maxVersion() == api.minVersion() ? "" : "-" + api.maxVersion()))
                            .toList());
        }
    }
}
