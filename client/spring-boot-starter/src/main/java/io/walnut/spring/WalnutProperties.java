package io.walnut.spring;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The properties below {@code walnut}.
 *
 * @param endpoints Addresses of one or more nodes, each as host:port.
 * @param deadline Time limit of a call, including its retries.
 * @param clientId Name under which the nodes count the quotas of this client.
 * @param healthTimeout How long the health check waits for the cluster.
 * @param tls Certificates.
 * @param accessTokenFile File with an access token. Needs TLS.
 */
@ConfigurationProperties("walnut")
public record WalnutProperties(
        @DefaultValue("127.0.0.1:7420") List<String> endpoints,
        @DefaultValue("30s") Duration deadline,
        @Nullable String clientId,
        @DefaultValue("2s") Duration healthTimeout,
        @DefaultValue TlsFiles tls,
        @Nullable String accessTokenFile) {

    /**
     * The properties below {@code walnut.tls}.
     *
     * @param dir Directory with ca.crt, and optionally tls.crt and tls.key. Turns on TLS.
     * @param ca File with the authorities to trust, or "system" for those of the JVM. Turns on TLS.
     * @param cert File with the certificate of this client.
     * @param key File with the key of that certificate.
     */
    public record TlsFiles(
            @Nullable String dir,
            @Nullable String ca,
            @Nullable String cert,
            @Nullable String key) {}

    public WalnutProperties {
        endpoints = List.copyOf(endpoints);
        if (healthTimeout.toMillis() < 1) {
            throw new IllegalArgumentException("walnut.health-timeout is " + healthTimeout.toMillis()
                    + " ms; expected a positive time such as 2s");
        }
    }
}
