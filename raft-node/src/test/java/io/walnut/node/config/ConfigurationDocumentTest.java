package io.walnut.node.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class ConfigurationDocumentTest {
    @Test
    void everyKeyStandsInTheDocumentWithItsDefault() throws Exception {
        String document = Files.readString(Path.of("../docs/reference/configuration.md"));

        for (Setting<?> setting : Settings.ALL) {
            String fallback = setting.fallback() == null ? "must be given" : "`" + setting.fallback() + "`";
            assertThat(document).contains("| `" + setting.key() + "` | " + fallback + " |");
        }
    }

    @Test
    void aNodeDoesNotWarnOfADocumentedVariable() throws Exception {
        String document = Files.readString(Path.of("../docs/reference/configuration.md"));

        assertThat(Pattern.compile("(?m)^\\| `(WALNUT_\\w+)` \\|")
                        .matcher(document)
                        .results()
                        .map(row -> row.group(1)))
                .isNotEmpty()
                .isSubsetOf(Settings.OTHER_VARIABLES);
    }
}
