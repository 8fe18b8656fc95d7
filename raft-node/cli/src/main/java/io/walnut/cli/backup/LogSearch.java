package io.walnut.cli.backup;

import io.walnut.wal.logs.machine.DeletedLogs.Kept;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds the log or topic that {@code restore-log} copies, among all that have had a name. Only the order of entries and the stored times of
 * deletions say which one was deleted last. Ids do not, because an old log can be undeleted and deleted again. For one search.
 */
final class LogSearch implements AutoCloseable {
    private static final int MAX_LISTED = 20;

    private final Archive archive;
    private final List<BackupId> ids;
    private final Restore restore;
    private final Wanted wanted;
    private final String name;
    private final Path scratch;

    /** Describes each log that the search has seen under the name, by its id. */
    private final NavigableMap<Long, String> seen = new TreeMap<>();

    /** The indexes of the states whose logs are in {@link #seen}. */
    private final Set<Long> viewed = new HashSet<>();

    /** The index of the newest backup that keeps a deleted log, by its id. */
    private final Map<Long, Long> keptAt = new HashMap<>();

    /** The log that has the name where the search begins. */
    private Optional<Long> present = Optional.empty();

    /** What an error adds if the search has passed partitions of the topic that it cannot restore together. */
    private String advice = "";

    private @Nullable BackupState loaded;

    /**
     * @param onlyDeleted whether to pass over the log that has the name
     * @param id takes precedence over {@code onlyDeleted}
     */
    record Wanted(String name, boolean onlyDeleted, OptionalLong id) {}

    /**
     * A finished state in which the chosen log has the name.
     *
     * @param isDeleted false if the log has the name at the chosen point, or in the newest backup
     * @param isEmpty whether the log, or every partition, has no records
     * @param others describes the other logs of that name that the search has seen, or is empty
     * @param caveat says why {@code others} may be incomplete, or is empty
     * @param certainUpTo a later log of that name may have existed if the backups lack entries after this index
     */
    record Found(
            BackupState state,
            long id,
            boolean isDeleted,
            boolean isEmpty,
            String others,
            String caveat,
            long certainUpTo)
            implements AutoCloseable {
        @Override
        public void close() throws IOException {
            state.close();
        }
    }

    /** What one state has under the name. */
    private record View(long index, Optional<Long> named, List<Kept> kept, List<String> loosePartitions) {}

    /** A log that has lost the name with the entry after {@code lastIndex}. */
    private record Deletion(long id, long lastIndex) {}

    LogSearch(Archive archive, List<BackupId> ids, Restore restore, Wanted wanted, Path scratch) {
        this.archive = archive;
        this.ids = ids;
        this.restore = restore;
        this.wanted = wanted;
        this.name = wanted.name;
        this.scratch = scratch;
    }

    /** Takes the log that has the name at an index, or else the last deleted one that the cluster still had then. */
    Found at(long index) throws IOException, InterruptedException {
        View view = begin(index);
        if (takesPresent()) {
            return take(present.orElseThrow(), index, Long.MAX_VALUE);
        }
        List<Kept> candidates =
                view.kept.stream().filter(log -> accepts(log.id())).toList();
        if (candidates.isEmpty()) {
            throw refusal("there was no " + describeWanted() + " at index " + index
                    + "; check the name, or choose another point");
        }
        return take(deletedLast(candidates, view), index, Long.MAX_VALUE);
    }

    /** Takes the log that has the name in the newest backup, or else goes back from there to the last deletion. */
    Found last() throws IOException, InterruptedException {
        View later = begin(ids.getLast().index());
        if (takesPresent()) {
            if (wanted.id.isEmpty() && keepsArchivedNamesake(later)) {
                throw refusal("the backup has a deleted log '" + name
                        + "' and a new one of that name; add --deleted for the first, or --id " + present.orElseThrow()
                        + " for the second");
            }
            return take(present.orElseThrow(), later.index, Long.MAX_VALUE);
        }
        for (long backup :
                ids.reversed().stream().map(BackupId::index).distinct().toList()) {
            for (Kept log : later.kept) {
                keptAt.putIfAbsent(log.id(), backup);
            }
            if (wanted.id.isPresent() && keptAt.containsKey(wanted.id.getAsLong())) {
                return take(wanted.id.getAsLong(), backup, Long.MAX_VALUE);
            }
            int position = restore.countUpTo(backup - 1);
            View earlier = view(load(position == 0 ? -1 : ids.get(position - 1).index()));
            Optional<Found> found = lastDeletion(earlier, later, position);
            if (found.isPresent()) {
                return found.get();
            }
            later = earlier;
        }
        throw refusal(
                "no backup has a " + describeWanted()
                        + "; if it was deleted after the newest backup, run 'walnut backup create' first. Otherwise check the name, or choose a point between two backups with --to-time");
    }

    private View begin(long index) throws IOException, InterruptedException {
        View view = view(load(index));
        present = view.named;
        return view;
    }

    private boolean takesPresent() {
        return present.filter(this::accepts).isPresent();
    }

    private boolean accepts(long id) {
        return wanted.id.isPresent()
                ? id == wanted.id.getAsLong()
                : !(wanted.onlyDeleted && present.equals(Optional.of(id)));
    }

    /** Producers often create a deleted log again, and the new one is rarely what the user wants back. */
    private boolean keepsArchivedNamesake(View view) throws IOException, InterruptedException {
        BackupState state = load(view.index);
        String first = state.logsOf(name).getFirst().name();
        return view.kept.stream().anyMatch(Kept::hasArchived)
                || state.state().deletedLogs().keptAs(first).stream().anyMatch(Kept::hasArchived);
    }

    /** Looks between the backup at a position and the one before it. */
    private Optional<Found> lastDeletion(View earlier, View later, int position)
            throws IOException, InterruptedException {
        List<Deletion> replayed = new ArrayList<>();
        View reached = mayDelete(position) || vanishes(earlier, later) ? replay(earlier, position, replayed) : earlier;
        if (reached.index < later.index) {
            // Without the entries, only the difference between two states shows deletions.
            List<Kept> added = later.kept.stream()
                    .filter(log -> accepts(log.id()) && isNew(log, reached, replayed))
                    .toList();
            if (replayed.isEmpty()
                    && wanted.id.isEmpty()
                    && !reached.loosePartitions.containsAll(later.loosePartitions)) {
                throw refusal("partitions of '" + name + "' were deleted for good after index " + reached.index
                        + ", and no backup has the entries before that. Nothing was restored");
            }
            if (!added.isEmpty()) {
                long id = deletedLast(added, later);
                return Optional.of(take(id, keptAt.getOrDefault(id, later.index), reached.index));
            }
            if (vanishes(reached, later)) {
                long id = reached.named.orElseThrow();
                throw refusal("log '" + name + "' was deleted later than index " + reached.index
                        + ", but no backup has the entries in between, so its last records may be missing. Nothing was restored; to restore the log up to offset "
                        + load(reached.index)
                                .state()
                                .logs()
                                .describe(id)
                                .orElseThrow()
                                .endOffset()
                        + ", add --id " + id + " --to-index " + reached.index);
            }
        }
        for (Deletion deletion : replayed.reversed()) {
            if (accepts(deletion.id)) {
                // A backup that keeps the log has all of it, even if packs were merged or entries dropped.
                return Optional.of(
                        take(deletion.id, keptAt.getOrDefault(deletion.id, deletion.lastIndex), deletion.lastIndex));
            }
        }
        return Optional.empty();
    }

    private boolean vanishes(View earlier, View later) {
        return earlier.named.filter(this::accepts).isPresent() && !earlier.named.equals(later.named);
    }

    /** A replay that lacks a pack leaves its records local, and then does not keep a log whose deletion is final. */
    private static boolean isNew(Kept log, View earlier, List<Deletion> replayed) {
        return earlier.kept.stream()
                        .noneMatch(old -> old.id() == log.id() && old.storedMs().equals(log.storedMs()))
                && (log.storedMs().isPresent() || replayed.stream().noneMatch(known -> known.id == log.id()));
    }

    /** Returns the id of the candidate that was deleted last. Refuses unless stored times prove that. */
    private long deletedLast(List<Kept> candidates, View view) throws IOException {
        Kept last = candidates.stream()
                .max(Comparator.comparingLong(log -> log.storedMs().orElse(Long.MAX_VALUE)))
                .orElseThrow();
        boolean certain = last.storedMs().isEmpty()
                ? candidates.size() == 1
                : view.kept.stream()
                        .noneMatch(log -> log.id() != last.id()
                                && accepts(log.id())
                                && log.storedMs().equals(last.storedMs()));
        if (!certain) {
            throw refusal("several deleted logs are called '" + name
                    + "', and the backups do not show which one was deleted last; choose one with --id");
        }
        return last.id();
    }

    /** Applies the entries of the backup at a position as far as it has them, and adds the deletions among them to a list. */
    private View replay(View from, int position, List<Deletion> deletions) throws IOException, InterruptedException {
        BackupState state = load(from.index);
        try {
            Backup backup = restore.read(position);
            while (state.index() < ids.get(position).index()) {
                Optional<Long> before = state.idOf(name);
                var _ = state.applyNext(backup);
                if (before.isPresent() && !before.equals(state.idOf(name))) {
                    deletions.add(new Deletion(before.get(), state.index() - 1));
                }
            }
        } catch (BackupEntries.MissingEntryException | Restore.OtherLineException e) {
            // The caller compares the states on both sides of the gap.
        }
        deletions.reversed().forEach(each -> seen.putIfAbsent(each.id, "deleted at index " + (each.lastIndex + 1)));
        View reached = view(state);
        if (reached.index == ids.get(position).index()) {
            close(); // the backup's own state at this index can keep a deleted log that the replay has dropped
        }
        return reached;
    }

    /**
     * Returns whether the entries between a backup and its predecessor may delete the log, according to the backup's description. That says
     * nothing if the backup was made after another one than its present predecessor.
     */
    private boolean mayDelete(int position) throws IOException {
        Backup.Replay replay = archive.read(ids.get(position)).replay();
        return replay == null
                || replay.fromIndex()
                        != (position == 0 ? -1 : ids.get(position - 1).index())
                || replay.mayDelete(name);
    }

    private View view(BackupState state) {
        var deleted = state.state().deletedLogs();
        var view =
                new View(state.index(), state.idOf(name), deleted.keptAs(name), deleted.unrecoverablePartitions(name));
        viewed.add(view.index);
        view.named.ifPresent(id -> seen.putIfAbsent(id, "has the name at index " + view.index));
        for (Kept log : view.kept) {
            seen.putIfAbsent(
                    log.id(),
                    log.storedMs().isEmpty()
                            ? "deleted before index " + view.index
                            : "deleted at " + Instant.ofEpochMilli(log.visibleMs()));
        }
        if (advice.isEmpty() && !view.loosePartitions.isEmpty()) {
            advice = ". At index " + view.index + ", the backups have " + view.loosePartitions.size()
                    + " of its deleted partitions as single logs, such as '" + view.loosePartitions.getFirst()
                    + "'; restore each under a name of its own, with --deleted --to-index " + view.index;
        }
        return view;
    }

    /** Returns the state at an index. It is valid until the next call. */
    private BackupState load(long index) throws IOException, InterruptedException {
        if (loaded != null && loaded.index() == index) {
            return loaded;
        }
        close();
        var state = new BackupState(archive, scratch.resolve("state"));
        loaded = state;
        int before = restore.countUpTo(index);
        if (before > 0) {
            state.load(archive.read(ids.get(before - 1)));
        }
        if (state.index() < index) {
            state.replay(restore.read(before), index);
        }
        return state;
    }

    /** Passes the state at an index on to the caller. It must have the log under the name, deleted or not. */
    private Found take(long id, long index, long certainUpTo) throws IOException, InterruptedException {
        boolean isEmpty = reveal(id, index).logsOf(name).stream().allMatch(log -> log.startOffset() == log.endOffset());
        String caveat = wanted.id.isPresent() ? "" : findOthers(id, index, isEmpty);
        BackupState state = reveal(id, index);
        state.finish();
        loaded = null;
        seen.remove(id);
        return new Found(
                state,
                id,
                !present.equals(Optional.of(id)),
                isEmpty,
                describeSeen(),
                caveat,
                wanted.id.isPresent() ? Long.MAX_VALUE : certainUpTo);
    }

    private BackupState reveal(long id, long index) throws IOException, InterruptedException {
        BackupState state = load(index);
        if (!state.idOf(name).equals(Optional.of(id))) {
            state.abortTransactions();
            state.state().deletedLogs().reveal(name, id);
        }
        return state;
    }

    /**
     * Looks for other logs of the name in the backups on both sides of each deletion. Replays nothing, because that can take as long as a
     * restore. Each backup costs a download of its index, so one that lacks a list of its deletions is read only if the chosen log is empty.
     *
     * @return why there may be more logs than this has found, or an empty string
     */
    private String findOthers(long id, long index, boolean isEmpty) throws IOException, InterruptedException {
        String caveat = "";
        boolean deletedBefore = false;
        for (int position = ids.size() - 1; position >= 0 && seen.size() <= MAX_LISTED; position--) {
            try {
                Backup.Replay replay = archive.read(ids.get(position)).replay();
                boolean listed = replay != null && replay.deleted() != null && replay.mayDelete(name);
                boolean complete =
                        replay != null && replay.toIndex() == ids.get(position).index();
                deletedBefore |= listed && ids.get(position).index() <= index;
                if (listed || (isEmpty && (!complete || mayDelete(position)))) {
                    for (BackupId backup :
                            ids.subList(Math.max(0, position - 1), position + 1).reversed()) {
                        if (!viewed.contains(backup.index())) {
                            var _ = view(load(backup.index()));
                        }
                    }
                }
            } catch (IOException e) {
                close(); // a backup that the restore does not need must not stop it
                caveat = "a backup that may have another log of that name cannot be read: " + e.getMessage();
            }
        }
        if (caveat.isEmpty() && deletedBefore && present.equals(Optional.of(id)) && seen.size() == 1) {
            return "'" + name + "' was deleted before this point; unless it was undeleted, that was an earlier log,"
                    + " which --deleted finds if you give no point";
        }
        return caveat;
    }

    private String describeWanted() {
        return wanted.id.isPresent()
                ? "log '" + name + "' with the id " + wanted.id.getAsLong()
                : (wanted.onlyDeleted ? "deleted log '" : "log '") + name + "'";
    }

    private String describeSeen() {
        return seen.descendingMap().entrySet().stream()
                        .limit(MAX_LISTED)
                        .map(log -> log.getKey() + " (" + log.getValue() + ")")
                        .collect(Collectors.joining(", "))
                + (seen.size() > MAX_LISTED ? ", and " + (seen.size() - MAX_LISTED) + " more" : "");
    }

    private IOException refusal(String reason) {
        return new IOException(
                reason + advice + (seen.isEmpty() ? "" : ". The ids of that name are " + describeSeen()));
    }

    @Override
    public void close() throws IOException {
        BackupState state = loaded;
        loaded = null;
        if (state != null) {
            state.close();
        }
    }
}
