package io.walnut.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RestConfigTest {
    @Test
    void originsAreNormalisedAsBrowsersSendThem() {
        assertThat(RestConfig.parseOrigins("HTTPS://Shop.example.com:443/, http://[::1]:8080,http://a:80"))
                .containsExactlyInAnyOrder("https://shop.example.com", "http://[::1]:8080", "http://a");
    }

    @ParameterizedTest
    @ValueSource(strings = {"*", "null", "", "example.com", "https://*.example.com", "https://example.com/shop"})
    void anythingButAnOriginIsRefused(String text) {
        assertThatThrownBy(() -> RestConfig.parseOrigins(text)).hasMessageContaining("expected origins");
    }
}
