package io.walnut.node.kafka.wire;

/** Thrown by a handler that must not block, before its request has had any effect. The request is then handled again in a thread that may. */
public final class WouldBlockException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public WouldBlockException() {
        super(null, null, false, false);
    }
}
