package io.walnut.spring;

import io.walnut.client.Walnut;

/** A bean of this type changes the builder of the client, for example to add an interceptor. */
@FunctionalInterface
public interface WalnutCustomizer {
    /** Called once, after the properties have been applied. */
    void customize(Walnut.Builder builder);
}
