package io.walnut.cli.credentials;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CredentialOptionsTest {
    @Test
    void aCertificateHidesOnlyTokensOfLowerPrecedence(@TempDir Path directory) throws IOException {
        Map<String, String> token = Map.of("access-token-file", "t");
        Map<String, String> tls = Map.of("tls-dir", directory.toString());
        assertThat(CredentialOptions.merge(List.of(tls, token)))
                .as("a CA alone")
                .containsAllEntriesOf(token);

        Files.createFile(directory.resolve("tls.crt"));
        assertThat(CredentialOptions.merge(List.of(tls, token))).isEqualTo(tls);
        assertThat(CredentialOptions.merge(List.of(Map.of("tls-cert", "c"), token)))
                .containsOnlyKeys("tls-cert");
        assertThat(CredentialOptions.merge(List.of(token, tls))).containsAllEntriesOf(token);
    }
}
