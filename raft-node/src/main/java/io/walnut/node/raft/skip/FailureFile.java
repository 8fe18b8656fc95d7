package io.walnut.node.raft.skip;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.walnut.node.files.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** The file {@code failed-entry}, with one line: the last entry that has thrown at this member, and its {@link EntryReport}. */
final class FailureFile {
    private final Path file;

    FailureFile(Path groupDirectory) {
        this.file = groupDirectory.resolve("failed-entry");
    }

    EntryReport read(long index) throws IOException {
        try {
            String line = new String(Files.readAllBytes(file), US_ASCII);
            if (line.equals(line(index, EntryReport.FAILED_AT_ITS_LEADER))) {
                return EntryReport.FAILED_AT_ITS_LEADER;
            }
            return line.equals(line(index, EntryReport.FAILED)) ? EntryReport.FAILED : EntryReport.NOT_TRIED;
        } catch (NoSuchFileException e) {
            return EntryReport.NOT_TRIED;
        }
    }

    /** Keeps the first report of an entry, because a member that restarts no longer leads in the entry's term. Durable on return. */
    void write(long index, EntryReport report) throws IOException {
        if (read(index) == EntryReport.NOT_TRIED) {
            DurableFiles.replace(file, US_ASCII.encode(line(index, report)));
        }
    }

    private static String line(long index, EntryReport report) {
        return index + " " + report + "\n";
    }
}
