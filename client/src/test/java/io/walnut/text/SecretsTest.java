package io.walnut.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SecretsTest {
    private static final List<String> FORMS = List.of(
            "-----BEGIN PRIVATE KEY-----\n%s\n-----END PRIVATE KEY-----",
            "-----BEGIN EC PRIVATE KEY-----\\n%s\\n-----END EC PRIVATE KEY-----",
            "walnut_%s",
            "eyJhbGciOiJFUzI1NiJ9.e30.%s",
            "authorization: Bearer %s",
            "https://alice:%s@example.com/v1",
            "https://alice:p@%s@example.com/v1",
            "-Djavax.net.ssl.keyStorePassword=%s",
            "https://example.com/?api_key=%s&x=1");

    @Test
    void secretsAreHiddenWhereverTheyStand() {
        long seed = Long.getLong("walnut.seed", System.nanoTime());
        Random random = new Random(seed);
        List<String> around = List.of(" ", "\n", "'", "\"", "\t");
        for (int i = 0; i < 1_000; i++) {
            byte[] bytes = new byte[8 + random.nextInt(64)];
            random.nextBytes(bytes);
            String secret = HexFormat.of().formatHex(bytes);
            String edge = around.get(random.nextInt(around.size()));
            String form = FORMS.get(random.nextInt(FORMS.size()));

            String hidden = Secrets.hide("before" + edge + form.replace("%s", secret) + edge + "after");

            assertThat(hidden)
                    .as("-Dwalnut.seed=%d", seed)
                    .doesNotContain(secret.substring(0, 8), secret.substring(secret.length() - 8))
                    .startsWith("before" + edge)
                    .endsWith(edge + "after")
                    .isEqualTo(Secrets.hide(hidden));
        }
    }

    @Test
    void aKeyThatIsCutOffIsHiddenToTheEnd() {
        assertThat(Secrets.hide("found -----BEGIN RSA PRIVATE KEY----- MIIEow")).isEqualTo("found [hidden]");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "-----BEGIN PRIVATE KEY-----",
                "-----BEGIN PRIVATE KEY-----\nMIIEow\nAbCd",
                "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\nMIIEow",
                "-----BEGIN PRIVATE KEY-----\nMIIEow\n-----END PRIV"
            })
    void theAdviceAfterAKeyThatIsCutOffStays(String key) {
        String advice = "', expected a path; a certificate ends with -----END CERTIFICATE-----";

        assertThat(Secrets.hide("found '" + key + advice)).isEqualTo("found '[hidden]" + advice);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "walnut_append_seconds_count 17",
                "http://localhost:4318/v1/traces for client:alice@example.com",
                "node=n2 term=5 leader=n1",
                "expected a bearer token",
                "start the JVM with -Djavax.net.ssl.trustStorePassword=...",
                "set it with --set token=… or password=<password>"
            })
    void otherTextStays(String text) {
        assertThat(Secrets.hide(text)).isEqualTo(text);
    }
}
