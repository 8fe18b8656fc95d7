package io.walnut.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.node.raft.snapshot.SnapshotFile;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.logs.IndexMaintenance;
import java.io.IOException;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Describes one backup. Stored as the line {@code walnut-backup VERSION SHA256} and the JSON that the hash covers.
 *
 * <p>{@code VERSION} is 2 if the backup contains index files, and 1 otherwise. A program refuses a version that it does not know. The
 * fields of the JSON are the components of this record. The copies of index files are not backed up; a restored node writes them again.
 *
 * @param history tells clusters with the same id apart; empty if the cluster has none yet
 * @param completeMs it has all that was acknowledged before this time
 * @param files the image, the segments in order, and the index files
 */
record Backup(String id, String cluster, String history, String node, long completeMs, List<Stored> files) {
    private static final int VERSION = 2;
    private static final Pattern FORM = Pattern.compile("(?s)walnut-backup ([1-9]\\d{0,8}) (\\S*)\n(.*)");
    private static final ObjectMapper JSON = new ObjectMapper();

    /**
     * One file.
     *
     * @param toLsn exclusive; 0 unless the file is a segment
     * @param blocks the hashes of its parts, in order
     */
    record Stored(SnapshotFile file, long fromLsn, long toLsn, List<String> blocks) {
        Stored {
            blocks = List.copyOf(blocks);
            if (!blocks.stream().allMatch(Archive.HASH.asMatchPredicate())) {
                throw new IllegalArgumentException("a block of " + file.name() + " is not named by a hash");
            }
        }
    }

    Backup {
        files = List.copyOf(files);
    }

    /** Returns whether a later backup with this history can be of the same cluster. */
    boolean precedes(String laterHistory) {
        return history.isEmpty() || history.equals(laterHistory);
    }

    List<Stored> segments() {
        return files.stream().skip(1).filter(stored -> !isIndexFile(stored)).toList();
    }

    private static boolean isIndexFile(Stored stored) {
        return IndexMaintenance.isFileName(stored.file.name());
    }

    long bytes() {
        return files.stream().mapToLong(stored -> stored.file.bytes()).sum();
    }

    List<String> blocks() {
        return files.stream()
                .flatMap(stored -> stored.blocks.stream())
                .distinct()
                .toList();
    }

    byte[] encode() throws IOException {
        String json = JSON.writeValueAsString(this) + "\n";
        int version = files.stream().anyMatch(Backup::isIndexFile) ? VERSION : 1; // older programs can read the others
        return ("walnut-backup " + version + " " + Archive.hash(json.getBytes(UTF_8)) + "\n" + json).getBytes(UTF_8);
    }

    static Backup decode(BackupId id, byte[] bytes) throws IOException {
        Matcher parts = FORM.matcher(new String(bytes, UTF_8));
        if (!parts.matches() || !Archive.hash(parts.group(3).getBytes(UTF_8)).equals(parts.group(2))) {
            throw new DamagedBackupException("the description of backup " + id + " does not match its checksum");
        }
        if (Integer.parseInt(parts.group(1)) > VERSION) {
            throw new UnsupportedVersionException("backup " + id + " has version " + parts.group(1)
                    + ", but this program reads up to " + VERSION + "; use a newer Walnut");
        }
        Backup backup = JSON.readValue(parts.group(3), Backup.class);
        if (!id.toString().equals(backup.id)) {
            throw new DamagedBackupException("the description of backup " + id + " is that of " + backup.id);
        }
        return backup;
    }
}
