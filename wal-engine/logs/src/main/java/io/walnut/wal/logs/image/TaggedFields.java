package io.walnut.wal.logs.image;

import static io.walnut.wal.logs.Varint.putVarint;
import static io.walnut.wal.logs.image.Image.putRanges;
import static io.walnut.wal.logs.image.Image.putText;
import static io.walnut.wal.logs.image.ImageReader.readRanges;

import io.walnut.wal.logs.Boundaries;
import io.walnut.wal.logs.HistoryGaps;
import io.walnut.wal.logs.ImageInput;
import io.walnut.wal.logs.KeyMetadata;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.Reread;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.Deletion;
import io.walnut.wal.logs.state.LogOrigin;
import io.walnut.wal.logs.state.LogState;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The fields at the end of a log in an image: {@code (tag v | value) ... | 0}, sorted by tag. A field that has its default is left out, so an
 * older release can read a state that does not use it yet. The tags below 64 are the numbers of settings.
 */
final class TaggedFields {
    private interface Writer {
        void write(DataOutputStream out, LogState log) throws IOException;
    }

    private interface Reader {
        void read(ImageInput in, LogState log) throws IOException, MalformedException;
    }

    private record Field(int tag, Predicate<LogState> isSet, Writer writer, Reader reader) {}

    private static final List<Field> FIELDS = Stream.concat(
                    Stream.of(Setting.values())
                            .filter(setting -> setting.number > Setting.INDEX_KEYS.number)
                            .map(TaggedFields::of),
                    Stream.of(
                            new Field(
                                    64,
                                    log -> log.returnOffset() != 0
                                            || !log.originalName().isEmpty(),
                                    TaggedFields::writeReturn,
                                    TaggedFields::readReturn),
                            new Field(
                                    65,
                                    TaggedFields::hasUnusualDeletion,
                                    TaggedFields::writeInTopic,
                                    TaggedFields::readInTopic),
                            new Field(
                                    66,
                                    log -> !log.keyMetadata().equals(KeyMetadata.NONE),
                                    (out, log) -> writeKeyMetadata(out, log.keyMetadata()),
                                    TaggedFields::readKeyMetadata),
                            new Field(
                                    67,
                                    log -> !log.boundaries().equals(Boundaries.NONE),
                                    (out, log) -> writeBoundaries(out, log.boundaries()),
                                    (in, log) -> log.setBoundaries(readBoundaries(in, log))),
                            new Field(
                                    68,
                                    log -> !redelivering(log).isEmpty(),
                                    TaggedFields::writeRedeliveries,
                                    TaggedFields::readRedeliveries),
                            new Field(
                                    69,
                                    log -> !rereads(log).isEmpty(),
                                    TaggedFields::writeRereads,
                                    TaggedFields::readRereads),
                            new Field(
                                    70, LogState::hasStoredOrigin, TaggedFields::writeOrigin, TaggedFields::readOrigin),
                            new Field(
                                    71,
                                    log -> !log.unusedCopies().isEmpty(),
                                    TaggedFields::writeUnusedCopies,
                                    TaggedFields::readUnusedCopies),
                            new Field(
                                    72,
                                    log -> log.returnedMs() != 0,
                                    (out, log) -> putVarint(out, log.returnedMs()),
                                    (in, log) -> log.setReturnedMs(in.varint())),
                            new Field(
                                    73,
                                    log -> !log.historyGaps().equals(HistoryGaps.NONE),
                                    (out, log) -> writeHistoryGaps(out, log.historyGaps()),
                                    TaggedFields::readHistoryGaps)))
            .sorted(Comparator.comparingInt(Field::tag))
            .toList();

    private TaggedFields() {}

    static boolean anyIn(LogState log) {
        return FIELDS.stream().anyMatch(field -> field.isSet.test(log));
    }

    static void write(DataOutputStream out, LogState log) throws IOException {
        for (Field field : FIELDS) {
            if (field.isSet.test(log)) {
                putVarint(out, field.tag);
                field.writer.write(out, log);
            }
        }
        putVarint(out, 0);
    }

    static void read(ImageInput in, LogState log) throws IOException, MalformedException {
        long tag = in.varint();
        for (Field field : FIELDS) {
            if (field.tag == tag) {
                field.reader.read(in, log);
                tag = in.varint();
            }
        }
        if (tag != 0) {
            throw new MalformedException(
                    "image: log " + log.id + " has the tag " + tag + ", which is unknown or out of order");
        }
    }

    private static Field of(Setting setting) {
        return new Field(
                setting.number,
                log -> log.policy().get(setting) != 0,
                (out, log) -> putVarint(out, log.policy().get(setting)),
                (in, log) -> log.restorePolicy(log.policy().with(Map.of(setting, in.varint())), log.compaction()));
    }

    private static void writeReturn(DataOutputStream out, LogState log) throws IOException {
        putVarint(out, log.returnOffset());
        putText(out, log.originalName());
    }

    private static void readReturn(ImageInput in, LogState log) throws IOException, MalformedException {
        log.setReturnOffset(in.varint());
        log.setOriginalName(ImageQueues.text(in));
    }

    /** Usually, deleted logs were partitions if their deletion has a number of partitions. */
    private static boolean hasUnusualDeletion(LogState log) {
        Deletion deletion = log.deletion();
        return deletion != null && deletion.inTopic() != (deletion.partitions() > 0);
    }

    private static void writeInTopic(DataOutputStream out, LogState log) throws IOException {
        putVarint(out, Objects.requireNonNull(log.deletion()).inTopic() ? 1 : 0);
    }

    private static void readInTopic(ImageInput in, LogState log) throws IOException, MalformedException {
        Deletion usual = log.deletion();
        if (usual == null) {
            throw new MalformedException("image: log " + log.id + " has a field of a deletion, but is not deleted");
        }
        log.setDeletion(new Deletion(usual.timestampMs(), usual.id(), usual.partitions(), in.varint() != 0));
    }

    private static void writeKeyMetadata(DataOutputStream out, KeyMetadata keys) throws IOException {
        putVarint(out, keys.generation());
        putVarint(out, keys.forgottenLsn());
        putVarint(out, keys.forgottenEnd());
        putVarint(out, keys.homeSize() + 1L);
        putVarint(out, keys.strayEnd());
        putVarint(out, keys.deletedEnd());
        putNumbers(out, keys.compactionSwitches());
    }

    private static void writeHistoryGaps(DataOutputStream out, HistoryGaps gaps) throws IOException {
        putVarint(out, gaps.removedMs());
        putVarint(out, gaps.compactedMs());
        putVarint(out, gaps.compactionEndLsn());
        putVarint(out, gaps.predatesHomes() ? 1 : 0);
        putVarint(out, gaps.topic().deletedMs());
        putVarint(out, gaps.topic().deletedId());
        putVarint(out, gaps.topic().switchLsn());
    }

    private static void readHistoryGaps(ImageInput in, LogState log) throws IOException, MalformedException {
        log.setHistoryGaps(new HistoryGaps(
                in.varint(),
                in.varint(),
                in.varint(),
                in.varint() != 0,
                new HistoryGaps.OfTopic(in.varint(), in.varint(), in.varint())));
    }

    private static void writeOrigin(DataOutputStream out, LogState log) throws IOException {
        putVarint(out, log.origin().endOffset());
        putVarint(out, log.origin().sources().size());
        for (LogOrigin.Source source : log.origin().sources()) {
            putVarint(out, source.logId());
            putVarint(out, source.sharedEnd());
        }
    }

    private static void readOrigin(ImageInput in, LogState log) throws IOException, MalformedException {
        long endOffset = in.varint();
        List<LogOrigin.Source> sources = new ArrayList<>();
        for (long left = in.varint(); left != 0; left--) {
            sources.add(new LogOrigin.Source(in.varint(), in.varint()));
        }
        log.setOrigin(new LogOrigin(endOffset, sources));
    }

    private static void putNumbers(DataOutputStream out, List<Long> numbers) throws IOException {
        putVarint(out, numbers.size());
        for (long number : numbers) {
            putVarint(out, number);
        }
    }

    private static void readKeyMetadata(ImageInput in, LogState log) throws IOException, MalformedException {
        log.setKeyMetadata(new KeyMetadata(
                in.varint(),
                in.varint(),
                in.varint(),
                (int) in.varint() - 1,
                in.varint(),
                in.varint(),
                readNumbers(in)));
    }

    private static List<Long> readNumbers(ImageInput in) throws IOException, MalformedException {
        List<Long> numbers = new ArrayList<>();
        for (long left = in.varint(); left != 0; left--) {
            numbers.add(in.varint());
        }
        return numbers;
    }

    private static void writeBoundaries(DataOutputStream out, Boundaries boundaries) throws IOException {
        putVarint(out, boundaries.last());
        putVarint(out, boundaries.ends().size());
        for (Boundaries.Boundary boundary : boundaries.ends()) {
            putVarint(out, boundary.number());
            putVarint(out, boundary.endOffset());
            putVarint(out, boundary.resizes() ? 1 : 0);
        }
    }

    private static Boundaries readBoundaries(ImageInput in, LogState log) throws IOException, MalformedException {
        long last = in.varint();
        List<Boundaries.Boundary> ends = new ArrayList<>();
        var before = new Boundaries.Boundary(0, 0, false);
        for (long left = in.varint(); left != 0; left--) {
            var next = new Boundaries.Boundary(in.varint(), in.varint(), in.varint() != 0);
            if (next.number() <= before.number() || next.number() > last || next.endOffset() <= before.endOffset()) {
                throw new MalformedException("log '" + log.name() + "' has " + next + " after " + before
                        + "; expected ascending offsets, and ascending numbers up to " + last);
            }
            ends.add(next);
            before = next;
        }
        return new Boundaries(last, ends);
    }

    private static List<Map.Entry<String, CursorState>> redelivering(LogState log) {
        return log.cursors().entrySet().stream()
                .filter(cursor -> cursor.getValue().redeliveries().size() > 0)
                .toList();
    }

    private static void writeRedeliveries(DataOutputStream out, LogState log) throws IOException {
        List<Map.Entry<String, CursorState>> cursors = redelivering(log);
        putVarint(out, cursors.size());
        for (Map.Entry<String, CursorState> cursor : cursors) {
            putText(out, cursor.getKey());
            putRanges(out, cursor.getValue().redeliveries());
        }
    }

    private static void readRedeliveries(ImageInput in, LogState log) throws IOException, MalformedException {
        Map<String, CursorState> known = log.cursors();
        for (long left = in.varint(); left != 0; left--) {
            String name = ImageQueues.text(in);
            OffsetRanges offsets = readRanges(in);
            CursorState cursor = known.get(name);
            if (cursor == null || log.queues().containsKey(name)) {
                throw new MalformedException("image: log " + log.id + " has redeliveries for '" + name
                        + "', expected one of its plain cursors");
            }
            log.withCursors(cursors -> {
                cursors.redeliver(name, offsets, cursor.movedMs());
                return null;
            });
        }
    }

    private static List<Map.Entry<String, Reread>> rereads(LogState log) {
        return log.rereads().entrySet().stream()
                .flatMap(cursor -> cursor.getValue().stream().map(reread -> Map.entry(cursor.getKey(), reread)))
                .toList();
    }

    private static void writeRereads(DataOutputStream out, LogState log) throws IOException {
        List<Map.Entry<String, Reread>> rereads = rereads(log);
        putVarint(out, rereads.size());
        for (Map.Entry<String, Reread> reread : rereads) {
            putText(out, reread.getKey());
            writeReread(out, reread.getValue());
        }
    }

    static void writeReread(DataOutputStream out, Reread reread) throws IOException {
        putVarint(out, reread.offset());
        putVarint(out, reread.timeMs());
        putVarint(out, reread.assumed() ? 1 : 0);
    }

    static Reread readReread(ImageInput in) throws IOException, MalformedException {
        return new Reread(in.varint(), in.varint(), in.varint() != 0);
    }

    private static void readRereads(ImageInput in, LogState log) throws IOException, MalformedException {
        Map<String, CursorState> known = log.cursors();
        for (long left = in.varint(); left != 0; left--) {
            String cursor = ImageQueues.text(in);
            Reread reread = readReread(in);
            if (!known.containsKey(cursor)) {
                throw new MalformedException(
                        "image: log " + log.id + " has a reread for '" + cursor + "', expected one of its cursors");
            }
            log.withCursors(all -> {
                all.addReread(cursor, reread);
                return null;
            });
        }
    }

    private static void writeUnusedCopies(DataOutputStream out, LogState log) throws IOException {
        List<String> cursors = log.unusedCopies();
        putVarint(out, cursors.size());
        for (String cursor : cursors) {
            putText(out, cursor);
        }
    }

    private static void readUnusedCopies(ImageInput in, LogState log) throws IOException, MalformedException {
        Map<String, CursorState> known = log.cursors();
        for (long left = in.varint(); left != 0; left--) {
            String cursor = ImageQueues.text(in);
            if (!known.containsKey(cursor)) {
                throw new MalformedException(
                        "image: log " + log.id + " has an unused copy '" + cursor + "', expected one of its cursors");
            }
            log.withCursors(all -> {
                all.addUnusedCopy(cursor);
                return null;
            });
        }
    }
}
