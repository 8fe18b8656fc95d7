package io.walnut.node.config;

/** The text of a value, and where it was found. */
public record Found(String text, Origin origin) {}
