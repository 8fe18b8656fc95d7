package io.walnut.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Everything that the gate leaves out is in a slice of {@code .ci/long}. No module sees all test classes, so this reads the sources. */
class SlicesTest {
    private final String slices;

    SlicesTest() throws IOException {
        slices = Files.readString(Path.of("../.ci/slices"))
                .replaceAll("(?m)^#.*", "")
                .replaceAll("\n +", " ");
    }

    @ParameterizedTest
    @ValueSource(strings = {"slow", "kubernetes"})
    void everyTestWithTheTagIsInASliceAndEverySelectorFindsOne(String tag) throws IOException {
        List<String> tests = new ArrayList<>();
        for (File source : files(new File(".."), ".java").toList()) {
            tests.addAll(taggedTests(source, "@Tag(\"" + tag + "\")"));
        }
        tests.removeIf(test -> test.startsWith("PlantedBugsTest#")); // the slices of bugs run it
        List<String> selectors = names(tag);

        assertThat(tests)
                .isNotEmpty()
                .filteredOn(test -> selectors.stream().noneMatch(selector -> selects(selector, test)))
                .as("tests to add to .ci/slices")
                .isEmpty();
        assertThat(selectors)
                .filteredOn(selector -> tests.stream().noneMatch(test -> selects(selector, test)))
                .as("words to remove from .ci/slices")
                .isEmpty();
    }

    @Test
    void everyPlantedBugIsInOneSlice() {
        assertThat(files(new File("../chaos-tests/src/test/resources/bugs"), ".btm")
                        .map(rule -> rule.getName().replace(".btm", "")))
                .as("the bugs of .ci/slices")
                .containsExactlyInAnyOrderElementsOf(names("bugs"));
    }

    @Test
    void everyPartOfTheSimulatedBugsIsInOneSlice() {
        List<String> parts = find("SimulatedBugsTest -Dwalnut.part=(\\S+)", slices);
        assertThat(parts)
                .isNotEmpty()
                .isEqualTo(IntStream.rangeClosed(1, parts.size())
                        .mapToObj(part -> part + "/" + parts.size())
                        .toList());
    }

    @Test
    void everySuiteOfRatisIsInOneSlice() throws IOException {
        String suites = find("<ratis.suites>([^<]*)", Files.readString(Path.of("../raft-node/pom.xml")))
                .getFirst();
        assertThat(names("ratis")).containsExactlyInAnyOrderElementsOf(find("(\\w+)", suites));
    }

    @Test
    void slicesHaveDistinctNames() {
        assertThat(find("(?m)^(\\S+)", slices)).doesNotHaveDuplicates();
    }

    @Test
    void everySubjectNamesASliceAndPathsThatExist() throws IOException {
        String subjects = Files.readString(Path.of("../.ci/subjects")).replaceAll("(?m)^#.*", "");
        assertThat(find("(?m)^(\\S+)", subjects))
                .isNotEmpty()
                .allMatch(name -> find("(?m)^(\\S+)", slices).stream().anyMatch(slice -> selects(name, slice)));
        assertThat(find(" (\\S+)", subjects)).allMatch(path -> Files.exists(Path.of("..", path)));
    }

    @Test
    void everyStepOfTheGateIsAJobOfTheWorkflow() throws IOException {
        String steps = find("(?m)^steps=\\((.*)\\)", Files.readString(Path.of("../.ci/run")))
                .getFirst();
        assertThat(Path.of("../.github/workflows/ci.yml"))
                .content()
                .contains("step: [" + steps.replace(" ", ", ") + "]");
    }

    private List<String> names(String kind) {
        return find("(?m)^\\S+ +" + kind + "( .*)", slices).stream()
                .flatMap(words -> find(" (\\w\\S*)", words).stream())
                .toList();
    }

    private static boolean selects(String selector, String test) {
        return test.startsWith(selector + "#") || test.matches(selector.replace("*", ".*"));
    }

    /** Returns CLASS#METHOD for each test that has the annotation, or whose class has it. */
    private static List<String> taggedTests(File source, String annotation) throws IOException {
        String text = Files.readString(source.toPath());
        if (!text.contains(annotation)) {
            return List.of();
        }
        String marker = text.contains("\n" + annotation) ? "@(?:\\w*Test|TestFactory)\\b" : Pattern.quote(annotation);
        List<String> methods = find("(?s)" + marker + ".*?\n +(?:public )?(?:void|\\w+<Dynamic\\w+>) (\\w+)\\(", text);
        assertThat(methods).as("the tests with %s in %s", annotation, source).isNotEmpty();
        return methods.stream()
                .map(method -> source.getName().replace(".java", "#" + method))
                .toList();
    }

    private static Stream<File> files(File directory, String suffix) {
        return Stream.of(Objects.requireNonNull(directory.listFiles()))
                .filter(file -> !file.getName().matches("\\..*|main|target|node_modules|walnut-local"))
                .flatMap(file -> file.isDirectory() ? files(file, suffix) : Stream.of(file))
                .filter(file -> file.getName().endsWith(suffix));
    }

    private static List<String> find(String regex, String text) {
        return Pattern.compile(regex)
                .matcher(text)
                .results()
                .map(match -> match.group(1))
                .toList();
    }
}
