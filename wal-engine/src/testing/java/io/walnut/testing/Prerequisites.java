package io.walnut.testing;

import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Assumptions;

/** For tests that need more than a JDK. */
public final class Prerequisites {
    private static final String REQUIRED = "walnut.require-tools";

    private Prerequisites() {}

    /** Calls {@link #missing} unless the prerequisite is present. */
    public static void require(boolean present, String message) {
        if (!present) {
            missing(message);
        }
    }

    /**
     * Skips the test, or fails it with {@code -Dwalnut.require-tools}. Call this from the test or from a {@code @BeforeEach} method:
     * the tests of a class whose {@code @BeforeAll} method aborts are not counted as skipped.
     *
     * @param message what is missing, and how to get it
     * @return never; the type lets the call stand where a value is expected
     */
    @SuppressWarnings("TypeParameterUnusedInFormals")
    public static <T> T missing(String message) {
        if (Boolean.getBoolean(REQUIRED)) {
            return Assertions.fail(message + " (" + REQUIRED + " is set)");
        }
        System.err.println("skipped: " + message);
        return Assumptions.abort(message);
    }
}
