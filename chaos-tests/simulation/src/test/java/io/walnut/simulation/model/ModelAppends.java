package io.walnut.simulation.model;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.batch.BatchCompression;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.Settlement;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Decides whether a batch is new, a repeat or refused, and adds its records. See docs/start/guarantees.md and docs/develop/keys.md. */
final class ModelAppends {
    private final Model model;

    /** By the hash of the log and the idempotency key. */
    private final Map<Object, KeyedBatch> keyed = new HashMap<>();

    /** The logs that the present entry has given their first writer epoch. transactions.md: that "aborts the transactions that have records in it", here after the entry's last batch. Bug: first-epoch-aborts-nothing. */
    private final List<ModelLog> firstFenced = new ArrayList<>();

    private record KeyedBatch(List<WrittenRecord> records, long offset, long expiresMs, long index, boolean ofTopic) {}

    /**
     * The possible outcomes of an item.
     *
     * @param original the offset of the batch that it may repeat, or -1
     */
    private record Prospect(Grounds grounds, long original, boolean mustRepeat) {}

    ModelAppends(Model model) {
        this.model = model;
    }

    void append(Command.Append append, Result result) throws IOException {
        if (append.allOrNone()) {
            appendAll(new Command.AtomicAppend(append.timestampMs(), append.items(), List.of()), result);
            return;
        }
        if (result instanceof Result.Rejected(Result.Rejection rejection)) {
            model.ofOlderState().judge(rejection, "the append");
            return;
        }
        // The batches of one entry are concurrent, so the state may skip an offset for a later batch before it appends
        // an earlier one.
        append.items().stream()
                .filter(item -> item.expectedOffset() >= 0 && model.log(item.logId()) != null)
                .forEach(item -> model.log(item.logId()).leaveHiddenEnd());
        for (int slot = 0; slot < append.items().size(); slot++) {
            Command.AppendItem item = append.items().get(slot);
            Result.AppendOutcome outcome = ((Result.Appends) result).outcomes().get(slot);
            if (model.log(item.logId()) != null) { // not an internal log
                judge(item, prospect(item), outcome);
                add(item, outcome, false);
                fenceTopic(item, outcome);
            }
        }
        abortInFencedLogs();
    }

    void appendAll(Command.AtomicAppend all, Result result) throws IOException {
        if (all.items().stream().anyMatch(item -> model.log(item.logId()) == null)) {
            return;
        }
        List<Prospect> prospects = new ArrayList<>();
        List<WrittenRecord> records = new ArrayList<>();
        for (Command.AppendItem item : all.items()) {
            prospects.add(prospect(item));
            records.addAll(payloads(item));
        }
        Grounds rest = model.ofOlderState()
                .and(model.queues.grounds(all.settlements(), !records.isEmpty(), all.timestampMs()));
        all.moves().forEach(move -> rest.and(model.cursors.grounds(move, all.timestampMs())));
        rest.may(model.limits.lacksRoom(all.moves()), Reason.TOO_MANY_CURSORS);
        if (!(result instanceof Result.Appends(List<Result.AppendOutcome> outcomes))) {
            rest.judge(((Result.Rejected) result).rejection(), "the atomic append");
            return;
        }

        boolean refused = outcomes.stream()
                .anyMatch(
                        outcome -> refusal(outcome) != null && refusal(outcome).reason() != Reason.ABORTED);
        boolean retried = false;
        for (int slot = 0; slot < outcomes.size(); slot++) {
            Result.AppendOutcome outcome = outcomes.get(slot);
            prospects.get(slot).grounds.may(refused, Reason.ABORTED);
            judge(all.items().get(slot), prospects.get(slot), outcome);
            check(!refused || !isNew(outcome), "an atomic append is whole", result::toString);
            retried |= !isNew(outcome) && all.items().get(slot).keys().idempotency() == null;
        }
        boolean doesRest = !refused && !retried;
        if (doesRest) {
            rest.judge(null, "the atomic append");
            model.queues.settle(
                    all.settlements(), records, all.timestampMs()); // first, so that the checks of the results see it
        }
        checkOriginals(all.items());
        boolean letters = all.settlements().stream().anyMatch(each -> each.outcome() == Settlement.Outcome.DEAD_LETTER);
        for (int slot = 0; slot < outcomes.size(); slot++) {
            add(all.items().get(slot), outcomes.get(slot), letters);
        }
        for (int slot = 0; slot < outcomes.size(); slot++) {
            fenceTopic(all.items().get(slot), outcomes.get(slot));
        }
        abortInFencedLogs();
        if (doesRest) {
            all.moves().forEach(model.cursors::move);
        }
    }

    private void abortInFencedLogs() {
        firstFenced.forEach(model.transactions::fence);
        firstFenced.clear();
    }

    private void fenceTopic(Command.AppendItem item, Result.AppendOutcome outcome) {
        if (isNew(outcome) && item.keys().fencesTopic()) {
            model.topics.appendedThroughTopic(model.log(item.logId()), item.writerEpoch());
        }
    }

    private static boolean hasTopicKey(Command.AppendItem item) {
        return item.keys().topic() != null && item.keys().topic().key() != null;
    }

    /** A repeat lacks the copies of deletes that a topic has added to the end of the first batch. */
    private static boolean isSame(List<WrittenRecord> first, List<WrittenRecord> repeat, boolean mayHaveCopies) {
        return (mayHaveCopies && first.size() > repeat.size() && first.getLast().value() == null)
                ? isSame(first.subList(0, first.size() - 1), repeat, true)
                : first.equals(repeat);
    }

    private static Result.Rejection refusal(Result.AppendOutcome outcome) {
        return outcome instanceof Result.NotAppended(Result.Rejection rejection) ? rejection : null;
    }

    private static boolean isNew(Result.AppendOutcome outcome) {
        return outcome instanceof Result.Appended batch && !batch.duplicate();
    }

    private Prospect prospect(Command.AppendItem item) throws IOException {
        ModelLog log = model.log(item.logId());
        Grounds grounds = model.transactions.grounds(item, log).must(!log.exists(), Reason.LOG_NOT_FOUND);
        if (item.expectedOffset() >= 0) {
            log.leaveHiddenEnd();
        }
        Long original = log.producers.original(item).orElse(null);
        if (original != null) {
            return new Prospect(grounds, original, true);
        }

        KeyChecks.Idempotency key = item.keys().idempotency();
        boolean conditional = item.keys().condition() != null || item.keys().versions() != null;
        grounds.may(key != null || conditional, Reason.STALE_LOOKUP)
                .may(key != null, Reason.TOO_MANY_KEYS)
                // The writer judges the key of a topic, because the command has only a hash of all its records.
                .may(hasTopicKey(item), Reason.ROUTE_CHANGED)
                .may(hasTopicKey(item), Reason.IDEMPOTENCY_CONFLICT);
        KeyedBatch first = key == null ? null : keyed.get(key.id());
        long repeats = -1;
        if (first != null) {
            // A web hook's delivery has no content hash, so its key alone identifies a repeat. Its writer checks that
            // this was intended.
            boolean same = key.contentHash() == 0 || isSame(first.records, payloads(item), first.ofTopic);
            long slackMs = model.clocks.slackSince(first.index);
            if (model.nowMs + slackMs < first.expiresMs) {
                return new Prospect(grounds.must(!same, Reason.IDEMPOTENCY_CONFLICT), first.offset, true);
            }
            if (model.replica.timeMs() - slackMs <= first.expiresMs) {
                grounds.may(!same, Reason.IDEMPOTENCY_CONFLICT);
                repeats = same ? first.offset : -1;
            }
        }

        boolean hidden = model.version() >= StateVersion.HIDDEN_RECORDS && log.stableOffset() < log.end;
        // The writer that has made a condition on a key judges it, because the command has only a hash of the key.
        return new Prospect(
                grounds.and(log.producers.grounds(item))
                        .must(log.sealed, Reason.LOG_SEALED)
                        .must(item.writerEpoch() < log.writerEpoch, Reason.FENCED)
                        .must(
                                item.expectedOffset() >= 0 && (hidden || item.expectedOffset() != log.end),
                                Reason.OFFSET_MISMATCH)
                        .may(conditional, Reason.KEY_MISMATCH),
                repeats,
                false);
    }

    private void judge(Command.AppendItem item, Prospect prospect, Result.AppendOutcome outcome) {
        String subject = "the batch for " + model.log(item.logId()).name;
        if (outcome instanceof Result.Appended batch && (batch.duplicate() || prospect.mustRepeat)) {
            check(
                    batch.duplicate()
                            && batch.firstOffset() == prospect.original
                            && batch.nextOffset() == prospect.original + item.count(),
                    "a repeat gets the offsets of its original",
                    () -> subject + " gets " + batch + ", expected " + prospect.original);
        }
        if (prospect.mustRepeat || !(outcome instanceof Result.Appended batch && batch.duplicate())) {
            prospect.grounds.judge(model.noteRefusal(refusal(outcome)), subject);
        }
    }

    static List<WrittenRecord> payloads(Command.AppendItem item) throws IOException {
        return WrittenRecord.decode(
                BatchCompression.expand(item.bytes().duplicate(), item.crc32c()).records());
    }

    private static BitSet redundant(Command.AppendItem item) throws IOException {
        return WrittenRecord.redundant(
                BatchCompression.expand(item.bytes().duplicate(), item.crc32c()).records());
    }

    /** partitions.md: a consumer of the whole topic "gets such a delete once", so the entry must have a delete that is not skipped. */
    private static void checkOriginals(List<Command.AppendItem> items) throws IOException {
        Set<String> skipped = new HashSet<>();
        Set<String> delivered = new HashSet<>();
        for (Command.AppendItem item : items) {
            List<WrittenRecord> payloads = payloads(item);
            BitSet redundant = redundant(item);
            for (int i = 0; i < payloads.size(); i++) {
                if (payloads.get(i).value() == null) {
                    (redundant.get(i) ? skipped : delivered).add(payloads.get(i).key());
                }
            }
        }
        check(delivered.containsAll(skipped), "a reader of a topic gets each delete", skipped::toString);
    }

    /** Dead letters are copies, so the promises made to the writers of the originals do not apply to them. */
    private void add(Command.AppendItem item, Result.AppendOutcome outcome, boolean letters) throws IOException {
        if (!(outcome instanceof Result.Appended batch) || batch.duplicate()) {
            return;
        }
        ModelLog log = model.log(item.logId());
        check(
                batch.firstOffset() == log.end && batch.nextOffset() == log.end + item.count(),
                "a batch gets the next offsets",
                () -> log.name + " ends at " + log.end + ", found " + batch);
        check(
                batch.timestampMs() >= log.activeMs - model.clocks.slackSince(log.activeIndex)
                        && model.mayHaveReached(batch.timestampMs(), model.index()),
                "timestamps follow the clocks and never decrease",
                () -> log.name + " " + batch + " at " + model.nowMs);
        List<WrittenRecord> payloads = payloads(item);
        BitSet redundant = redundant(item);
        for (int i = 0; i < payloads.size(); i++) {
            var record =
                    new ModelRecord(log, i, payloads.get(i), batch, item.bytes().remaining(), model.index());
            record.redundant = redundant.get(i);
            if (!letters) {
                model.promises.appending(record);
            }
            log.records.put(record.offset, record);
            if (item.transactional()) {
                model.transactions.add(item.producerId(), record);
            }
        }
        log.moveEnd(batch.nextOffset());
        log.activeMs = batch.timestampMs();
        log.activeIndex = model.index();
        log.producers.appended(item, batch);
        if (log.writerEpoch == Command.NO_EPOCH && item.writerEpoch() != Command.NO_EPOCH) {
            firstFenced.add(log);
        }
        log.fencedIndex = item.writerEpoch() > log.writerEpoch ? model.index() : log.fencedIndex;
        log.writerEpoch = item.writerEpoch();
        if (item.keys().idempotency() != null) {
            ModelLog owner = hasTopicKey(item)
                    ? model.topics.partitionsWith(log).stream().findFirst().orElse(log)
                    : log;
            long expiresMs = batch.timestampMs() + owner.settingOrDay(Setting.IDEMPOTENCY_WINDOW_MS);
            keyed.put(
                    item.keys().idempotency().id(),
                    new KeyedBatch(payloads, batch.firstOffset(), expiresMs, model.index(), hasTopicKey(item)));
            log.keysExpireMs = Math.max(log.keysExpireMs, expiresMs);
        }
    }
}
