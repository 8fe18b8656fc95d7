package io.walnut.cli;

/**
 * A command that another module adds to the program: an object annotated with picocli's {@code @Command}, found by
 * {@link java.util.ServiceLoader}.
 */
public interface PluginCommand {}
