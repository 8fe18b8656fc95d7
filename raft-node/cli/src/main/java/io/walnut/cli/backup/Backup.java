package io.walnut.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.common.hash.Hashing;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.raft.members.SkippedEntries;
import io.walnut.node.raft.snapshot.SnapshotFile;
import io.walnut.wal.UnsupportedVersionException;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.machine.IndexMaintenance;
import java.io.IOException;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Describes one backup. Stored as the line {@code walnut-backup VERSION SHA256} and the JSON that the hash covers.
 *
 * <p>{@code VERSION} is 5 if the backup has skipped entries, 4 if it has a {@link Replay}, 3 if it has {@link PackObjects}, 2 if it has index files or other packs,
 * and 1 otherwise. A program refuses a version that it does not know. The
 * fields of the JSON are the components of this record. The copies of index files are not backed up; a restored node writes them again.
 *
 * @param history tells clusters with the same id apart; empty if the cluster has none yet
 * @param completeMs it has all that was acknowledged before this time
 * @param files the image, the segments in order, and the index files
 * @param packs the packs that are stored in blocks, oldest first
 * @param replay null before version 5 of the state, when older releases must be able to read the backup
 * @param skipped the entries whose commands the cluster has not applied
 */
record Backup(
        String id,
        String cluster,
        String history,
        String node,
        long completeMs,
        List<Stored> files,

        @JsonInclude(JsonInclude.Include.NON_EMPTY) @JsonSetter(nulls = Nulls.AS_EMPTY)
        List<StoredPack> packs,

        @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable WholePacks wholePacks,
        @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable Replay replay,

        @JsonInclude(JsonInclude.Include.NON_EMPTY) @JsonSetter(nulls = Nulls.AS_EMPTY)
        List<SkippedEntries.Range> skipped) {
    private static final int VERSION = 5;
    private static final int MAX_JSON_BYTES = ObjectStore.MAX_BYTES - (2 << 20); // leaves room for encryption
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
            blocks = checkBlocks(blocks, file.name());
        }
    }

    /**
     * The {@link PackObjects}: all packs of the image, except those in blocks.
     *
     * @param absent the file names of the packs that the cluster had lost or deleted
     */
    record WholePacks(long bytes, List<String> absent) {}

    /**
     * Describes the earlier points in time that can be restored by replaying the entries of this backup.
     *
     * @param line the id of the first backup of an unbroken history. This is the backup's own id if it does not provably continue the
     *     previous backup
     * @param fromIndex the last entry of the previous backup, or -1
     * @param toIndex the backup has all entries after {@code fromIndex} up to this one
     * @param toMs the time up to which those entries reach, or 0
     * @param deleted the logs and topics that those entries delete; null if there are too many to list
     */
    record Replay(
            String line,
            long fromIndex,
            long toIndex,
            long toMs,
            @Nullable List<String> deleted) {
        static final int MAX_DELETED = 1_000;

        Replay {
            if (BackupId.parse(line).isEmpty()) {
                throw new IllegalArgumentException("a line of backups does not begin with a backup");
            }
        }

        boolean mayDelete(String log) {
            return deleted == null || deleted.stream().anyMatch(name -> BackupEntries.covers(name, log));
        }

        boolean continues(BackupId earlier) {
            return BackupId.parse(line).orElseThrow().compareTo(earlier) <= 0;
        }
    }

    /** One pack. All its blocks but the last one are full. */
    record StoredPack(long term, long number, int bytes, int crc32c, List<String> blocks) {
        StoredPack {
            blocks = checkBlocks(blocks, "a pack");
        }

        PackId id() {
            return new PackId(term, number);
        }

        /** The owner does not count, because a cluster takes over the packs that it has inherited. */
        boolean matches(Pack pack) {
            return id().equals(pack.id()) && bytes == pack.bytes() && crc32c == pack.crc32c();
        }
    }

    Backup {
        files = List.copyOf(files);
        packs = List.copyOf(packs);
        skipped = List.copyOf(skipped);
    }

    private static List<String> checkBlocks(List<String> blocks, String owner) {
        if (!blocks.stream().allMatch(Archive.HASH.asMatchPredicate())) {
            throw new IllegalArgumentException("a block of " + owner + " is not named by a hash");
        }
        return List.copyOf(blocks);
    }

    /** Returns whether a later backup with this history can be of the same cluster. */
    boolean precedes(String laterHistory) {
        return history.isEmpty() || history.equals(laterHistory);
    }

    /** Identifies this backup in a {@code BackupMark}. */
    long fingerprint() {
        return Hashing.sha256().hashString(id + files.getFirst().blocks, UTF_8).asLong() | 1;
    }

    Backup with(Replay points) {
        return new Backup(id, cluster, history, node, completeMs, files, packs, wholePacks, points, skipped);
    }

    List<Stored> segments() {
        return files.stream().skip(1).filter(stored -> !isIndexFile(stored)).toList();
    }

    List<Stored> imageAndIndexFiles() {
        return Stream.concat(files.stream().limit(1), files.stream().filter(Backup::isIndexFile))
                .toList();
    }

    private static boolean isIndexFile(Stored stored) {
        return IndexMaintenance.isFileName(stored.file.name());
    }

    long bytes() {
        return files.stream().mapToLong(stored -> stored.file.bytes()).sum()
                + packs.stream().mapToLong(StoredPack::bytes).sum()
                + (wholePacks == null ? 0 : wholePacks.bytes);
    }

    List<String> blocks() {
        return Stream.concat(files.stream().map(Stored::blocks), packs.stream().map(StoredPack::blocks))
                .flatMap(List::stream)
                .distinct()
                .toList();
    }

    byte[] encode() throws IOException {
        String json = JSON.writeValueAsString(this) + "\n";
        if (json.length() > MAX_JSON_BYTES) {
            throw new IOException("the description of this backup would have " + json.length() + " bytes, but only "
                    + MAX_JSON_BYTES + " can be read; the cluster is too large for 'walnut backup'");
        }
        return ("walnut-backup " + version() + " " + Archive.hash(json.getBytes(UTF_8)) + "\n" + json).getBytes(UTF_8);
    }

    /** Returns the lowest version that can describe this backup, so that older programs can read it. */
    private int version() {
        if (!skipped.isEmpty()) {
            return VERSION;
        }
        if (replay != null) {
            return 4;
        }
        return wholePacks != null ? 3 : packs.isEmpty() && files.stream().noneMatch(Backup::isIndexFile) ? 1 : 2;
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
