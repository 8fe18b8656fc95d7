package io.walnut.deploy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URLDecoder;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the links in Markdown files, and the pages of the manual that other files mention. Does not check URLs. */
class DocumentLinksTest {
    private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();

    /** The build copies this directory next to the manual, so its links may also start at the root. */
    private static final String DISTRIBUTION = "deploy/src/distribution";

    private static final Set<String> GENERATED = Set.of(".git", "target", "node_modules");
    /** Where chaos runs and local clusters put their files by default. */
    private static final Set<String> GENERATED_IN_ROOT = Set.of("store", "walnut-local");

    private static final long LARGEST_SOURCE_BYTES = 1 << 20;

    private static final Pattern CODE_BLOCK = Pattern.compile("(?ms)^ *(`{3,}|~{3,}).*?\\n *\\1");
    private static final Pattern CODE_SPAN = Pattern.compile("(?s)(`+).+?\\1");
    /** An inline link or image, the definition of a reference, or an attribute in HTML. */
    private static final Pattern LINK =
            Pattern.compile("(?m)(?:]\\(\\s*<?|^\\[[^]^]+]: +<?|\\b(?:href|src)=\")([^\\s)>\"]+)");

    private static final Pattern URL = Pattern.compile("[a-zA-Z][a-zA-Z0-9+.-]*:.*");
    private static final Pattern HEADING = Pattern.compile("(?m)^#{1,6} +(.+?)(?: +#+)? *$");
    private static final Pattern MENTION = Pattern.compile("\\b(docs/[\\w./-]+\\.md(?:#[\\w-]+)?)");

    private final Map<Path, Set<String>> anchorsByPage = new HashMap<>();

    @Test
    void noLinkIsDead() throws IOException {
        assertThat(ROOT.resolve("docs/internals/architecture.md")).exists();

        assertThat(deadLinks(ROOT)).isEmpty();
    }

    @Test
    void plantedDeadLinksAreFound(@TempDir Path root) throws IOException {
        // The name of the folder is a variable, or this file would itself mention pages that do not exist.
        String docs = "docs";
        Files.createDirectory(root.resolve(docs));
        Files.writeString(root.resolve(docs).resolve("page.md"), """
                # What `log_level` does, and [why](../README.md)?
                ## Twice
                ## Twice
                ```
                # Comment
                [in a block](nowhere.md)
                ```
                """);
        Files.writeString(root.resolve("README.md"), """
                # Top
                [good](#top), [good](DOCS/page.md#what-log_level-does-and-why), [good](DOCS/page.md#twice-1), [good](DOCS),
                [good](https://example.org/page.md), `[in code](nowhere.md)`,
                [a text over
                two lines](gone.md), ![image](gone.png), [anchor](#Top), [`code`](DOCS/page.md#comment), <img src="gone.svg">

                [reference]: DOCS/page.md#twice-2
                """.replace("DOCS", docs));
        Files.writeString(
                root.resolve("script"),
                "# See DOCS/page.md#twice, DOCS/page.md#once and DOCS/gone.md.".replace("DOCS", docs));

        assertThat(deadLinks(root))
                .containsExactlyInAnyOrder(
                        "README.md: gone.md",
                        "README.md: gone.png",
                        "README.md: gone.svg",
                        "README.md: #Top",
                        "README.md: " + docs + "/page.md#comment",
                        "README.md: " + docs + "/page.md#twice-2",
                        "script: " + docs + "/page.md#once",
                        "script: " + docs + "/gone.md");
    }

    /** Returns a line of the form {@code file: link} for each dead link. */
    private Set<String> deadLinks(Path root) throws IOException {
        Set<String> dead = new HashSet<>();
        for (Path file : files(root)) {
            String name = root.relativize(file).toString();
            if (name.endsWith(".md")) {
                String prose = CODE_SPAN.matcher(withoutCodeBlocks(file)).replaceAll("");
                for (String link : found(LINK, prose)) {
                    boolean alive = URL.matcher(link).matches()
                            || exists(file, link)
                            || (name.startsWith(DISTRIBUTION) && exists(root.resolve("README.md"), link));
                    if (!alive) {
                        dead.add(name + ": " + link);
                    }
                }
            }
            String text = Files.readString(file, ISO_8859_1); // this encoding accepts binary files too
            if (!text.contains("docs/")) {
                continue;
            }
            for (String page : found(MENTION, text)) {
                if (!exists(root.resolve("README.md"), page)) {
                    dead.add(name + ": " + page);
                }
            }
        }
        return dead;
    }

    private boolean exists(Path from, String link) throws IOException {
        String[] parts = URLDecoder.decode(link.replace("+", "%2B"), UTF_8).split("#", 2);
        Path target = parts[0].isEmpty() ? from : from.resolveSibling(parts[0]).normalize();
        return Files.exists(target)
                && (parts.length == 1
                        || !target.toString().endsWith(".md")
                        || anchors(target).contains(parts[1]));
    }

    /** GitHub's rules: lower case, no punctuation except - and _, a hyphen for each space, and a number after a repeated heading. */
    private Set<String> anchors(Path page) throws IOException {
        Set<String> known = anchorsByPage.get(page);
        if (known != null) {
            return known;
        }
        Set<String> anchors = new HashSet<>();
        for (String heading : found(HEADING, withoutCodeBlocks(page))) {
            String anchor = heading.replaceAll("]\\([^)]*\\)", "")
                    .toLowerCase(Locale.ROOT)
                    .replaceAll("[^\\p{L}\\p{M}\\p{N}_ -]", "")
                    .replace(' ', '-');
            String unique = anchor;
            for (int repeat = 1; !anchors.add(unique); repeat++) {
                unique = anchor + "-" + repeat;
            }
        }
        anchorsByPage.put(page, anchors);
        return anchors;
    }

    private static String withoutCodeBlocks(Path page) throws IOException {
        return CODE_BLOCK.matcher(Files.readString(page)).replaceAll("");
    }

    private static List<String> found(Pattern pattern, String text) {
        return pattern.matcher(text).results().map(match -> match.group(1)).toList();
    }

    /** Walks the directories instead of asking Git, so that the test also runs in an unpacked source archive. */
    private static List<Path> files(Path root) throws IOException {
        List<Path> files = new ArrayList<>();
        Files.walkFileTree(root, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
                boolean generated = !directory.equals(root)
                        && (GENERATED.contains(directory.getFileName().toString())
                                || GENERATED_IN_ROOT.contains(
                                        root.relativize(directory).toString()));
                return generated ? FileVisitResult.SKIP_SUBTREE : FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                if (attributes.isRegularFile() && attributes.size() <= LARGEST_SOURCE_BYTES) {
                    files.add(file);
                }
                return FileVisitResult.CONTINUE;
            }
        });
        return files;
    }
}
