package io.walnut.simulation.model;

import io.walnut.wal.logs.command.Command;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * The situations that some runs have met. A situation is an {@link Operation} on a topic that holds a {@link Trait} at that moment, such as
 * "ABORT with DELETED". A command that the state has accepted is one, too.
 */
public final class Situations {
    private final Set<String> met = new HashSet<>();

    public void arose(Operation operation, Set<Trait> traits) {
        traits.forEach(trait -> met.add(name(operation, trait)));
    }

    void accepted(Command command) {
        met.add(command.kind());
    }

    /** Adds what another process has {@linkplain #met met}. */
    public void addAll(Collection<String> names) {
        met.addAll(names);
    }

    public Set<String> met() {
        return new TreeSet<>(met);
    }

    public List<String> missing() {
        return all().stream().filter(name -> !met.contains(name)).toList();
    }

    public static List<String> all() {
        Stream<String> commands = Stream.of(Command.class.getPermittedSubclasses())
                .map(Class::getSimpleName)
                .filter(kind -> !kind.equals("Alter")) // only LogStore writes it
                .filter(kind -> !kind.matches("Import.*|FinishRestore")); // RestoredCopy has a cluster of its own
        Stream<String> pairs = Stream.of(Operation.values())
                .flatMap(operation -> Stream.of(Trait.values())
                        .filter(trait -> trait != Trait.DELETED || operation.reachesDeletedLogs())
                        .map(trait -> name(operation, trait)));
        return Stream.concat(commands, pairs).toList();
    }

    private static String name(Operation operation, Trait trait) {
        return operation + " with " + trait;
    }
}
