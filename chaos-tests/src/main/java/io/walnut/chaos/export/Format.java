package io.walnut.chaos.export;

import java.io.IOException;
import java.nio.file.Path;

/** A {@link Form} made of its parts. */
record Format(String name, String text, long limit, Opener opener) implements Form {
    interface Opener {
        Writer open(Path directory) throws IOException;
    }

    @Override
    public Writer open(Path directory) throws IOException {
        return opener.open(directory);
    }
}
