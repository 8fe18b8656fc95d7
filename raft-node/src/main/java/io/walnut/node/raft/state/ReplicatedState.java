package io.walnut.node.raft.state;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;

/**
 * The deterministic state that commands change: the named logs, or something smaller in tests. One thread applies, saves and
 * loads.
 */
public interface ReplicatedState {

    /**
     * Applies one command. The result must depend only on the state and the command, so there is no I/O, clock or randomness.
     * {@code command} is borrowed for the duration of the call.
     *
     * @return the encoded result
     */
    ByteBuffer apply(long lsn, ByteBuffer command);

    /** Returns the lowest LSN whose record may still be read, or {@code Long.MAX_VALUE} if there is none. */
    long neededLsn();

    /** Writes the state. The same state always results in the same bytes. */
    void save(OutputStream out) throws IOException;

    /** Replaces the state with a saved one. */
    void load(ByteBuffer image) throws IOException;

    /** Replaces the state with the one in a stream. The default buffers it, so a state that can be large must override this. */
    default void load(InputStream image) throws IOException {
        load(ByteBuffer.wrap(image.readAllBytes()));
    }
}
