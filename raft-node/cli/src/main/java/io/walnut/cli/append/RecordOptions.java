package io.walnut.cli.append;

import com.google.common.base.CharMatcher;
import io.walnut.cli.group.CopiedLetters;
import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.options.HeaderConverter;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.options.WhenConverter;
import io.walnut.cli.output.BadInputException;
import io.walnut.client.AppendCondition;
import io.walnut.client.Appender;
import io.walnut.client.Header;
import io.walnut.client.Record;
import io.walnut.text.DueHeader;
import io.walnut.text.Printable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.Spec.Target;

/** What {@code append} adds to the lines, and what must hold for them. */
final class RecordOptions {
    /** No cluster accepts a larger batch. */
    private static final int MOST_BYTES = 16 << 20;

    @Spec(Target.MIXEE)
    CommandSpec spec;

    @Option(names = "--key", paramLabel = "KEY", description = "Key of each record.")
    Optional<String> key = Optional.empty();

    @Option(
            names = "--key-separator",
            paramLabel = "TEXT",
            description =
                    "Take the key from each line, up to the first occurrence of this text; the rest is the value.")
    @Nullable
    String separator;

    @Option(names = "--delete", description = "Take each line as a key, and append a record that deletes it.")
    boolean delete;

    @Option(
            names = "--time",
            paramLabel = "TIME",
            converter = WhenConverter.class,
            description = "Event time of each record, such as 2026-01-31T09:30:00Z.")
    @Nullable
    Instant time;

    @Option(
            names = "--ttl",
            paramLabel = "TIME",
            converter = ClientOptions.TimeConverter.class,
            description = "Time to live of each record, such as 12h. The log must be compacted by key.")
    @Nullable
    Duration timeToLive;

    @Option(
            names = "--due",
            paramLabel = "TIME",
            converter = DueConverter.class,
            description =
                    "Queues deliver each record only from this time on, such as 2026-01-31T09:30:00Z, or 2h for in two hours.")
    @Nullable
    Due due;

    @Option(
            names = "--header",
            paramLabel = "NAME=VALUE",
            converter = HeaderConverter.class,
            description = "Header of each record. Can be repeated.")
    List<Header> headers = new ArrayList<>();

    @Option(
            names = "--expect",
            paramLabel = "OFFSET",
            description = "Append only if the log ends at this offset, and all lines as one atomic batch.")
    @Nullable
    Long expect;

    @Option(
            names = "--log-id",
            paramLabel = "ID",
            description =
                    "With --expect: append only if the log has this id, and so is not a new log of the same name.")
    @Nullable
    Long logId;

    @Option(
            names = "--writer-epoch",
            paramLabel = "EPOCH",
            description = "Append only if no writer with a higher epoch has, and all lines as one atomic batch.")
    @Nullable
    Long writerEpoch;

    @Option(
            names = "--if-version",
            paramLabel = "VERSION",
            description =
                    "Append only if a key still has the version that 'walnut get --print-version' has printed, and all lines as one atomic batch. May be repeated.")
    List<String> keyVersions = new ArrayList<>();

    @Option(
            names = "--expect-key",
            hidden = true,
            paramLabel = "OFFSET",
            description =
                    "Append only if the newest record of the first line's key is at this offset, or if that key is 'absent'; all lines as one atomic batch. Prefer --if-version, which is never ambiguous.")
    @Nullable
    String expectKey;

    @Option(
            names = "--expect-key-in",
            hidden = true,
            paramLabel = "PARTITION",
            description = "With --expect-key on a topic: the log that 'walnut get --output json' has printed.")
    @Nullable
    String expectKeyIn;

    @Option(
            names = "--idempotency-key",
            paramLabel = "ID",
            description =
                    "Append only if the log has not seen this id, and all lines as one atomic batch. A repeat prints the first offsets.")
    @Nullable
    String idempotencyKey;

    @Option(
            names = "--format",
            paramLabel = "FORMAT",
            description =
                    "What a line is: raw for the value of a record (default), or records for a line of 'walnut read --output jsonl'.")
    Format format = Format.RAW;

    enum Format {
        RAW,
        RECORDS
    }

    private long lines;

    /** Set once the target is known. */
    @Nullable
    CopiedLetters copiedLetters;

    void check(boolean resumes) {
        if (format == Format.RECORDS && changesLines()) {
            throw new ParameterException(
                    spec.commandLine(),
                    "with --format records, each line has its own key, headers and times; leave out the options for those");
        }
        if ((key.isPresent() ? 1 : 0) + (separator != null ? 1 : 0) + (delete ? 1 : 0) > 1) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--key, --key-separator and --delete each say where the key comes from; give only one. To delete a key: echo KEY | walnut append LOG --delete");
        }
        if (separator != null && separator.isEmpty()) {
            throw new ParameterException(spec.commandLine(), "--key-separator is empty; expected a text such as =");
        }
        if (resumes && isConditional()) {
            throw new ParameterException(
                    spec.commandLine(),
                    conditions() + " append one atomic batch, so there is nothing to resume; leave out --resume");
        }
        if (expectKey != null && !expectKey.matches("absent|\\d{1,18}")) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--expect-key is '" + expectKey
                            + "'; expected 'absent', or the offset that 'walnut get --output json' prints. For a version, use --if-version");
        }
        if (keyVersions.contains("")) {
            throw new ParameterException(
                    spec.commandLine(), "--if-version is empty; expected what 'walnut get --print-version' prints");
        }
        if (expectKeyIn != null && expectKey == null) {
            throw new ParameterException(
                    spec.commandLine(), "--expect-key-in goes only with --expect-key; add that, or leave it out");
        }
        if (expectKey != null && key.isEmpty() && separator == null && !delete) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--expect-key needs records with a key; add --key, --key-separator or --delete");
        }
        if (logId != null && expect == null) {
            throw new ParameterException(
                    spec.commandLine(), "--log-id goes only with --expect; add that, or leave it out");
        }
        UsageErrors.require(spec, "--log-id", logId == null ? 1 : logId, 1);
        UsageErrors.require(spec, "--expect", expect == null ? 0 : expect, 0);
        UsageErrors.require(spec, "--writer-epoch", writerEpoch == null ? 1 : writerEpoch, 1);
    }

    boolean isConditional() {
        return expect != null
                || writerEpoch != null
                || expectKey != null
                || idempotencyKey != null
                || !keyVersions.isEmpty();
    }

    private String conditions() {
        return expect != null || writerEpoch != null
                ? "--expect and --writer-epoch"
                : keyVersions.isEmpty() ? "--expect-key and --idempotency-key" : "--if-version and --idempotency-key";
    }

    /** Adds a line to an appender. */
    void add(Appender appender, byte[] source, int start, int length) throws IOException {
        if (format == Format.RAW && !changesLines()) {
            appender.add(source, start, length);
        } else {
            appender.add(record(source, start, length));
        }
    }

    private boolean changesLines() {
        return key.isPresent()
                || !headers.isEmpty()
                || separator != null
                || delete
                || time != null
                || due != null
                || timeToLive != null;
    }

    Record record(byte[] source, int start, int length) throws IOException {
        if (format == Format.RECORDS) {
            Record copy = JsonLines.parse(lines, source, start, length);
            Optional<String> group = Objects.requireNonNull(copiedLetters).groupOf(copy);
            if (group.isPresent()) {
                throw new BadInputException(
                        "line " + lines + " is a dead letter of group '" + Printable.of(group.get())
                                + "', and the target holds the letters of that group, so the copy would count as a new one;"
                                + " use the original with 'walnut group redeliver', or copy it to another log, and use only one of the two");
            }
            return copy;
        }
        Record record =
                keyed(Arrays.copyOfRange(source, start, start + length)).withHeaders(headers.toArray(Header[]::new));
        record = time == null ? record : record.withTime(time);
        record = due == null ? record : withDue(record, due);
        return timeToLive == null ? record : record.withTimeToLive(timeToLive);
    }

    /** With an idempotency key, the delay is stored too, so that the cluster recognizes a repeat although its due time is later. */
    private Record withDue(Record record, Due when) {
        List<Header> all = new ArrayList<>(record.headers());
        if (idempotencyKey != null) {
            when.delay.ifPresent(
                    delay -> all.add(Header.of(DueHeader.DELAY, delay.toString().getBytes(StandardCharsets.UTF_8))));
        }
        return record.withHeaders(all.toArray(Header[]::new)).withDueTime(when.time);
    }

    /** A due time, and the delay if it was given as one. */
    record Due(Instant time, Optional<Duration> delay) {}

    static final class DueConverter implements ITypeConverter<Due> {
        @Override
        public Due convert(String text) {
            return new Due(new WhenConverter.Ahead().convert(text), WhenConverter.duration(text));
        }
    }

    private Record keyed(byte[] line) throws IOException {
        if (delete) {
            return Record.delete(
                    key(line, line.length > 0 && line[line.length - 1] == '\r' ? line.length - 1 : line.length));
        }
        if (separator == null) {
            return key.map(text -> Record.of(text.getBytes(StandardCharsets.UTF_8), line))
                    .orElseGet(() -> Record.of(line));
        }
        byte[] mark = separator.getBytes(StandardCharsets.UTF_8);
        for (int at = 0; at + mark.length <= line.length; at++) {
            if (Arrays.equals(line, at, at + mark.length, mark, 0, mark.length)) {
                return Record.of(key(line, at), Arrays.copyOfRange(line, at + mark.length, line.length));
            }
        }
        throw new BadInputException(
                "line " + lines + " has no '" + separator + "'; expected KEY" + separator + "VALUE");
    }

    /** A key must match those of other records, so what an editor adds to a file is not a part of it. */
    private static byte[] key(byte[] line, int end) throws IOException {
        String begin = new String(line, 0, Math.min(3, end), StandardCharsets.ISO_8859_1);
        if (begin.startsWith("\u00ff\u00fe") || begin.startsWith("\u00fe\u00ff")) {
            throw new BadInputException("the input is UTF-16; expected keys in UTF-8: save it again in that encoding");
        }
        return Arrays.copyOfRange(line, begin.equals("\u00ef\u00bb\u00bf") ? 3 : 0, end);
    }

    /** Counts a line, and returns whether to skip it. Blank lines are skipped if lines have keys or are JSON. */
    boolean skips(byte[] source, int start, int length) {
        lines++;
        if (format == Format.RECORDS) {
            return JsonLines.isBlank(source, start, length);
        }
        return (delete || separator != null) && (length == 0 || (length == 1 && source[start] == '\r'));
    }

    /** Returns the condition for a batch that is not empty. */
    AppendCondition condition(List<Record> batch) {
        return new AppendCondition(
                expect == null ? -1 : expect,
                writerEpoch == null ? 0 : writerEpoch,
                idempotencyKey,
                expectKey == null
                        ? null
                        : ByteBuffer.wrap(batch.getFirst().key().orElseThrow()),
                expectKey == null || expectKey.equals("absent") ? -1 : Long.parseLong(expectKey),
                expectKeyIn,
                keyVersions.stream().map(CharMatcher.is('"')::trimFrom).toList(), // as in an ETag
                logId == null ? 0 : logId);
    }

    /** Adds all lines to one batch, and returns the size of the input. */
    long readBatch(InputStream in, List<Record> batch) throws IOException {
        long[] taken = {0};
        return new Lines(in).forEach((source, start, length) -> {
            taken[0] += length + 2; // at least what its encoding adds

            if (taken[0] > MOST_BYTES) {
                throw new ParameterException(
                        spec.commandLine(),
                        "the input has more than " + MOST_BYTES
                                + " bytes, which do not fit into one batch of any limits.batch-size; append without "
                                + conditions());
            }
            if (!skips(source, start, length)) {
                batch.add(record(source, start, length));
            }
        });
    }
}
