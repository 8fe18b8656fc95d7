package io.walnut.cli.certs;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.pem.Pem;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.security.cert.X509Certificate;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

class CertsCommandTest {
    @TempDir
    Path dir;

    private String certs(int exitCode, String line) {
        StringWriter text = new StringWriter();
        int code = new CommandLine(new CertsCommand())
                .setOut(new PrintWriter(text))
                .setErr(new PrintWriter(text))
                .execute(Stream.of(line.split(" "))
                        .map(word -> word.replace("DIR", dir.toString()))
                        .toArray(String[]::new));
        assertThat(code).as("%s", text).isEqualTo(exitCode);
        return text.toString();
    }

    private X509Certificate certificate(String file) throws IOException {
        return Pem.certificates(dir.resolve(file)).getFirst();
    }

    @Test
    void anotherRunKeepsTheAuthorityAndRenewsWhatIsNamed() throws Exception {
        assertThat(certs(0, "dev DIR")).contains("peer:n1", "peer:n3", "admin:admin");
        X509Certificate authority = certificate("ca.crt");
        X509Certificate second = certificate("n2/tls.crt");
        certs(0, "dev DIR --node n1=a.example --client orders");
        assertThat(certificate("n2/tls.crt")).isEqualTo(second);
        assertThat(certificate("n1/tls.crt").getSubjectAlternativeNames())
                .contains(List.of(2, "a.example"), List.of(7, "127.0.0.1"));
        certificate("orders/tls.crt").verify(authority.getPublicKey());
        assertThat(certs(2, "dev DIR --admin orders")).contains("is for CN=client:orders");
        assertPrivate("ca.key");
        assertPrivate("orders/tls.key");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "--client a/b",
                "--client ca.key",
                "--client admin:a",
                "--node n1=",
                "--node n1=a:7420",
                "--node n1=1.2.3",
                "--client a --admin a"
            })
    void aMistakeWritesNothing(String options) {
        certs(2, "dev DIR --node n2 " + options);
        assertThat(dir).isEmptyDirectory();
    }

    @Test
    void aTokenIsNeitherPrintedNorOverwritten() throws Exception {
        String line = certs(0, "token client:billing DIR/token");
        certs(1, "token client:billing DIR/token");
        String token = Files.readString(dir.resolve("token")).strip();
        assertThat(line)
                .doesNotContain(token)
                .contains(HexFormat.of()
                        .formatHex(MessageDigest.getInstance("SHA-256").digest(token.getBytes(UTF_8))));
        assertPrivate("token");
        certs(2, "token peer:n1 DIR/other");
    }

    private void assertPrivate(String file) throws IOException {
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(dir.resolve(file))))
                .isEqualTo("rw-------");
    }

    @Test
    void aRenewalKeepsTheHostsAndASecondAuthority() throws Exception {
        certs(0, "dev DIR --node n1=a.example,10.0.0.1");
        var hosts = List.copyOf(certificate("n1/tls.crt").getSubjectAlternativeNames());
        DevAuthority.at(dir.resolve("next"));
        String both = Files.readString(dir.resolve("next/ca.crt")) + Files.readString(dir.resolve("ca.crt"));
        Files.writeString(dir.resolve("n1/ca.crt"), both);

        certs(0, "dev DIR --node n1");
        assertThat(certificate("n1/tls.crt").getSubjectAlternativeNames()).containsExactlyElementsOf(hosts);
        assertThat(dir.resolve("n1/ca.crt")).hasContent(both);

        Files.writeString(dir.resolve("ca.crt"), both);
        assertThat(certs(0, "dev DIR --node n1=b.example --client new")).doesNotContain("a.example");
        assertThat(dir.resolve("new/ca.crt")).hasContent(both);
    }

    @Test
    void anAccessFileIsCheckedWithItsKeySet() throws Exception {
        Path file = Files.writeString(dir.resolve("access.yaml"), "rights: [{who: client:a, logs: x/*, verbs: read}]");
        assertThat(certs(0, "check-access DIR/access.yaml"))
                .contains("client:a has [describe, read, status] on x/*", "fingerprint 795be06d5e05");
        Files.writeString(file, "revoked: [alice]");
        assertThat(certs(2, "check-access DIR/access.yaml")).contains("access.yaml line 1");
        Files.writeString(file, "jwt: {keys: keys.json, issuer: a, audience: b}");
        assertThat(certs(2, "check-access DIR/access.yaml")).contains("keys.json does not exist");
    }
}
