package io.walnut.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.util.List;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What the distribution contains, according to its description: it is packed after these tests. */
class DistributionTest {
    private static final Path ROOT = Path.of("..");
    private static final Pattern INCLUDE = Pattern.compile("<include>([^<]+)</include>");
    private static final Pattern LINK = Pattern.compile("]\\(([^)#:]+)[^):]*\\)");

    private static List<String> groups(Pattern pattern, Path file) throws IOException {
        return pattern.matcher(Files.readString(file))
                .results()
                .map((MatchResult match) -> match.group(1))
                .toList();
    }

    @Test
    void everyPageThatItsReadmeLinksIsIncluded() throws Exception {
        List<String> included = groups(INCLUDE, Path.of("src", "assembly", "contents.xml"));
        List<String> pages = groups(LINK, Path.of("src", "distribution", "README.md"));
        assertThat(pages)
                .contains("docs/operate/operations.md", "docs/develop/engine.md")
                .allSatisfy(page -> {
                    assertThat(ROOT.resolve(page)).exists();
                    assertThat(included)
                            .as(page)
                            .anyMatch(glob -> FileSystems.getDefault()
                                    .getPathMatcher("glob:" + glob)
                                    .matches(Path.of(page)));
                });
    }

    @Test
    void everyFileThatTheManualLinksIsIncluded() throws Exception {
        Path root = ROOT.toAbsolutePath().normalize();
        List<PathMatcher> included = groups(INCLUDE, Path.of("src", "assembly", "contents.xml")).stream()
                .map(glob -> FileSystems.getDefault().getPathMatcher("glob:" + glob))
                .toList();
        var linked = new TreeSet<Path>();
        try (Stream<Path> files = Files.walk(root.resolve("docs"))) {
            for (Path page :
                    files.filter(file -> file.toString().endsWith(".md")).toList()) {
                groups(LINK, page)
                        .forEach(link -> linked.add(
                                root.relativize(page.resolveSibling(link).normalize())));
            }
        }
        linked.remove(Path.of("README.md")); // the distribution has its own

        assertThat(linked)
                .isNotEmpty()
                .filteredOn(file -> included.stream().noneMatch(glob -> glob.matches(file)))
                .isEmpty();
    }
}
