package io.walnut.node.tier;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.pack.DamagedPackException;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a member's findings over a restart, because the scrub may take months to reach a pack again. Each line has a pack's file name,
 * history id, size and checksum, and {@code damaged} or {@code unreadable}. For one thread.
 */
final class DamagedPacksFile {
    private static final Logger LOG = LoggerFactory.getLogger(DamagedPacksFile.class);
    private static final String DAMAGED = "damaged";
    private static final String REASON = "found before this node was restarted";

    private final Path file;
    private final TierProblems problems;
    private String saved = "";

    DamagedPacksFile(Path dataDirectory, TierProblems problems) {
        this.file = dataDirectory.resolve("damaged-packs");
        this.problems = problems;
    }

    void load() {
        try {
            saved = Files.exists(file) ? Files.readString(file) : "";
            for (String line : saved.lines().toList()) {
                String[] fields = line.split(" ", -1);
                problems.failed(
                        new Pack(
                                PackId.parse(fields[0]).orElseThrow(),
                                fields[1],
                                Integer.parseInt(fields[2]),
                                Integer.parseInt(fields[3])),
                        fields[4].equals(DAMAGED) ? new DamagedPackException(REASON) : new IOException(REASON));
            }
        } catch (IOException | RuntimeException e) {
            LOG.warn(
                    "{} is not usable; run 'walnut cluster scrub' to find damaged packs again: {}", file, e.toString());
        }
    }

    void saveIfChanged() throws IOException {
        Set<String> lines = new TreeSet<>();
        problems.findings()
                .forEach((pack, finding) -> lines.add(pack.id().fileName() + " " + pack.history() + " " + pack.bytes()
                        + " " + pack.crc32c() + " " + (finding.damaged() ? DAMAGED : "unreadable") + "\n"));
        String text = String.join("", lines);
        if (!text.equals(saved)) {
            DurableFiles.replace(file, StandardCharsets.UTF_8.encode(text));
            saved = text;
        }
    }
}
