package io.walnut.chaos.export;

import java.io.IOException;
import java.nio.file.Path;

/** A {@link ExportFormat} made of its parts. */
record SimpleExportFormat(String name, String text, long limit, Opener opener) implements ExportFormat {
    interface Opener {
        Writer open(Path directory) throws IOException;
    }

    @Override
    public Writer open(Path directory) throws IOException {
        return opener.open(directory);
    }
}
