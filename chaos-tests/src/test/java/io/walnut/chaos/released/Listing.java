package io.walnut.chaos.released;

import com.google.common.collect.SortedSetMultimap;
import com.google.common.collect.TreeMultimap;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiPredicate;

/** Names that users depend on, by subject. In a file, the names of a subject are the indented lines below it. */
public final class Listing {
    private static final String INDENT = "  ";

    private final SortedSetMultimap<String, String> names = TreeMultimap.create();

    /** Returns whether this run records a release, instead of checking against the last one. */
    static boolean isRecording() {
        return "write".equals(System.getProperty("walnut.released"));
    }

    static Listing read(Path file) throws IOException {
        var listing = new Listing();
        String subject = "";
        for (String line : Files.readAllLines(file)) {
            if (line.startsWith(INDENT)) {
                listing.add(subject, line.strip());
            } else {
                subject = line;
            }
        }
        return listing;
    }

    void write(Path file) throws IOException {
        List<String> lines = new ArrayList<>();
        names.asMap().forEach((subject, all) -> {
            lines.add(subject);
            all.forEach(name -> lines.add(INDENT + name));
        });
        Files.write(file, lines);
    }

    void add(String subject, String name) {
        names.put(subject, name.strip());
    }

    boolean has(String subject, String name) {
        return names.containsEntry(subject, name);
    }

    /** Returns each name that matches, behind its subject. */
    List<String> select(BiPredicate<String, String> matches) {
        return names.entries().stream()
                .filter(each -> matches.test(each.getKey(), each.getValue()))
                .map(each -> each.getKey() + ": " + each.getValue())
                .toList();
    }

    List<String> missingIn(Listing other) {
        return select((subject, name) -> !other.has(subject, name));
    }
}
