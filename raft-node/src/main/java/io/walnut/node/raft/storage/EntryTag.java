package io.walnut.node.raft.storage;

import io.walnut.node.raft.entry.EntryId;
import io.walnut.wal.logs.command.ReducedEntry;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto.LogEntryBodyCase;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.LogEntryHeader;

/**
 * The tag of an entry's record in the WAL: {@code term << 8 | kind}, where the kind is the Protobuf field number of the
 * entry's body. With it, recovery and term lookups need not parse Protobuf.
 */
public final class EntryTag {
    /** The tag of the empty record that takes the place of an entry whose loss was accepted. No entry has term 0. */
    public static final long ACCEPTED_LOSS = 0;

    /** The kind of a {@link ReducedEntry}. */
    private static final int REDUCED = 127;

    private EntryTag() {}

    /** Returns the tag of what the cleaner leaves of an entry. */
    public static long reduced(long tag) {
        return term(tag) << 8 | REDUCED;
    }

    public static boolean isReduced(long tag) {
        return (tag & 0xff) == REDUCED;
    }

    public static long of(LogEntryProto entry) {
        return of(entry.getTerm(), entry.getLogEntryBodyCase());
    }

    static long of(long term, LogEntryBodyCase kind) {
        return term << 8 | kind.getNumber();
    }

    /** Returns the entry's term. */
    public static long term(long tag) {
        return tag >>> 8;
    }

    /** Returns the entry's kind as a word for output. */
    public static String kindName(long tag) {
        return switch (kind(tag)) {
            case STATEMACHINELOGENTRY -> "state-machine";
            case CONFIGURATIONENTRY -> "configuration";
            case METADATAENTRY -> "metadata";
            case LOGENTRYBODY_NOT_SET -> isReduced(tag) ? "reduced" : "unknown";
        };
    }

    public static boolean isConfiguration(long tag) {
        return kind(tag) == LogEntryBodyCase.CONFIGURATIONENTRY;
    }

    /** Whether a node may have written this tag. Other programs that use the WAL have tags of their own. */
    public static boolean isOfNode(long tag) {
        return term(tag) > 0 && (isReduced(tag) || kind(tag) != LogEntryBodyCase.LOGENTRYBODY_NOT_SET);
    }

    static LogEntryBodyCase kind(long tag) {
        LogEntryBodyCase kind = LogEntryBodyCase.forNumber((int) (tag & 0xff));
        return kind == null ? LogEntryBodyCase.LOGENTRYBODY_NOT_SET : kind;
    }

    static TermIndex termIndex(long tag, long index) {
        return new EntryId(term(tag), index);
    }

    static LogEntryHeader header(long tag, long index) {
        return LogEntryHeader.valueOf(termIndex(tag, index), kind(tag));
    }
}
