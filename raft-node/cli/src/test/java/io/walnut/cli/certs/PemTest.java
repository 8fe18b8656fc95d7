package io.walnut.cli.certs;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.pem.Pem;
import io.walnut.text.Secrets;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPrivateKey;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.bouncycastle.openssl.jcajce.JcaPEMWriter;
import org.bouncycastle.openssl.jcajce.JcaPKCS8Generator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** In this module, because it has a library that writes certificates. */
@Tag("full")
class PemTest {
    private static final long SEED = Long.getLong("seed", 1);

    @TempDir
    Path dir;

    @ParameterizedTest
    @CsvSource({"RSA,2048", "EC,256", "EC,384", "EC,521"})
    void keysAreReadInTheirOldAndNewForms(String algorithm, int bits) throws Exception {
        KeyPair pair = pair(algorithm, bits);
        X509Certificate certificate = ClientTlsTest.selfSigned(pair);
        String old = pem(pair.getPrivate());
        assertThat(old).startsWith("-----BEGIN " + algorithm + " PRIVATE KEY");
        for (String text : List.of(old, pem(new JcaPKCS8Generator(pair.getPrivate(), null)), pem(certificate) + old)) {
            assertThat(Pem.privateKey(file(text), certificate).getEncoded())
                    .isEqualTo(pair.getPrivate().getEncoded());
        }
    }

    @Test
    void mistakesAreNamed() throws Exception {
        KeyPair pair = pair("EC", 256);
        X509Certificate certificate = ClientTlsTest.selfSigned(pair);
        String key = pem(pair.getPrivate());
        Map.of(
                        "",
                        "has no line",
                        pem(certificate),
                        "has no line",
                        key.substring(0, 60),
                        "is cut off",
                        key.strip() + key,
                        "on one line",
                        key.replace("EC PRIVATE", "ENCRYPTED PRIVATE"),
                        "encrypted",
                        key.replaceFirst("\n", "\nProc-Type: 4,ENCRYPTED\n"),
                        "encrypted",
                        pem(pair("EC", 256).getPrivate()),
                        "not the key of the certificate",
                        " ".repeat((1 << 20) + 1),
                        "larger than")
                .forEach((text, reason) -> assertThatThrownBy(() -> Pem.privateKey(file(text), certificate))
                        .isInstanceOf(IOException.class)
                        .hasMessageContainingAll("file.pem", reason)
                        .satisfies(e -> assertThat(e).hasMessage(Secrets.hide(String.valueOf(e.getMessage())))));
        assertThatThrownBy(() -> Pem.text(dir.resolve("absent"))).hasMessageEndingWith("absent does not exist");
        assertThatThrownBy(() -> Pem.text(dir)).hasMessageContaining("cannot be read");
    }

    @Test
    void layoutAndEncodingDoNotMatter() throws Exception {
        List<X509Certificate> chain =
                List.of(ClientTlsTest.selfSigned(pair("EC", 256)), ClientTlsTest.selfSigned(pair("EC", 256)));
        Random random = new Random(SEED);
        for (int round = 0; round < 100; round++) {
            StringBuilder text = new StringBuilder(random.nextBoolean() ? "\uFEFF" : "");
            for (X509Certificate certificate : chain) {
                String body = Base64.getMimeEncoder(4 + random.nextInt(600), new byte[] {'\n'})
                        .encodeToString(certificate.getEncoded());
                ("subject=é\n".repeat(random.nextInt(2)) + "-----BEGIN CERTIFICATE-----\n" + body
                                + "\n-----END CERTIFICATE-----")
                        .lines()
                        .forEach(line -> text.append(" ".repeat(random.nextInt(3)))
                                .append(line)
                                .append(List.of("\n", "\r\n", "\r", "\t\n\n").get(random.nextInt(4))));
            }
            Path file = Files.writeString(
                    dir.resolve("file.pem"), text, random.nextBoolean() ? UTF_8 : StandardCharsets.UTF_16);
            assertThat(Pem.certificates(file))
                    .as("-Dseed=%d, round %d", SEED, round)
                    .isEqualTo(chain);
        }
    }

    @Test
    void damageGivesTheRightKeyOrAnErrorThatQuotesNothing() throws Exception {
        KeyPair pair = pair("EC", 256);
        String good = pem(pair.getPrivate()) + pem(ClientTlsTest.selfSigned(pair));
        Random random = new Random(SEED);
        int refused = 0;
        for (int round = 0; round < 300; round++) {
            int at = random.nextInt(good.length());
            Path file = file(new StringBuilder(good)
                    .replace(
                            at,
                            at + (random.nextBoolean() ? 1 : random.nextInt(80)),
                            Character.toString(random.nextInt(128)))
                    .toString());
            try {
                assertThat(((ECPrivateKey) Pem.privateKey(
                                        file, Pem.certificates(file).getFirst()))
                                .getS())
                        .as("-Dseed=%d, round %d", SEED, round)
                        .isEqualTo(((ECPrivateKey) pair.getPrivate()).getS());
            } catch (IOException e) {
                refused++;
                assertThat(e)
                        .as("-Dseed=%d, round %d", SEED, round)
                        .hasMessageStartingWith(file.toString())
                        .hasMessageNotContaining(good.substring(45, 60));
            }
        }
        assertThat(refused).isGreaterThan(100);
    }

    private Path file(String text) throws IOException {
        return Files.writeString(dir.resolve("file.pem"), text);
    }

    private static KeyPair pair(String algorithm, int bits) throws GeneralSecurityException {
        KeyPairGenerator keys = KeyPairGenerator.getInstance(algorithm);
        keys.initialize(bits);
        return keys.generateKeyPair();
    }

    private static String pem(Object value) throws IOException {
        StringWriter text = new StringWriter();
        try (JcaPEMWriter writer = new JcaPEMWriter(text)) {
            writer.writeObject(value);
        }
        return text.toString();
    }
}
