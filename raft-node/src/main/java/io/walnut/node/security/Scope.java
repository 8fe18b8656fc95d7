package io.walnut.node.security;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** One log, or all logs whose names begin with a prefix. */
public record Scope(String name, boolean isPrefix) {
    /** The logs below this prefix hold the state of the Kafka port. */
    public static final String INTERNAL = "_kafka/";

    /** With this prefix, the name of a Kafka group is checked like that of a log. */
    public static final String GROUPS = INTERNAL + "groups/";

    /** With this prefix, a transactional id is checked like the name of a log. */
    public static final String TRANSACTIONAL_IDS = INTERNAL + "transactions/";

    static final Scope ALL = new Scope("", true);

    public boolean contains(String log) {
        return isPrefix ? log.startsWith(name) : log.equals(name);
    }

    /** Returns the parts of some scopes that lie below a prefix, in the order of names and without overlaps. */
    static List<Scope> below(String prefix, Stream<Scope> scopes) {
        List<Scope> parts = new ArrayList<>();
        scopes.map(scope -> scope.isPrefix && scope.contains(prefix) ? new Scope(prefix, true) : scope)
                .filter(scope -> scope.name.startsWith(prefix))
                .sorted(Comparator.comparing(Scope::name).thenComparing(scope -> !scope.isPrefix))
                .forEachOrdered(scope -> {
                    if (parts.isEmpty() || !parts.getLast().contains(scope.name)) {
                        parts.add(scope);
                    }
                });
        return parts;
    }
}
