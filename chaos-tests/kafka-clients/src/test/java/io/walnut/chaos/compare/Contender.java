package io.walnut.chaos.compare;

import java.util.Locale;

/** A server together with the client that drives it. */
enum Contender {
    WALNUT("Walnut with Kafka's clients; a majority syncs each record"),
    WALNUT_NATIVE("Walnut with its own client; a majority syncs each record"),
    KAFKA("Kafka, which by default acknowledges records before they are on a disk"),
    KAFKA_SYNC("Kafka with a sync after every write");

    final String description;

    Contender(String description) {
        this.description = description;
    }

    boolean isWalnut() {
        return this == WALNUT || this == WALNUT_NATIVE;
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
