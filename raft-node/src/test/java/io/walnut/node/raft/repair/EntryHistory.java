package io.walnut.node.raft.repair;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.collect.LinkedHashMultimap;
import com.google.common.collect.ListMultimap;
import com.google.common.collect.MultimapBuilder;
import com.google.common.collect.SetMultimap;
import io.walnut.node.raft.entry.Entry;
import io.walnut.node.simulation.BrokenRule;
import io.walnut.wal.logs.command.Command;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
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

    private final Set<String> removed = new LinkedHashSet<>();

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
        if (entry.command instanceof Command.Append append) {
            for (Command.AppendItem item : append.items()) {
                VALUE.matcher(ISO_8859_1.decode(item.bytes().duplicate()))
                        .results()
                        .forEach(value -> {
                            records.put(item.logId(), new Written(entry, value.group()));
                            live.put(entry, value.group());
                        });
            }
        } else if (entry.command instanceof Command.Trim(String _, long logId, long offset)) {
            records.get(logId).subList(0, (int) offset).forEach(record -> {
                live.remove(record.entry, record.value);
                removed.add(record.value);
            });
        }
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

    boolean isRemoved(String value) {
        return removed.contains(value);
    }

    String value(long logId, long offset) {
        return records.get(logId).get((int) offset).value;
    }
}
