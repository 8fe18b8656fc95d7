package io.walnut.node.raft.vote;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** Lets a member stand for election only while nothing speaks against it. Thread-safe; the caller must not hold Ratis's lock. */
final class Candidacy {
    private final List<Supplier<Optional<String>>> abstentions = new CopyOnWriteArrayList<>();
    private final List<BooleanSupplier> conditions = new CopyOnWriteArrayList<>();
    private volatile boolean allowed = true;

    void abstainWhile(Supplier<Optional<String>> reason) {
        abstentions.add(reason);
    }

    void require(BooleanSupplier condition) {
        conditions.add(condition);
    }

    Optional<String> abstention() {
        return abstentions.stream().flatMap(reason -> reason.get().stream()).findFirst();
    }

    boolean isPossible() {
        return abstention().isEmpty() && conditions.stream().allMatch(BooleanSupplier::getAsBoolean);
    }

    boolean hasChanged() {
        return allowed != isPossible();
    }

    /** Repeats a ban, because the member may have become a candidate meanwhile. */
    synchronized void enforce(LostEntryDetector.Elections elections) throws IOException {
        boolean possible = isPossible();
        if (!possible || !allowed) {
            elections.allow(possible);
        }
        allowed = possible;
    }
}
