package io.walnut.chaos.differential;

/**
 * Something that a client does, at either system.
 *
 * @param weight how often it is chosen
 */
record Step(String name, int weight, Kind kind, Action action) {

    enum Kind {
        /** Changes nothing, so it is repeated for a while if the answers differ. */
        QUERY,
        CHANGE,
        /** A change that Kafka's broker learns from its controller. */
        METADATA,
        /** Like {@link #METADATA}, but never by the restricted user. */
        OPERATOR,
        /** Waits, so both systems do it at the same time. Never by the restricted user. */
        WAIT
    }

    interface Action {
        void run(ClientState client) throws Exception;
    }
}
