package io.walnut.node.config;

import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.Optional;

/** Finds the known name that a misspelled one probably stands for. */
final class Nearest {
    private Nearest() {}

    /** Returns the most similar known name, or nothing if even that one has little in common with {@code name}. */
    static Optional<String> of(String name, Collection<String> known) {
        return closest(name, known)
                .filter(candidate -> distance(name, candidate) <= Math.max(3, candidate.length() * 2 / 3));
    }

    /** Returns the known name of which {@code name} is very likely a misspelling, if there is one. */
    static Optional<String> misspelled(String name, Collection<String> known) {
        return closest(name, known).filter(candidate -> distance(name, candidate) <= 3);
    }

    private static Optional<String> closest(String name, Collection<String> known) {
        return known.stream()
                .min(Comparator.comparingInt((String candidate) -> distance(name, candidate))
                        .thenComparing(Comparator.naturalOrder()));
    }

    /** Returns the Levenshtein distance: the fewest insertions, deletions and replacements that turn one text into the other. */
    static int distance(String from, String to) {
        // After each round, row[j] is the distance between the characters of `from` seen so far and the first j of
        // `to`.
        int[] row = new int[to.length() + 1];
        Arrays.setAll(row, j -> j);
        for (int i = 0; i < from.length(); i++) {
            int diagonal = row[0]++;
            for (int j = 1; j < row.length; j++) {
                int replaced = diagonal + (from.charAt(i) == to.charAt(j - 1) ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.min(replaced, Math.min(row[j], row[j - 1]) + 1);
            }
        }
        return row[to.length()];
    }
}
