package io.walnut.node.simulation;

import java.util.function.Supplier;

/** A broken promise. Shrinking keeps a shorter run only if it breaks the same rule. */
public final class BrokenRule extends AssertionError {
    private static final long serialVersionUID = 1;

    final String rule;

    public BrokenRule(String rule, String details) {
        super(rule + ": " + details);
        this.rule = rule;
    }

    public static void check(boolean holds, String rule, Supplier<String> details) {
        if (!holds) {
            throw new BrokenRule(rule, details.get());
        }
    }
}
