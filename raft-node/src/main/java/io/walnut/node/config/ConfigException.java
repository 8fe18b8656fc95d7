package io.walnut.node.config;

/** Thrown if the configuration is invalid. The message tells the user what to correct. */
public final class ConfigException extends Exception {
    private static final long serialVersionUID = 1L;

    public ConfigException(String message) {
        super(message);
    }
}
