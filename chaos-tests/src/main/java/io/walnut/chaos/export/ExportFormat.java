package io.walnut.chaos.export;

import io.walnut.chaos.history.Events;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** A file format of another checker. */
public interface ExportFormat {
    /** Writes one history. */
    interface Writer extends Events.Listener, Closeable {
        /** Returns the files, which are complete when the writer is closed. */
        List<Path> files();
    }

    /** Returns the name that selects this format. */
    String name();

    /** Returns a description in one sentence: the files, and the programs that read them. */
    String text();

    /**
     * Returns the default limit of operations, which is what programs that read this format can handle. The history is cut there
     * as if all clients had stopped at that moment, which keeps a correct history correct.
     */
    long limit();

    /** Creates the files in an existing directory. Files of the same names are replaced. */
    Writer open(Path directory) throws IOException;
}
