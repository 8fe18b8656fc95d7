package io.walnut.chaos.differential;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class DifferenceTest {

    @Test
    void theManualListsExactlyTheDifferencesThatTheComparisonAccepts() throws IOException {
        String page = Files.readString(Path.of("../../docs/reference/kafka.md"));
        String list = page.substring(page.indexOf("\n## Differences\n"), page.indexOf("\n## Replicas\n"));

        assertThat(list.lines()
                        .filter(line -> line.startsWith("| ") && !line.startsWith("| name "))
                        .toList())
                .allMatch(
                        row -> row.matches("\\| `[a-z-]+` \\| [^|]+ \\| [^|]+ \\|"),
                        "has a name, a difference and a reason")
                .map(row -> row.split("`", 3)[1].replace('-', '_').toUpperCase(Locale.ROOT))
                .containsExactlyElementsOf(
                        Stream.of(Difference.values()).map(Difference::name).toList());
    }
}
