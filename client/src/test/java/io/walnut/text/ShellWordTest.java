package io.walnut.text;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ShellWordTest {
    @Test
    void onlyWhatAShellWouldChangeIsQuoted() {
        assertThat(ShellWord.of("--dir=/srv/a-1_b.c")).isEqualTo("--dir=/srv/a-1_b.c");
        for (String text : new String[] {"", "a b", "~a", "=a", "$a", "a*", "a;b", "#a", "a\nb", "a\\", "\"a\""}) {
            assertThat(ShellWord.of(text)).isEqualTo("'" + text + "'");
        }
        assertThat(ShellWord.of("it's")).isEqualTo("'it'\\''s'");
    }
}
