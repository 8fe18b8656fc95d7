package io.walnut.wal.logs.command;

import io.walnut.wal.logs.MalformedException;
import java.nio.ByteBuffer;
import java.util.Optional;

/** Picks out the commands about packs without the cost of decoding appends. */
public final class PackCommands {
    // The kinds, as CommandCodec writes them.
    private static final int ARCHIVE = 32;
    private static final int SWEEP = 33;

    private PackCommands() {}

    /** Decodes a well-formed {@link Command.Archive} or {@link Command.SweepPacks}. Reads only the kind of any other command. */
    public static Optional<Command> decode(ByteBuffer source) {
        int kind = source.remaining() < 2 ? 0 : source.get(source.position() + 1);
        try {
            return kind == ARCHIVE || kind == SWEEP
                    ? Optional.of(Command.decode(source.duplicate()))
                    : Optional.empty();
        } catch (MalformedException e) {
            return Optional.empty(); // the error is reported when the command is applied
        }
    }
}
