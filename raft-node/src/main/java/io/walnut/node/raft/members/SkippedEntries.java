package io.walnut.node.raft.members;

import io.walnut.node.raft.entry.SkipAttribute;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/**
 * The entries whose commands the Raft group has decided not to apply. This is stored in the configuration entry, because a member can know that
 * entry before it applies the entries in front of it. See ADR 54.
 */
public record SkippedEntries(List<Range> ranges) {
    public static final SkippedEntries NONE = new SkippedEntries(List.of());

    /** Changes nothing, in any version of the state. */
    private static final Command NO_CHANGE = new Command.Upgrade(1);

    /** The entries from {@code first} to {@code last}, inclusive. The configuration that first lists a range directly follows it. */
    public record Range(long first, long last) {
        @Override
        public String toString() {
            return first + "-" + last;
        }
    }

    public SkippedEntries {
        ranges = List.copyOf(ranges);
    }

    public static SkippedEntries in(LogEntryProto configuration) {
        return configuration.hasConfigurationEntry()
                ? MemberList.of(LogProtoUtils.toRaftConfiguration(configuration))
                        .skipped()
                : NONE;
    }

    /** Reads a serialized configuration entry, which may be empty. */
    public static SkippedEntries in(ByteBuffer configuration) throws IOException {
        return in(LogEntryProto.parseFrom(configuration.duplicate()));
    }

    /** Returns the range that includes an entry. */
    public Optional<Range> find(long index) {
        for (Range range : ranges) {
            if (range.first <= index && index <= range.last) {
                return Optional.of(range);
            }
        }
        return Optional.empty();
    }

    /** Returns an entry as a replay outside the group must see it: if its command was skipped, it has one that changes nothing. */
    public WalRecord forReplay(WalRecord entry) throws IOException {
        if (find(entry.lsn()).isEmpty() || EntryBytes.command(entry.payload()).isEmpty()) {
            return entry;
        }
        LogEntryProto replaced = EntryBytes.decode(entry.payload()).toBuilder()
                .setStateMachineLogEntry(
                        StateMachineLogEntryProto.newBuilder().setLogData(ByteString.copyFrom(NO_CHANGE.encode())))
                .build();
        return new WalRecord(entry.lsn(), entry.tag(), ByteBuffer.wrap(replaced.toByteArray()));
    }

    public SkippedEntries with(Range added) {
        return new SkippedEntries(
                Stream.concat(ranges.stream(), Stream.of(added)).toList());
    }

    /** Returns the highest commit index for a follower whose log ends at {@code lastIndex}. It must know of a skip before it reaches it. */
    long commitLimit(long lastIndex) {
        for (Range range : ranges) {
            if (range.first <= lastIndex && lastIndex <= range.last) {
                return range.first - 1;
            }
        }
        return lastIndex;
    }

    /** Returns the attribute of each peer in a configuration entry. See {@link MemberList}. */
    public String attribute() {
        return SkipAttribute.NAME + "=" + ranges.stream().map(Range::toString).collect(Collectors.joining(","));
    }

    static SkippedEntries decode(String text) {
        return new SkippedEntries(Stream.of(text.split(",", -1))
                .map(range -> range.split("-", 2))
                .filter(ends -> ends.length == 2)
                .map(ends -> new Range(Long.parseLong(ends[0]), Long.parseLong(ends[1])))
                .toList());
    }
}
