package io.walnut.chaos.compare;

import java.util.Locale;

/** A server together with the client that drives it. */
enum Contender {
    /** Walnut with Kafka's clients and tools. */
    WALNUT,
    /** Walnut with its own client. */
    WALNUT_NATIVE,
    /** Kafka, which by default acknowledges records before they are on a disk. */
    KAFKA,
    /** Kafka with a sync after every write. */
    KAFKA_SYNC;

    boolean isWalnut() {
        return this == WALNUT || this == WALNUT_NATIVE;
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
