package io.walnut.cli.options;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.cli.log.SettingsOptions;
import io.walnut.units.ByteSize;
import io.walnut.units.TimeSpan;
import java.math.BigInteger;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine.TypeConversionException;

class UnitOptionsTest {
    private final long seed = Long.getLong("walnut.seed", System.nanoTime());
    private final Random random = new Random(seed);

    @ParameterizedTest
    @CsvSource({
        "10GB, 10000000000",
        "10gb, 10000000000",
        "10GiB, 10737418240",
        "10Gi, 10737418240",
        "10G, 10737418240",
        "64 KiB, 65536",
        "4096, 4096",
        "7B, 7",
        "7iB, 7"
    })
    void aSizeMeansTheSameInAnOptionAndInTheConfiguration(String text, long bytes) {
        assertThat(new SettingsOptions.SizeConverter().convert(text)).isEqualTo(bytes);
        assertThat(ByteSize.parse(text)).isEqualTo(bytes);
    }

    @ParameterizedTest
    @CsvSource({"500ms, 500", "5 s, 5000", "5S, 5000", "2m, 120000", "2min, 120000", "1H, 3600000", "1d, 86400000"})
    void aDurationMeansTheSameInAnOptionAndInTheConfiguration(String text, long millis) {
        assertThat(new ClientOptions.TimeConverter().convert(text)).hasMillis(millis);
        assertThat(new UnitOptions.Seconds().convert(text)).isEqualTo(millis / 1000.0);
        assertThat(TimeSpan.parse(text)).hasMillis(millis);
    }

    @ParameterizedTest
    @ValueSource(strings = {"1M", "0s", "5", "-1s", "1.5h", "1w", "1000000000d"})
    void anAgeThatIsAmbiguousOrOutOfRangeIsRefused(String text) {
        assertThatThrownBy(() -> new SettingsOptions.AgeConverter().convert(text))
                .isInstanceOf(TypeConversionException.class)
                .hasMessageContaining("'" + text + "'");
    }

    @Test
    void optionsThatTakePlainNumbersTakeUnitsAsWell() {
        assertThat(new UnitOptions.Seconds().convert("0.5")).isEqualTo(0.5);
        assertThat(new UnitOptions.WholeSeconds().convert("90")).isEqualTo(90);
        assertThat(new UnitOptions.WholeSeconds().convert("2m")).isEqualTo(120);
        assertThatThrownBy(() -> new UnitOptions.WholeSeconds().convert("1500ms"))
                .hasMessageContaining("whole number of seconds");
        assertThat(new UnitOptions.Bytes().convert("1KiB")).isEqualTo(1024);
        assertThatThrownBy(() -> new UnitOptions.Bytes().convert("4GiB")).hasMessageContaining("too large");
        assertThat(new UnitOptions.HeapSize().convert("384m")).isEqualTo("384m");
        assertThat(new UnitOptions.HeapSize().convert("1GiB")).isEqualTo("1048576k");
    }

    @Test
    void aRandomSizeIsExactOrRefusedAsTooLarge() {
        for (int i = 0; i < 5_000; i++) {
            long number = random.nextLong(1_000_000_000_000_000_000L) >> random.nextInt(60);
            int power = 1 + random.nextInt(4);
            String suffix = List.of("", "i", "iB", "B").get(random.nextInt(4));
            String unit = "KMGT".charAt(power - 1) + suffix;
            String text = number
                    + " ".repeat(random.nextInt(2))
                    + (random.nextBoolean() ? unit : unit.toLowerCase(Locale.ROOT));
            BigInteger bytes = BigInteger.valueOf(suffix.equals("B") ? 1000 : 1024)
                    .pow(power)
                    .multiply(BigInteger.valueOf(number));

            if (bytes.bitLength() > 63) {
                assertThatThrownBy(() -> ByteSize.parse(text), "%s, -Dwalnut.seed=%d", text, seed)
                        .hasMessageContaining("too large");
            } else {
                assertThat(List.of(ByteSize.parse(text), ByteSize.parse(ByteSize.print(bytes.longValue()))))
                        .as("%s, -Dwalnut.seed=%d", text, seed)
                        .containsOnly(bytes.longValue());
            }
        }
    }

    @Test
    void aPrintedDurationIsParsedToTheSameValue() {
        List<Long> units = List.of(1L, 1_000L, 60_000L, 3_600_000L, 86_400_000L);
        for (int i = 0; i < 5_000; i++) {
            long number = random.nextInt(1_000_000_000) >> random.nextInt(30);
            Duration duration = Duration.ofMillis(number * units.get(random.nextInt(units.size())));

            assertThat(TimeSpan.parse(TimeSpan.print(duration)))
                    .as("-Dwalnut.seed=%d", seed)
                    .isEqualTo(duration);
        }
    }
}
