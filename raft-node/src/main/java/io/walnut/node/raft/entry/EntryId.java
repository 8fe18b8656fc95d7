package io.walnut.node.raft.entry;

import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;

/**
 * The term and the index of an entry. It equals the result of {@link TermIndex#valueOf}, which would look each one up in a global map of
 * weak references.
 */
public record EntryId(long getTerm, long getIndex) implements TermIndex {
    public static EntryId of(TermIndexProto entry) {
        return new EntryId(entry.getTerm(), entry.getIndex());
    }

    @Override
    public int compareTo(TermIndex other) {
        return getTerm != other.getTerm()
                ? Long.compare(getTerm, other.getTerm())
                : Long.compare(getIndex, other.getIndex());
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof TermIndex entry && compareTo(entry) == 0;
    }

    @Override
    public int hashCode() {
        return Long.hashCode(getTerm) ^ Long.hashCode(getIndex);
    }

    @Override
    public String toString() {
        return TermIndex.valueOf(getTerm, getIndex).toString();
    }
}
