package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** The reasons that the manual gives for refusing one command, or one part of it. It does not say which of several is reported. */
final class Grounds {
    private final Set<Reason> possible = EnumSet.noneOf(Reason.class);
    private boolean compelling;

    /** Demands a refusal if the condition holds. */
    Grounds must(boolean condition, Reason... anyOf) {
        compelling |= condition;
        return may(condition, anyOf);
    }

    /** Allows a refusal if the condition holds. */
    Grounds may(boolean condition, Reason... anyOf) {
        if (condition) {
            possible.addAll(List.of(anyOf));
        }
        return this;
    }

    Grounds and(Grounds other) {
        compelling |= other.compelling;
        possible.addAll(other.possible);
        return this;
    }

    /** The rejection is null after a success. */
    void judge(Result.Rejection rejection, Object subject) {
        if (rejection == null) {
            check(!compelling, "what must be refused is refused", () -> subject + " succeeds, expected " + possible);
        } else {
            check(
                    possible.contains(rejection.reason()),
                    "each refusal has a reason",
                    () -> subject + " gets " + rejection + ", expected " + (possible.isEmpty() ? "success" : possible));
        }
    }
}
