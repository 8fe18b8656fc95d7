package io.walnut.node.security;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.walnut.client.Walnut;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("full")
class AccessCopiesTest {
    @ParameterizedTest
    @CsvSource({
        "own own, 3, false, true",
        "own new, 3, true, true",
        "new, 3, true, true",
        "new newer, 3, true, true",
        "new new, 3, true, false",
        "new new own own, 5, true, true",
        "none none, 3, true, true"
    })
    void onlyANodeAgainstAMajorityIsNotReady(String answers, int members, boolean differs, boolean ready) {
        AccessRules rules = new AccessRules(Map.of(), Map.of(), null, Set.of(), Set.of());
        AccessCopies copies = new AccessCopies("n1", () -> rules);
        Map<String, String> others = new HashMap<>();
        for (String answer : answers.split(" ", -1)) {
            others.put("n" + (others.size() + 2), answer.replace("own", rules.fingerprint()));
        }

        copies.compare(others, members);
        assertThat(copies.difference()).as("after one round").isEmpty();
        copies.compare(others, members);
        assertThat(copies.difference().isPresent()).isEqualTo(differs);
        assertThat(copies.whyNotReady().isEmpty()).isEqualTo(ready);

        copies.compare(Map.of("n2", copies.own()), members);
        assertThat(copies.difference().or(copies::whyNotReady)).isEmpty();
    }

    @Test
    void aNodeWithoutTheFileSaysSoInItsStatusProbeAndMetrics(@TempDir Path directory) throws Exception {
        try (SecureCluster cluster = new SecureCluster(directory, 3, "revoked: client:former");
                Walnut walnut = cluster.client(cluster.issue("admin:root")).build()) {
            var without = cluster.start(1, Map.of("access.file", "none"));
            var with = cluster.start(2, Map.of());
            cluster.start(3, Map.of());

            await("the probe", () -> without.health().reason().contains("has no access file"));
            await(
                    "the status",
                    () -> walnut.status("127.0.0.1:" + cluster.port(1, "client"))
                            .notReady()
                            .contains("has no access file"));
            await(
                    "the metric",
                    () -> assertDoesNotThrow(() -> SecureCluster.get(
                                    cluster.socket(cluster.issue("admin:root"), "http"), "/metrics", ""))
                            .contains("\nwalnut_access_file_differs 1"));
            await("the alarm", () -> with.health().alarms().toString().contains("security"));
            await("the others are ready", () -> with.health().ready());
        }
    }
}
