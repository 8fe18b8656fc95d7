package io.walnut.node.config;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NearestTest {
    @ParameterizedTest
    @CsvSource({
        "'', '', 0",
        "port, port, 0",
        "'', port, 4",
        "port, sort, 1",
        "port, prt, 1",
        "port, prot, 2",
        "data-dir, tls.dir, 5",
        "peers, speer, 2"
    })
    void theDistanceCountsInsertionsDeletionsAndReplacements(String one, String other, int edits) {
        assertThat(Nearest.distance(one, other)).isEqualTo(edits);
        assertThat(Nearest.distance(other, one)).isEqualTo(edits);
    }
}
