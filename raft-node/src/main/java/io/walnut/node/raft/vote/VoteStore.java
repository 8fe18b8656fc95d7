package io.walnut.node.raft.vote;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.vote.StartRefusedException.Reason;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.server.storage.RaftStorageMetadataFile;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores a member's term and vote so that neither a power cut nor a flipped bit can revert them.
 *
 * <p>Ratis's own file ({@code current/raft-meta}) has no checksum, and Ratis never syncs its directory, so a power cut can bring
 * back the previous vote. There are therefore two copies, and a vote is given only when both are durable. Our copy
 * ({@link VoteFile}) is written first and records what Ratis's file held; then Ratis's file is written and its directory synced.
 * At start, the first row that matches decides:
 *
 * <pre>
 *   votes     raft-meta          log        verdict
 *   --------  -----------------  ---------  -------------------------------------------
 *   valid     default            not empty  refused: VOTE_LOST (Ratis formatted an emptied directory)
 *   valid     as its current     any        this vote
 *   valid     as its previous    any        the current vote in 'votes': a crash came between the two writes
 *   valid     default            empty      refused: VOTE_LOST
 *   valid     anything else      any        refused: VOTE_MISMATCH
 *   corrupt   any                any        refused: VOTE_COPY_CORRUPT
 *   foreign   any                any        refused: FOREIGN_DIRECTORY
 *   missing   default            empty      a new member
 *   missing   default            not empty  refused: VOTE_LOST
 *   missing   other              any        refused: VOTE_COPY_MISSING
 * </pre>
 *
 * <p>A member that can catch up from others is refused only for a foreign directory or a newer format: see {@link #recover}.
 *
 * <p>Ratis calls {@link #load} and {@link #persist} with its server lock held. The other methods are thread-safe.
 */
public final class VoteStore {
    static final String FILE_NAME = "votes";
    private static final Logger LOG = LoggerFactory.getLogger(VoteStore.class);

    private final Path file;
    private final Path metaDirectory;
    private final UUID groupId;
    private final String peerId;
    private final RaftStorageMetadataFile meta;

    /** Invariant: the vote that {@code raft-meta} durably holds. */
    private Vote inMeta;

    /** See {@link VoteFile#stateVersion}. Written under the monitor. */
    private volatile int stateVersion;

    private final AtomicBoolean failed = new AtomicBoolean();

    private VoteStore(
            Path groupDirectory,
            UUID groupId,
            String peerId,
            RaftStorageMetadataFile meta,
            Vote inMeta,
            @Nullable VoteFile copy) {
        this.stateVersion = copy == null ? 0 : copy.stateVersion();
        this.file = groupDirectory.resolve(FILE_NAME);
        this.metaDirectory = groupDirectory.resolve("current");
        this.groupId = groupId;
        this.peerId = peerId;
        this.meta = meta;
        this.inMeta = inMeta;
    }

    /**
     * Reads and compares both copies. On return, both are durable and have the same vote.
     *
     * @param logIsEmpty whether the member's log has never had an entry
     * @throws StartRefusedException as in the table above; nothing has been written then
     */
    public static VoteStore open(
            Path groupDirectory, UUID groupId, String peerId, RaftStorageMetadataFile meta, boolean logIsEmpty)
            throws IOException {
        Vote inRatisFile = vote(meta.getMetadata());
        VoteFile copy = readCopy(groupDirectory.resolve(FILE_NAME));
        Vote verdict = decide(groupDirectory, groupId, peerId, inRatisFile, copy, logIsEmpty);
        VoteStore store = new VoteStore(groupDirectory, groupId, peerId, meta, inRatisFile, copy);
        if (copy == null || !verdict.equals(inRatisFile)) {
            LOG.info("votes: group={} peer={} {} (raft-meta had {})", groupId, peerId, verdict, inRatisFile);
            store.persist(verdict);
        }
        DurableFiles.syncDirectory(store.metaDirectory);
        return store;
    }

    /**
     * Replaces copies that {@link #open} would refuse as lost, damaged or contradictory. The member gives up its vote until it has
     * caught up with a leader, and continues in the latest term that either copy shows, with an unknown vote. Can be repeated after
     * a crash. Not for the only voter of a Raft group, which would wait forever.
     */
    public static void recover(
            Path groupDirectory, UUID groupId, String peerId, RaftStorageMetadataFile meta, boolean logIsEmpty)
            throws IOException {
        Path file = groupDirectory.resolve(FILE_NAME);
        Vote inRatisFile = vote(meta.getMetadata());
        VoteFile copy = null;
        try {
            copy = readCopy(file);
            var _ = decide(groupDirectory, groupId, peerId, inRatisFile, copy, logIsEmpty);
        } catch (StartRefusedException e) {
            if (e.reason() == Reason.FOREIGN_DIRECTORY || e.reason() == Reason.NEWER_FORMAT) {
                throw e;
            }
            LOG.error(
                    "the stored vote cannot be trusted, so this node gives none until it has caught up: {}",
                    e.finding());
            LostEntryDetector.forfeitVote(groupDirectory);
            if (e.reason() == Reason.VOTE_COPY_CORRUPT) {
                Files.copy(file, file.resolveSibling(FILE_NAME + ".quarantined"), StandardCopyOption.REPLACE_EXISTING);
            }
            long term = Math.max(
                    inRatisFile.term(), copy == null ? 0 : copy.current().term());
            new VoteStore(groupDirectory, groupId, peerId, meta, inRatisFile, copy)
                    .persist(new Vote(term, Vote.UNKNOWN));
        }
    }

    /** Returns what a member stores that has been in this term, but does not know whom it voted for. */
    public static RaftStorageMetadata unknownVote(long term) {
        return RaftStorageMetadata.valueOf(term, RaftPeerId.valueOf(Vote.UNKNOWN));
    }

    public static boolean isUnknown(RaftStorageMetadata metadata) {
        return vote(metadata).votedFor().equals(Vote.UNKNOWN);
    }

    /** Returns the vote to continue with, as in the table above. Package-private so that a test can check every row. */
    static Vote decide(Path where, UUID groupId, String peerId, Vote meta, @Nullable VoteFile copy, boolean logIsEmpty)
            throws StartRefusedException {
        if (copy == null) {
            if (!meta.equals(Vote.NONE)) {
                throw new StartRefusedException(
                        Reason.VOTE_COPY_MISSING, where, "raft-meta has " + meta + ", but the file 'votes' is missing");
            }
            if (!logIsEmpty) {
                throw new StartRefusedException(
                        Reason.VOTE_LOST,
                        where,
                        "the log has entries, but raft-meta is that of a new member and the file 'votes' is missing");
            }
            return Vote.NONE;
        }
        if (!copy.groupId().equals(groupId) || !copy.peerId().equals(peerId)) {
            throw foreign(where, copy, groupId, peerId);
        }
        if (meta.equals(copy.current()) || meta.equals(copy.previous())) {
            if (meta.equals(Vote.NONE) && !logIsEmpty) {
                throw new StartRefusedException(
                        Reason.VOTE_LOST, where, "the log has entries, but raft-meta is that of a new member");
            }
            return copy.current();
        }
        if (meta.equals(Vote.NONE)) {
            throw new StartRefusedException(
                    Reason.VOTE_LOST,
                    where,
                    "the file 'votes' has " + copy.current() + ", but raft-meta is that of a new member");
        }
        throw new StartRefusedException(
                Reason.VOTE_MISMATCH, where, "raft-meta has " + meta + ", but the file 'votes' has " + copy.current());
    }

    static StartRefusedException foreign(Path where, VoteFile copy, UUID groupId, String peerId) {
        return new StartRefusedException(
                Reason.FOREIGN_DIRECTORY,
                where,
                "belongs to member " + copy.peerId() + " of group " + copy.groupId() + ", not to member " + peerId
                        + " of group " + groupId);
    }

    /** Throws if the directory of a stopped member belongs to another identity. */
    public static void requireOwner(Path groupDirectory, UUID groupId, String peerId) throws IOException {
        VoteFile copy = readCopy(groupDirectory.resolve(FILE_NAME));
        if (copy != null && !(copy.groupId().equals(groupId) && copy.peerId().equals(peerId))) {
            throw new IOException(foreign(groupDirectory, copy, groupId, peerId).finding() + "; correct node.id");
        }
    }

    /** Durably gives the vote of a stopped member to another identity. */
    public static void reassign(Path groupDirectory, UUID groupId, String peerId) throws IOException {
        VoteFile old = requireCopy(groupDirectory);
        DurableFiles.replace(
                groupDirectory.resolve(FILE_NAME),
                new VoteFile(groupId, peerId, old.current(), old.previous(), old.stateVersion()).encode());
    }

    /** Returns the member that a stopped member voted for in its latest term, or an empty string. */
    public static String lastVote(Path groupDirectory) throws IOException {
        return requireCopy(groupDirectory).current().votedFor();
    }

    private static VoteFile requireCopy(Path groupDirectory) throws IOException {
        VoteFile copy = readCopy(groupDirectory.resolve(FILE_NAME));
        if (copy == null) {
            throw new StartRefusedException(Reason.VOTE_COPY_MISSING, groupDirectory, "the file 'votes' is missing");
        }
        return copy;
    }

    /** Returns the stored term and vote. */
    public RaftStorageMetadata load() {
        return RaftStorageMetadata.valueOf(inMeta.term(), RaftPeerId.valueOf(inMeta.votedFor()));
    }

    /**
     * Stores a term and vote. Both copies are durable on return. After an exception or a crash, the next start finds either the
     * old vote or the new one.
     */
    public void persist(RaftStorageMetadata metadata) throws IOException {
        Vote vote = vote(metadata);
        if (vote.equals(inMeta)) {
            return;
        }
        try {
            persist(vote);
        } catch (IOException | RuntimeException e) {
            failed.set(true);
            throw e;
        }
    }

    /** Returns whether a vote could not be stored since the last call. */
    public boolean takeFailure() {
        return failed.getAndSet(false);
    }

    /** Returns the highest version that {@link #requireStateVersion} has stored, or 0. */
    public int stateVersion() {
        return stateVersion;
    }

    /** Makes every program that does not support this version of the state refuse the directory. Durable on return. */
    public synchronized void requireStateVersion(int version) throws IOException {
        if (version > stateVersion) {
            // The two votes differ after a failed sync, and a crash may leave either in Ratis's file.
            DurableFiles.replace(
                    file, new VoteFile(groupId, peerId, vote(meta.getMetadata()), inMeta, version).encode());
            stateVersion = version;
        }
    }

    private synchronized void persist(Vote vote) throws IOException {
        Vote written = vote(meta.getMetadata());
        if (!written.equals(inMeta)) { // only the sync of its directory had failed
            DurableFiles.syncDirectory(metaDirectory);
            inMeta = written;
        }
        DurableFiles.replace(file, new VoteFile(groupId, peerId, vote, inMeta, stateVersion).encode());
        meta.persist(RaftStorageMetadata.valueOf(vote.term(), RaftPeerId.valueOf(vote.votedFor())));
        DurableFiles.syncDirectory(metaDirectory);
        inMeta = vote;
    }

    private static Vote vote(RaftStorageMetadata metadata) {
        return new Vote(metadata.getTerm(), metadata.getVotedFor().toString());
    }

    /**
     * Reads our copy, or returns null if there is none.
     *
     * @throws StartRefusedException if it is damaged
     */
    static @Nullable VoteFile readCopy(Path file) throws IOException {
        if (!Files.exists(file)) {
            return null;
        }
        Optional<VoteFile> copy = VoteFile.decode(VoteFile.readUnlessNewer(file, VoteFile.MAGIC));
        int needed = copy.map(VoteFile::stateVersion).orElse(0);
        if (needed > StateVersion.latest()) {
            throw new StartRefusedException(
                    Reason.NEWER_FORMAT,
                    file,
                    "the state has version " + needed + ", which needs " + StateVersion.releases(needed));
        }
        return copy.orElseThrow(() ->
                new StartRefusedException(Reason.VOTE_COPY_CORRUPT, file, "the checksum does not match the content"));
    }
}
