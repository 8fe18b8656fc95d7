package io.walnut.node.raft.vote;

import java.io.IOException;
import java.nio.file.Path;

/**
 * Thrown when a Raft group member's directory cannot be trusted, because the member may have forgotten a vote or an
 * acknowledged entry that the other members rely on.
 */
public final class StartRefusedException extends IOException {
    private static final long serialVersionUID = 1L;

    /** What is wrong with the directory. */
    public enum Reason {
        /** The directory was written by another group or another member. */
        FOREIGN_DIRECTORY,
        /** The directory was written by a group that has the same id, but was bootstrapped separately. */
        OTHER_HISTORY,
        /** A leader of the group lacks entries that this member has committed. */
        DIVERGED,
        /** A file is intact, but of a format that this version does not know. */
        NEWER_FORMAT,
        /** The member has a term or a vote, but the second copy of it is missing. */
        VOTE_COPY_MISSING,
        /** The second copy of the vote does not match its checksum. */
        VOTE_COPY_CORRUPT,
        /** The two copies of the vote differ in a way that no crash explains. */
        VOTE_MISMATCH,
        /** The log has entries, but the term and vote are missing or those of a new member. */
        VOTE_LOST,
        /** The entries between the last valid snapshot and the beginning of the log are missing. */
        SNAPSHOT_MISSING,
        /** The log lacks entries that this member, the only one of its group, had acknowledged. */
        RECORDS_LOST,
        /** The record of what this member, the only one of its group, had acknowledged is damaged. */
        WATERMARK_DAMAGED
    }

    private final Reason reason;
    private final String finding;

    /**
     * Creates an exception whose message also says what the operator can do.
     *
     * @param where the file or directory that cannot be trusted
     * @param problem what is wrong with it
     */
    public StartRefusedException(Reason reason, Path where, String problem) {
        super(where + ": " + problem + ". Refusing to start: " + whatToDo(reason));
        this.reason = reason;
        this.finding = where + ": " + problem;
    }

    private static String whatToDo(Reason reason) {
        return switch (reason) {
            case FOREIGN_DIRECTORY ->
                "give this node its own data directory, either its previous one or an empty one; or set cluster.id, from which"
                        + " the group is derived, and node.id to the values for which the directory was created. A directory"
                        + " without data that is worth keeping can be deleted";
            case OTHER_HISTORY ->
                "if the other members have the right records, move this data directory aside and start the node with an empty one"
                        + " and all members in cluster.peers. If this node has them, keep the directory and correct cluster.peers; see docs/operate/members.md, \"Foreign directories\"";
            case DIVERGED ->
                "this node's data is untouched, and may have records that the cluster lacks. Keep a copy of the data directory."
                        + " To continue with the cluster's records, start this node with an empty directory and cluster.join: always."
                        + " To keep this node's records instead, stop the other nodes, delete this file, and restore a backup of this"
                        + " node; see docs/operate/operations.md, \"A leader that lacks committed entries\"";
            case NEWER_FORMAT -> "run the newer version of Walnut that wrote this file; it is not damaged";
            case RECORDS_LOST, WATERMARK_DAMAGED ->
                "restore the newest copy of the data directory; or, to continue with the records that are left, delete this file"
                        + " and start the node again";
            case VOTE_COPY_MISSING, VOTE_COPY_CORRUPT, VOTE_MISMATCH, VOTE_LOST, SNAPSHOT_MISSING ->
                "keep the directory, and start this member with an empty one while all other members are running, as described in"
                        + " docs/operate/members.md, \"Lost disks\". A single node needs its backup";
        };
    }

    /** Returns what is wrong with the directory. */
    public Reason reason() {
        return reason;
    }

    /** Returns the message without the refusal and the advice. */
    String finding() {
        return finding;
    }
}
