package io.walnut.node.kafka.wire;

/** Closes the connection of a request that has no suitable response. The node logs the message. */
public final class CloseConnectionException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public CloseConnectionException(String reason) {
        super(reason, null, false, false);
    }
}
