package io.walnut.wal.logs;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class LogNameTest {
    @Test
    void aProblemQuotesTheNameWithoutItsControlCharacters() {
        assertThat(LogName.problem("a b~\u007f\u001b\u00e9")).get().asString().contains("a b~???");
    }
}
