package io.walnut.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SecurityConfigTest {
    private static SecurityConfig load(String settings) throws ConfigException {
        Map<String, String> keys = new HashMap<>(
                Map.of("node.id", "n1", "node.data-dir", "data", "cluster.id", "c", "cluster.peers", "n1=host:1:2"));
        Stream.of(settings.split(" ")).map(pair -> pair.split("=", 2)).forEach(pair -> keys.put(pair[0], pair[1]));
        return NodeConfig.load(null, Map.of(), keys).security();
    }

    @ParameterizedTest
    @CsvSource({
        "wal.segment-size=16MiB, true",
        "cluster.join=always, true",
        "config.version=2 tls.allow-plaintext=True, true",
        "config.version=2 node.bind-host=localhost, false",
        "config.version=2 tls.dir=tls, false",
        "tls.allow-plaintext=true tls.dir=tls, false"
    })
    void plaintextBeyondLoopbackNeedsAnOldConfigurationOrSaysSo(String settings, boolean exposed)
            throws ConfigException {
        assertThat(load(settings).exposed()).isEqualTo(exposed);
    }

    @ParameterizedTest
    @CsvSource({
        "config.version=2, tls.allow-plaintext: true",
        "limits.connections=5, tls.allow-plaintext: true",
        "tls.allow-plaintext=false, tls.allow-plaintext: true",
        "http.console=all, tls.allow-plaintext: true",
        "tls.dir=d http.console=true, 'expected auto, none, cluster or all'",
        "tls.dir=d http.hosts=walnut.example:80, expected host names without ports",
        "access.file=a, set tls.dir",
        "tls.cert=c tls.key=k, tls.ca is missing",
        "tls.dir=d tls.key=-----BEGIN, expected its path"
    })
    void halfASetupIsRefused(String settings, String advice) {
        assertThatThrownBy(() -> load(settings))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining(advice);
    }

    @Test
    void singleFilesTakePrecedenceOverTheDirectory() throws ConfigException {
        SecurityConfig config = load("tls.dir=tls tls.ca=bundle.pem");
        assertThat(config.tls())
                .contains(new SecurityConfig.TlsFiles(
                        Path.of("bundle.pem"), Path.of("tls/tls.crt"), Path.of("tls/tls.key")));
        assertThat(config.auditFile()).contains(Path.of("data/audit.log"));
    }
}
