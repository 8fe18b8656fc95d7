package io.walnut.node.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class AccessFileTest {
    private static final Principal A = new Principal(Principal.Role.CLIENT, "a");

    @TempDir
    Path directory;

    private AccessRules read(String yaml) throws IOException {
        return AccessFile.read(Files.writeString(directory.resolve("access.yaml"), yaml), file -> file, null);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "# nobody yet\r\n", "---\n", "rights: []\ntokens:\nrevoked: []"})
    void anEmptyFileAllowsNothing(String yaml) throws IOException {
        assertThat(read(yaml)).isEqualTo(AccessRules.EMPTY);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            right: [{who: client:a}]                           | unknown key 'right[0].who'
            rights: [{who: client:a, log: x, verbs: read}]     | found the key 'log', expected the keys who, logs, verbs
            rights: [{who: client:a, verbs: read}]             | 'logs' is missing
            rights: [{who: client:a, logs: '', verbs: read}]   | 'logs' is missing or empty
            rights: [{who: a, logs: x, verbs: read}]           | expected client:NAME or anyone
            rights: [{who: admin:a, logs: x, verbs: read}]     | admins have all permissions
            rights: [{who: client:a, logs: x, verbs: write}]   | found 'write', expected one of [read, append
            rights: [{who: client:a, logs: x/, verbs: read}]   | a prefix that ends with *
            rights: [{who: client:a, logs: x*y, verbs: read}]  | a prefix that ends with *
            tokens: [{who: client:a, sha256: hush}]            | found 4 characters
            tokens: [{who: client:a, token: hush}]             | found the key 'token'
            tokens: [hush]                                     | found a value
            revoked: [hush]                                    | client:NAME, admin:NAME, peer:NAME or serial:HEX
            revoked: [admin: alice]                            | expected a list of values
            revoked: [admin:*]                                 | no wildcards
            hush                                               | expected a mapping
            """)
    void aMistakeIsNamedWithItsPlaceAndWithoutSecrets(String yaml, String message) {
        assertThatThrownBy(() -> read(yaml))
                .hasMessageContainingAll("access.yaml line 1 column", message)
                .hasMessageNotContaining("hush");
    }

    private static String name(Random random, int shortest) {
        return random.ints(random.nextInt(shortest, 4), 0, 2)
                .mapToObj(i -> i == 0 ? "a" : "b")
                .collect(Collectors.joining());
    }

    @Test
    void randomRulesAllowAndListExactlyWhatTheirPatternsMatch() throws IOException {
        for (int seed = 0; seed < 200; seed++) {
            Random random = new Random(seed);
            StringBuilder yaml = new StringBuilder("rights:\n");
            List<String> patterns = new ArrayList<>();
            for (int i = random.nextInt(6); i > 0; i--) {
                String who = List.of("client:a", "client:aa", "anyone").get(random.nextInt(3));
                String logs = random.nextBoolean() ? name(random, 1) : name(random, 0) + "*";
                yaml.append("- {who: %s, logs: '%s', verbs: Read}\n".formatted(who, logs));
                if (!who.equals("client:aa")) {
                    patterns.add(logs.replace("*", ".*"));
                }
            }
            AccessRules rules = read(yaml.toString());
            List<String> logs = Stream.generate(() -> name(random, 1))
                    .limit(30)
                    .distinct()
                    .sorted()
                    .toList();
            List<String> expected = logs.stream()
                    .filter(log -> patterns.stream().anyMatch(log::matches))
                    .toList();
            String prefix = name(random, 0);

            assertThat(logs.stream().filter(log -> rules.allows(A, Permission.READ, log)))
                    .as("seed " + seed)
                    .isEqualTo(expected);
            assertThat(logs).as("seed " + seed).noneMatch(log -> rules.allows(A, Permission.APPEND, log));
            assertThat(Scope.below(prefix, rules.visibleTo(A)).stream()
                            .flatMap(scope -> logs.stream().filter(scope::contains)))
                    .as("seed " + seed)
                    .isEqualTo(expected.stream()
                            .filter(log -> log.startsWith(prefix))
                            .toList());
        }
    }

    @Test
    void aDamagedFileIsReadOrRefusedByName() {
        String good = "rights:\n- {who: client:a, logs: [x/*, y], verbs: [read]}\nrevoked: [serial:4f:2a, peer:n1]\n";
        for (int seed = 0; seed < 500; seed++) {
            Random random = new Random(seed);
            StringBuilder yaml = new StringBuilder(good);
            for (int i = random.nextInt(3); i >= 0; i--) {
                yaml.setCharAt(random.nextInt(good.length()), (char) random.nextInt(128));
            }
            try {
                assertThat(read(yaml.toString()).allows(A, Permission.DELETE, "y"))
                        .isFalse();
            } catch (IOException | RuntimeException e) {
                assertThat(e).as("seed " + seed).isInstanceOf(IOException.class).hasMessageContaining("access.yaml");
            }
        }
    }

    @Test
    void theFingerprintDependsOnTheRulesAndNotOnTheirLayout() throws IOException {
        String rules =
                "rights: [{who: client:a, logs: [x*, y], verbs: [read, trim]}]\nrevoked: [admin:b, serial:0f]\ntokens: [{who: client:c, sha256: "
                        + "e".repeat(64) + "}]";
        String fingerprint = read(rules).fingerprint();

        assertThat(read("# same\r\n"
                                + rules.replace("x*, y", "y, x*")
                                        .replace("read, trim", "trim, Read")
                                        .replace("0f", "F"))
                        .fingerprint())
                .isEqualTo(fingerprint);
        for (String change : List.of(":a :z", "x* x", "trim alter", ":b :z", "0f 1f", ":c :z", "ee ef")) {
            String[] words = change.split(" ", 2);
            assertThat(read(rules.replace(words[0], words[1])).fingerprint())
                    .as(change)
                    .isNotEqualTo(fingerprint);
        }
    }
}
