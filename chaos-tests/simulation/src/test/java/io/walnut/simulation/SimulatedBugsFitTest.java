package io.walnut.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.jboss.byteman.check.RuleCheck;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Byteman silently plants nothing if a rule no longer fits the code. */
@Tag("full")
class SimulatedBugsFitTest {
    static Stream<Path> bugs() throws IOException {
        return Stream.concat(
                SimulatedBugsTest.bugs().stream().map(SimulatedBugsTest.BUGS::resolve), RaftBugsTest.bugs().stream());
    }

    @ParameterizedTest
    @MethodSource("bugs")
    void theRulesOfABugFitTheCode(Path bug) {
        var output = new ByteArrayOutputStream();
        var check = new RuleCheck();
        check.setPrintStream(new PrintStream(output, true, UTF_8));
        assertThat(check.addRuleFile(bug.toString())).isTrue();
        check.checkRules();

        assertThat(check.getResult().hasError() || check.getResult().hasWarning())
                .as(output.toString(UTF_8))
                .isFalse();
    }
}
