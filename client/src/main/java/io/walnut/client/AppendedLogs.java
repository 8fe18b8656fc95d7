package io.walnut.client;

/**
 * Intentionally empty. A released version of {@link Walnut} has this superclass, and API compatibility checkers such as japicmp report
 * the removal of a direct superclass as a breaking change, even if it is package-private.
 */
abstract class AppendedLogs {}
