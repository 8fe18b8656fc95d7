package io.walnut.cli.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.LogSettings;
import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

class SettingsOptionsTest {
    @ParameterizedTest
    @CsvSource({"10m, 600000, 0", "10MiB, 0, 10485760", "1B, 0, 1", "all, 0, 0"})
    void keepLocalSetsOneLimitAndClearsTheOther(String text, long ms, long bytes) {
        assertThat(keepLocal(text))
                .isEqualTo(LogSettings.UNCHANGED
                        .withKeepLocal(Duration.ofMillis(ms))
                        .withKeepLocalBytes(bytes));
    }

    @ParameterizedTest
    @ValueSource(strings = {"none", "0", "0s", "10", "10G", "10M"})
    void ambiguousKeepLocalIsRefused(String text) {
        assertThatThrownBy(() -> keepLocal(text))
                .hasMessageContaining("expected a time such as 6h, a size such as 10GiB, or all");
    }

    private static LogSettings keepLocal(String text) {
        return CommandLine.populateCommand(new SettingsOptions(), "--keep-local", text)
                .on(LogSettings.UNCHANGED);
    }
}
