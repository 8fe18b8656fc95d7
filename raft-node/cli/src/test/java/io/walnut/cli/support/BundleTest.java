package io.walnut.cli.support;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class BundleTest {
    private static Map<String, Integer> sizes(Bundle bundle) throws IOException {
        Map<String, Integer> sizes = new HashMap<>();
        try (ZipInputStream zip = new ZipInputStream(new ByteArrayInputStream(bundle.zip(Instant.EPOCH)))) {
            for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                sizes.put(entry.getName(), zip.readAllBytes().length);
            }
        }
        return sizes;
    }

    @Test
    void namesFromANodeStayInItsDirectory() throws IOException {
        Bundle bundle = new Bundle();
        bundle.add("node", "node-../x", Map.of("../../y", "", "..", "", "", ""), null);

        assertThat(sizes(bundle))
                .containsOnlyKeys(
                        "walnut-support/manifest.json",
                        "walnut-support/node-.._x/_._.._y",
                        "walnut-support/node-.._x/_.",
                        "walnut-support/node-.._x/_");
    }

    @Test
    void whatANodeSendsBeyondTheLimitIsCut() throws IOException {
        String large = " ".repeat(Bundle.MOST_SOURCE_BYTES * 3 / 4);
        Bundle bundle = new Bundle();
        bundle.add("node", "n", Map.of("a", large, "b", large), null);

        assertThat(sizes(bundle))
                .containsEntry("walnut-support/n/a", large.length())
                .containsEntry("walnut-support/n/b", Bundle.MOST_SOURCE_BYTES / 4 + "\n[cut]\n".length());
    }
}
