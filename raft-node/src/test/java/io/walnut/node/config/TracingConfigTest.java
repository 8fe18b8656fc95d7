package io.walnut.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.URI;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Only parses URLs, and connects to none of them. */
class TracingConfigTest {
    private static TracingConfig load(String endpoint) throws ConfigException {
        return TracingConfig.of(ConfigSources.merge(null, Map.of("WALNUT_TRACING_ENDPOINT", endpoint), Map.of()));
    }

    @Test
    void tracingIsOffByDefault() throws ConfigException {
        assertThat(TracingConfig.of(Map.of()).endpoint()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "http://collector:4318, http://collector:4318/v1/traces",
        "https://collector/, https://collector/v1/traces",
        "http://[::1]:4318/otlp/traces, http://[::1]:4318/otlp/traces"
    })
    void aUrlWithoutAPathGetsThatOfOtlp(String given, URI used) throws ConfigException {
        assertThat(load(given).endpoint()).contains(used);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "collector:4318",
                "grpc://collector",
                "http://",
                "http://a b",
                "http://a:99999",
                "http://me:pw@a",
                "http://a?key=1"
            })
    void otherValuesAreRefusedWithAnExample(String given) {
        assertThatThrownBy(() -> load(given))
                .isInstanceOf(ConfigException.class)
                .hasMessageContainingAll("tracing.endpoint", "http://localhost:4318");
    }
}
