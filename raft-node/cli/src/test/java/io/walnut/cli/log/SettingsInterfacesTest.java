package io.walnut.cli.log;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.io.Resources;
import io.walnut.client.LogSettings;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.LogExport;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import picocli.CommandLine;

/** Every interface has every setting of logs. */
class SettingsInterfacesTest {
    private static final List<String> KEYS =
            Stream.of(Setting.values()).map(Setting::key).toList();

    @Test
    void theProtocolHasEverySettingWithItsType() {
        assertThat(io.walnut.protocol.v1.LogSettings.getDescriptor().getFields())
                .extracting(field -> field.getName() + " " + field.getJavaType())
                .containsExactlyInAnyOrderElementsOf(Stream.of(Setting.values())
                        .map(setting -> setting.key()
                                + switch (setting.type) {
                                    case NUMBER -> " LONG";
                                    case FLAG -> " BOOLEAN";
                                    case CODEC -> " ENUM";
                                })
                        .toList());
    }

    @Test
    void theClientCanChangeEverySetting() throws Exception {
        Map<Class<?>, Object> samples = Map.of(
                long.class,
                1L,
                boolean.class,
                true,
                Duration.class,
                Duration.ofHours(1),
                LogSettings.Compression.class,
                LogSettings.Compression.LZ4);
        Set<String> changed = new HashSet<>();
        for (Method method : LogSettings.class.getMethods()) {
            if (method.getName().startsWith("with")) {
                var settings =
                        (LogSettings) method.invoke(LogSettings.UNCHANGED, samples.get(method.getParameterTypes()[0]));
                changed.addAll(settings.toMap().keySet());
            }
        }
        assertThat(changed).containsExactlyInAnyOrderElementsOf(KEYS);
    }

    @Test
    void theCommandLineHasAnOptionForEverySetting() {
        Map<String, String> samples = Map.of("TIME", "1h", "SIZE", "1GiB", "TIME|SIZE", "1h", "N", "1", "CODEC", "LZ4");
        String[] arguments = new CommandLine(new WithSettings())
                .getCommandSpec().options().stream()
                        .filter(option -> !option.hidden())
                        .map(option -> option.longestName() + "=" + samples.getOrDefault(option.paramLabel(), "true"))
                        .toArray(String[]::new);
        assertThat(parse(arguments).toMap()).containsOnlyKeys(KEYS);
    }

    @ParameterizedTest
    @EnumSource
    void theDescriptionOfTheHttpApiHasTheSetting(Setting setting) throws Exception {
        String api = Resources.toString(Resources.getResource("io/walnut/node/rest/openapi.yaml"), UTF_8);
        assertThat(api.contains("\n        " + setting.key() + ": {"))
                .as("openapi.yaml has it")
                .isTrue();
    }

    @ParameterizedTest
    @EnumSource
    void aSettingNeedsItsVersionOfTheStateAndStaysInAnImage(Setting setting) throws Exception {
        var state = new LogStateMachine();
        var create = new Command.Configure(1, "log", 0, true, Map.of(setting, 1L)).encode();
        Result _ = state.apply(1, new Command.Upgrade(setting.stateVersion() - 1).encode());
        assertThat(state.apply(2, create.duplicate())).isInstanceOf(Result.Rejected.class);
        Result _ = state.apply(3, new Command.Upgrade(setting.stateVersion()).encode());
        assertThat(state.apply(4, create.duplicate())).isInstanceOf(Result.Done.class);

        assertThatThrownBy(() ->
                        new LogExport(state).stateOf(1, setting.stateVersion() - 1, false, Map.of(), name -> name))
                .hasMessageContaining("has the setting " + setting.key());

        var image = new ByteArrayOutputStream();
        state.save(image);
        var logs = LogStateMachine.load(new ByteArrayInputStream(image.toByteArray()))
                .logs();
        assertThat(logs.policy(1).values(logs.settings(1)))
                .allSatisfy((each, value) -> assertThat(value).as(each.key()).isEqualTo(each == setting ? 1 : 0));
    }

    @ParameterizedTest
    @CsvSource({
        "--seal-idle, --idle-seal, 1h",
        "--compaction-lag, --min-compaction-lag, 1h",
        "--max-record-size, --max-record-bytes, 1KiB",
        "--quota-bytes, --max-bytes-per-second, 1KiB",
        "--quota-appends, --max-appends-per-second, 7"
    })
    void anOlderNameWorksButIsNotShown(String older, String newer, String value) {
        assertThat(parse(older, value)).isNotEqualTo(LogSettings.UNCHANGED).isEqualTo(parse(newer, value));
        assertThatThrownBy(() -> parse(older, value, newer, value)).hasMessageContaining(newer + " is also given");
        assertThat(new CommandLine(new WithSettings()).getUsageMessage())
                .contains(newer)
                .doesNotContain(older);
    }

    private static LogSettings parse(String... arguments) {
        return CommandLine.populateCommand(new WithSettings(), arguments)
                .options
                .on(LogSettings.UNCHANGED);
    }

    @CommandLine.Command
    static final class WithSettings {
        @CommandLine.Mixin
        SettingsOptions options = new SettingsOptions();
    }
}
