package io.walnut.simulation.model;

import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Knows which sequences a log may refuse, because it cannot tell a retry from new records. "Idle producers" in docs/reference/errors.md says
 * of an undeleted log: "A sequence from before is refused." "Before version 6" in docs/operate/upgrades.md says that a leader "refuses the
 * retry of a batch that is not newer than the snapshot with which it started", and that "batches from before the switch keep this trait".
 * Bugs: undeleted-log-refuses-later-retries and switch-keeps-refusing-retries.
 */
public final class ModelReturns {
    private final Model model;
    private final List<Batch> batches = new ArrayList<>();

    /** The last entry that has advanced the time of the logs. Later entries are not newer than it. */
    private long tickIndex = -1;

    private long timeMs;

    /** The last entry that was applied in version 5. */
    private long version5Index = -1;

    private long switchMs = -1;

    /** The first entry that is newer than the switch to version 6. A rewind can give it an earlier time. */
    private long newerIndex = -1;

    private long loadedIndex = -1;

    private record Batch(ModelLog log, Command.AppendItem item, long index, long tickIndex) {}

    ModelReturns(Model model) {
        this.model = model;
    }

    /** Called for each command, before it is judged. */
    void applied(int versionBefore) {
        if (model.replica.timeMs() > timeMs) {
            tickIndex = model.index();
            // The time returns to that of the switch when a rewind is undone.
            if (model.replica.timeMs() != switchMs) {
                newerIndex = Math.min(newerIndex, tickIndex);
            }
        }
        timeMs = model.replica.timeMs();
        if (versionBefore == StateVersion.SOFT_DELETES || model.version() == StateVersion.SOFT_DELETES) {
            version5Index = model.index();
            switchMs = timeMs;
            newerIndex = ModelRecord.NEVER;
        }
    }

    void appended(ModelLog log, Command.AppendItem item) {
        batches.add(new Batch(log, item, model.index(), tickIndex));
    }

    /** Returns whether version 6 of the state has seen the log leave its original name. */
    boolean wasRenamed(ModelLog log) {
        return !log.name.equals(log.nameAt(version5Index));
    }

    /** Returns whether a log got its present name while the state could not let its producers begin again. */
    public boolean wasRenamedInVersion5(ModelLog log) {
        return !log.renames().isEmpty() && log.renames().last() <= version5Index;
    }

    boolean precedesSwitch(long index) {
        return index < newerIndex;
    }

    /** Called when a member loads a snapshot. */
    public void loaded(long snapshotIndex) {
        loadedIndex = Math.max(loadedIndex, snapshotIndex);
    }

    /** Returns whether an append that begins at this sequence may be refused. */
    public boolean mayRefuseAppend(String log, long producerId, int epoch, long sequence) {
        // A log accepts any sequence from a new producer, so it need not have had each of those "from before".
        return reaching(log, producerId, epoch, sequence).anyMatch(batch -> mayBeDoubted(batch, ModelRecord.NEVER))
                || model.partitionSince(log, -1).anyMatch(found -> found.producers.hasEndedAtRename(producerId, epoch));
    }

    /** Only a return in version 5 keeps a log from resolving an outcome. */
    public boolean mayRefuseResolve(String log, long producerId, int epoch, long sequence) {
        return reaching(log, producerId, epoch, sequence)
                .anyMatch(batch -> batch.item.sequence() <= sequence && mayBeDoubted(batch, version5Index));
    }

    private boolean mayBeDoubted(Batch batch, long lastReturn) {
        return batch.tickIndex <= Math.min(loadedIndex, version5Index)
                || batch.log.absences.asRanges().stream()
                        .anyMatch(absence ->
                                batch.index < absence.lowerEndpoint() && absence.upperEndpoint() <= lastReturn);
    }

    /** Returns the batches of a producer that have this sequence or a later one. */
    private Stream<Batch> reaching(String log, long producerId, int epoch, long sequence) {
        return batches.stream()
                .filter(batch -> batch.item.producerId() == producerId
                        && batch.item.producerEpoch() == epoch
                        && sequence < batch.item.sequence() + batch.item.count()
                        && (batch.log.name.equals(log) || log.equals(batch.log.name + "/0")));
    }
}
