package io.walnut.node.raft.repair;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.collect.LinkedHashMultimap;
import com.google.common.collect.ListMultimap;
import com.google.common.collect.MultimapBuilder;
import com.google.common.collect.SetMultimap;
import io.walnut.node.raft.entry.Entry;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.NullUnmarked;

/** The model of {@link RepairWorld}: what leaders have proposed, what is committed, and which entries hold live records. */
@NullUnmarked
final class EntryHistory {
    static final Pattern VALUE = Pattern.compile("<record \\d+ x*>");

    private final Map<TermIndex, Proposal> proposed = new LinkedHashMap<>();
    private final List<Proposal> committed = new ArrayList<>();

    /** For each log, its records by offset. */
    private final ListMultimap<Long, Written> records =
            MultimapBuilder.treeKeys().arrayListValues().build();

    /** The values of each entry's live records. */
    private final SetMultimap<Proposal, String> live = LinkedHashMultimap.create();

    /** The entry that has removed or archived each value. */
    private final Map<String, Long> removedBy = new HashMap<>();

    /** The records of each producer's transaction. */
    private final ListMultimap<Long, Written> transactions =
            MultimapBuilder.treeKeys().arrayListValues().build();

    /** A record. No two have the same value. */
    private record Written(Proposal entry, String value) {}

    /**
     * An entry that a leader has tried to write.
     *
     * @param previous the entry before it in that leader's log
     * @param command null for a configuration or a commit mark
     * @param bytes in ISO 8859-1, to search files for them
     */
    record Proposal(TermIndex id, TermIndex previous, Command command, String bytes) {
        @Override
        public boolean equals(Object other) {
            return other instanceof Proposal that && id.equals(that.id);
        }

        @Override
        public int hashCode() {
            return id.hashCode();
        }

        long index() {
            return id.getIndex();
        }
    }

    void propose(LogEntryProto entry, TermIndex previous, Command command) {
        TermIndex id = TermIndex.valueOf(entry);
        try (Entry serialized = Entry.of(entry)) {
            proposed.put(
                    id,
                    new Proposal(
                            id,
                            previous,
                            command,
                            ISO_8859_1.decode(serialized.bytes()).toString()));
        }
    }

    /** Commits an entry and those before it. */
    void commit(TermIndex id) {
        if (isCommitted(id)) {
            return;
        }
        BrokenRule.check(id.getIndex() >= committed.size(), "one history", () -> id + " replaces a committed entry");
        Proposal entry = proposed.get(id);
        commit(entry.previous);
        committed.add(entry);
        switch (entry.command) {
            case Command.Append append -> append.items().forEach(item -> add(entry, item));
            case Command.Trim trim -> remove(entry, trim.logId(), 0, trim.beforeOffset());
            case Command.Compact compact -> {
                OffsetRanges gaps = compact.compaction().removed();
                for (int i = 0; i < gaps.size(); i++) {
                    remove(entry, compact.logId(), gaps.from(i), gaps.to(i));
                }
            }
            case Command.Archive archive ->
                archive.extents().forEach(extent -> remove(entry, extent.logId(), 0, extent.toOffset()));
            case Command.EndTransaction end
            when !end.commit() -> {
                transactions.get(end.producer().producerId()).forEach(record -> remove(entry, record));
                records.put(LogTraffic.Log.TRANSACTIONAL.id(), new Written(entry, "")); // an abort uses up an offset
            }
            case null, default -> {}
        }
    }

    private void add(Proposal entry, Command.AppendItem item) {
        VALUE.matcher(ISO_8859_1.decode(item.bytes().duplicate())).results().forEach(value -> {
            var record = new Written(entry, value.group());
            records.put(item.logId(), record);
            live.put(entry, record.value);
            if (item.transactional()) {
                transactions.put(item.producerId(), record);
            }
        });
    }

    private void remove(Proposal by, long logId, long fromOffset, long toOffset) {
        records.get(logId).subList((int) fromOffset, (int) toOffset).forEach(record -> remove(by, record));
    }

    private void remove(Proposal by, Written record) {
        live.remove(record.entry, record.value);
        removedBy.putIfAbsent(record.value, by.index());
    }

    boolean isCommitted(TermIndex id) {
        return id.getIndex() < 0
                || (id.getIndex() < committed.size()
                        && committed.get((int) id.getIndex()).id.equals(id));
    }

    /** Whether an entry at this index is committed. */
    boolean isDecided(long index) {
        return index < committed.size();
    }

    /** Returns the last committed entry of a log that ends with {@code last}. */
    TermIndex committedPartOf(TermIndex last) {
        return isCommitted(last) ? last : committedPartOf(proposed.get(last).previous);
    }

    int endOffset(long logId) {
        return records.get(logId).size();
    }

    Collection<Proposal> proposed() {
        return proposed.values();
    }

    Set<Proposal> live() {
        return live.keySet();
    }

    Set<String> liveValues(Proposal entry) {
        return live.get(entry);
    }

    /** Returns whether an entry up to this index has removed a value from the members' logs. */
    boolean isRemoved(String value, long index) {
        return removedBy.containsKey(value) && removedBy.get(value) <= index;
    }

    /** Returns the values of a committed entry that were still live at an index. */
    Stream<String> valuesAt(long entryIndex, long index) {
        return VALUE.matcher(committed.get((int) entryIndex).bytes)
                .results()
                .map(MatchResult::group)
                .filter(value -> !isRemoved(value, index));
    }

    String value(long logId, long offset) {
        return records.get(logId).get((int) offset).value;
    }
}
