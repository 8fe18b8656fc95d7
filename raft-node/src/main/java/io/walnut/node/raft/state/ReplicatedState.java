package io.walnut.node.raft.state;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;

/**
 * The deterministic state that commands change: the named logs, or something smaller in tests. One thread at a time applies,
 * captures and loads.
 */
public interface ReplicatedState {

    /**
     * Applies one command. The result must depend only on the state and the command, so there is no I/O, clock or randomness.
     * {@code command} is borrowed for the duration of the call.
     *
     * @return the encoded result
     * @throws ApplyFailedException if a bug has interrupted the command
     */
    ByteBuffer apply(long lsn, ByteBuffer command);

    /** Returns false if a member without a vote should wait before it applies this command, and ask again. Does not block. */
    default boolean mayApply(ByteBuffer command) {
        return true;
    }

    /** Returns the lowest LSN whose record may still be read, or {@code Long.MAX_VALUE} if there is none. */
    long neededLsn();

    /** Returns whether a command has the leader's time, so that no other leader can have written the same. Leaves the buffer as it is. */
    default boolean hasTime(ByteBuffer command) {
        return true;
    }

    /** Returns the version that a program must support to apply further commands. Any thread may call this, and it does not block. */
    default int version() {
        return 1;
    }

    /** See {@code LogStateMachine.supports}. Does not block. */
    default boolean supports(int feature) {
        return version() >= feature;
    }

    /** Writes the state. */
    void save(OutputStream out) throws IOException;

    /** The state at one moment. Another thread writes it while commands are applied, and then closes it. */
    interface Capture extends AutoCloseable {
        /** Returns an LSN below which the captured state needs no record. */
        long neededLsn();

        /** Links the files that the saved state refers to into a directory, and returns their names. */
        List<String> linkFilesInto(Path directory) throws IOException;

        void writeTo(OutputStream out) throws IOException;

        @Override
        void close();
    }

    /** Captures the state for a snapshot. The default saves it into the heap, so a state that can be large must override this. */
    default Capture capture() throws IOException {
        long neededLsn = neededLsn();
        var saved = new ByteArrayOutputStream();
        save(saved);
        return new Capture() {
            @Override
            public long neededLsn() {
                return neededLsn;
            }

            @Override
            public List<String> linkFilesInto(Path directory) {
                return List.of();
            }

            @Override
            public void writeTo(OutputStream out) throws IOException {
                saved.writeTo(out);
            }

            @Override
            public void close() {}
        };
    }

    /** Replaces the state with a saved one. */
    void load(ByteBuffer image) throws IOException;

    /** Replaces the state with the one in a stream. The default buffers it, so a state that can be large must override this. */
    default void load(InputStream image) throws IOException {
        load(ByteBuffer.wrap(image.readAllBytes()));
    }

    /** Like {@link #load(InputStream)}, for a state whose files are in the directory of its snapshot. */
    default void load(InputStream image, Path snapshot) throws IOException {
        load(image);
    }
}
