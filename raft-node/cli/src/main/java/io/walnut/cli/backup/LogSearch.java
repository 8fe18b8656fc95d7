package io.walnut.cli.backup;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.machine.DeletedLogs;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Finds a state of the backups that has a log or topic. The caller closes that state. */
final class LogSearch {
    private final Archive archive;
    private final List<BackupId> ids;
    private final Restore restore;
    private final String log;
    private final boolean onlyDeleted;
    private final Path scratch;

    /** What an error adds if the search has passed partitions of the topic that it cannot restore together. */
    private String advice = "";

    /** Advances a state to a point at which the log exists, and returns whether it found such a point. */
    private interface Finder {
        boolean find(BackupState state) throws IOException, InterruptedException;
    }

    LogSearch(Archive archive, List<BackupId> ids, Restore restore, String log, boolean onlyDeleted, Path scratch) {
        this.archive = archive;
        this.ids = ids;
        this.restore = restore;
        this.log = log;
        this.onlyDeleted = onlyDeleted;
        this.scratch = scratch;
    }

    BackupState at(long index) throws IOException, InterruptedException {
        return open(index, state -> (!onlyDeleted && !state.logsOf(log).isEmpty()) || revealDeleted(state))
                .orElseThrow(() -> new IOException("there was no " + wanted() + " at index " + index
                        + "; check the name, or choose another point" + advice));
    }

    /**
     * Returns the last state that has the log. Searches from the newest backup to the oldest, and finally the entries before the oldest.
     */
    BackupState last() throws IOException, InterruptedException {
        for (long index : Stream.concat(ids.reversed().stream().map(BackupId::index), Stream.of(-1L))
                .distinct()
                .toList()) {
            Optional<BackupState> found = open(index, this::findBeforeNextBackup);
            if (found.isPresent()) {
                return found.get();
            }
        }
        throw new IOException("no backup has a " + wanted()
                + "; check the name, or choose a point between two backups with --to-time" + advice);
    }

    private String wanted() {
        return (onlyDeleted ? "deleted log '" : "log '") + log + "'";
    }

    private Optional<BackupState> open(long index, Finder finder) throws IOException, InterruptedException {
        BackupState state = new BackupState(archive, scratch.resolve("state"));
        try {
            load(state, index);
            noteDeletedPartitions(state, index);
            if (finder.find(state)) {
                state.finish();
                return Optional.of(state);
            }
        } catch (IOException | InterruptedException | RuntimeException e) {
            state.close();
            throw e;
        }
        state.close();
        return Optional.empty();
    }

    private void noteDeletedPartitions(BackupState state, long index) {
        List<String> partitions = state.state().deletedLogs().unrecoverablePartitions(log);
        if (advice.isEmpty() && !partitions.isEmpty()) {
            advice = ". At index " + index + ", the backups have " + partitions.size()
                    + " of its deleted partitions as single logs, such as '" + partitions.getFirst()
                    + "'; restore each under a name of its own, with --deleted --to-index " + index;
        }
    }

    private void load(BackupState state, long index) throws IOException, InterruptedException {
        int before = restore.countUpTo(index);
        if (before > 0) {
            state.load(archive.read(ids.get(before - 1)));
        }
        if (state.index() < index) {
            state.replay(restore.read(before), index);
        }
    }

    /**
     * Advances a state to the last creation of the log before a later backup, if there is one. With {@link #onlyDeleted}, ignores a log
     * that is not deleted again. A state cannot go back, so a second one looks ahead.
     *
     * @return whether a log of that name is deleted before that backup
     */
    private boolean replayCreations(BackupState state, int next) throws IOException, InterruptedException {
        BackupState.NameChanges changes;
        try (var ahead = new BackupState(archive, scratch.resolve("ahead"))) {
            load(ahead, state.index());
            changes = ahead.replayNameChanges(restore.read(next), ids.get(next).index(), log);
        }
        state.replay(restore.read(next), onlyDeleted ? changes.createdBeforeDeletion() : changes.created());
        return changes.deletes();
    }

    private boolean findBeforeNextBackup(BackupState state) throws IOException, InterruptedException {
        long index = state.index();
        int next = restore.countUpTo(index);
        boolean deletedLater = next < ids.size()
                && (mayDelete(next)
                        || (!onlyDeleted && !state.logsOf(log).isEmpty())
                        || state.state().deletedLogs().has(log))
                && replayCreations(state, next);
        if (state.logsOf(log).isEmpty() || (onlyDeleted && !deletedLater)) {
            return revealDeleted(state);
        }
        LogInfo found = state.logsOf(log).getFirst();
        // Producers often create a deleted log again, and the new one is rarely what the user wants back.
        DeletedLogs deleted = state.state().deletedLogs();
        if (!deletedLater && (deleted.hasArchived(log) || deleted.hasArchived(found.name()))) {
            throw new IOException("the backup has a deleted log '" + log
                    + "' and a new one of that name; add --deleted for the first, or --to-index " + index
                    + " for the second");
        }
        if (next < ids.size() && !state.replayUntilDeleted(restore.read(next), found)) {
            throw new IOException("log '" + log + "' was deleted later than index " + state.index()
                    + ", but no backup has the entries in between, so its last records may be missing. Nothing was restored; to restore the log up to offset "
                    + state.state().logs().describe(found.id()).orElseThrow().endOffset() + ", add --to-index "
                    + state.index() + advice);
        }
        return true;
    }

    private boolean revealDeleted(BackupState state) {
        boolean has = state.state().deletedLogs().has(log);
        if (has) {
            state.abortTransactions();
            state.state().deletedLogs().reveal(log);
        }
        return has;
    }

    /**
     * Returns whether the entries between a backup and its predecessor may delete the log, according to the backup's description. Returns
     * false if the predecessor no longer exists.
     */
    private boolean mayDelete(int position) throws IOException {
        Backup.Replay replay = archive.read(ids.get(position)).replay();
        return replay != null
                && replay.fromIndex()
                        == (position == 0 ? -1 : ids.get(position - 1).index())
                && replay.mayDelete(log);
    }
}
