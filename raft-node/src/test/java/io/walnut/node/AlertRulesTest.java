package io.walnut.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.health.Alarm;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The alert rules on invented series. {@link MonitoringTest} runs them on those of a cluster. */
@Tag("full")
class AlertRulesTest {
    private static final Path CASES = Path.of("src/test/resources/alerts.test.yaml");

    @Test
    void promtoolAcceptsTheRules(@TempDir Path directory) throws Exception {
        assertThat(Prometheus.promtool(directory, "check", "rules", Prometheus.RULES.toString()))
                .contains(Prometheus.rules().size() + " rules found");
    }

    @Test
    void eachRuleFiresForItsCauseAndForNothingElse(@TempDir Path directory) throws Exception {
        String cases = Files.readString(CASES);
        assertThat(Prometheus.rules())
                .allSatisfy(rule -> assertThat(cases)
                        .contains("alertname=\"" + rule.get("alert").asText() + "\""));

        assertThat(Prometheus.promtool(directory, "test", "rules", CASES.toString()))
                .contains("SUCCESS");
    }

    @Test
    void eachRuleHasASeverityAndARunbookAndIsInTheGuide() throws Exception {
        String guide = Files.readString(Path.of("../docs/operate/monitoring.md"));

        assertThat(Prometheus.rules()).isNotEmpty().allSatisfy(rule -> {
            String name = rule.get("alert").asText();
            assertThat(rule.at("/labels/severity").asText()).isIn("critical", "warning", "info");
            assertThat(rule.at("/annotations/runbook_url").asText())
                    .isEqualTo("docs/operate/runbooks.md#" + name.toLowerCase(Locale.ROOT));
            assertThat(guide).contains("`" + name + "`");
        });
    }

    @Test
    void eachAlarmHasARule() throws Exception {
        String rules = Files.readString(Prometheus.RULES);

        assertThat(Alarm.Kind.values())
                .allSatisfy(kind -> assertThat(rules).contains("walnut_alarm_active{alarm=\"" + kind + "\"}"));
    }
}
