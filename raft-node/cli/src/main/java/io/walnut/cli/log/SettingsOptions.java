package io.walnut.cli.log;

import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.options.UnitOptions;
import io.walnut.cli.options.UsageErrors;
import io.walnut.client.LogSettings;
import io.walnut.client.LogSettings.Compression;
import io.walnut.client.WebHookSettings;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;

/** The settings of a log, a mixin for commands that create or change one. */
public final class SettingsOptions {

    @Option(
            names = "--max-age",
            paramLabel = "TIME",
            converter = AgeConverter.class,
            description = "Delete records that are older: 12h, 7d; none for no limit.")
    @Nullable
    Duration maxAge;

    @Option(
            names = "--max-records",
            paramLabel = "N",
            converter = CountConverter.class,
            description = "Delete the oldest records when there are more, counting compacted ones; none for no limit.")
    @Nullable
    Long maxRecords;

    @Option(
            names = "--max-bytes",
            paramLabel = "SIZE",
            converter = SizeConverter.class,
            description = "Delete the oldest records when they take more: 500MiB, 10GiB; none for no limit.")
    @Nullable
    Long maxBytes;

    @Option(
            names = "--idle-seal",
            paramLabel = "TIME",
            converter = AgeConverter.class,
            description = "Seal the log when nothing has been appended for this long: 30m, 1d; none to leave it open.")
    @Nullable
    Duration sealIdle;

    @Option(
            names = "--keep-local",
            paramLabel = "TIME|SIZE",
            converter = KeepLocalConverter.class,
            description =
                    "Move records beyond this age or size to the nodes' tier.location: 6h, 10GiB; all to keep new records on the disks.")
    @Nullable
    LogSettings keepLocal;

    @Option(
            names = "--compact-by-key",
            negatable = true,
            description = "Keep only the newest record of each key. Also allows 'walnut get' and --if-version.")
    @Nullable
    Boolean compactByKey;

    @Option(
            names = "--index-keys",
            negatable = true,
            description = "Index every record by its key, for 'walnut get', 'walnut history' and --if-version.")
    @Nullable
    Boolean indexKeys;

    @Option(
            names = "--keep-deletes",
            paramLabel = "TIME",
            converter = ClientOptions.TimeConverter.class,
            description = "How long a compaction keeps a record that deletes its key (24h in a new log).")
    @Nullable
    Duration keepDeletes;

    @Option(
            names = "--min-compaction-lag",
            paramLabel = "TIME",
            converter = AgeConverter.class,
            description = "Compact only records that are at least this old: 10m, 1d; none for all records.")
    @Nullable
    Duration compactionLag;

    @Option(
            names = "--idempotency-window",
            paramLabel = "TIME",
            converter = AgeConverter.class,
            description = "Recognise a repeated idempotency key for this long: 10m, 7d; none for the default of 24h.")
    @Nullable
    Duration idempotencyWindow;

    @Option(names = "--compression", paramLabel = "CODEC", description = "Compress new batches: none, lz4 or zstd.")
    @Nullable
    Compression compression;

    @Option(
            names = "--max-record-bytes",
            paramLabel = "SIZE",
            converter = SizeConverter.class,
            description = "Refuse larger records; none for the limit of the cluster.")
    @Nullable
    Long maxRecordSize;

    @Option(
            names = "--max-bytes-per-second",
            paramLabel = "SIZE",
            converter = SizeConverter.class,
            description = "Bytes per second that all writers together may append; none for no limit.")
    @Nullable
    Long quotaBytes;

    @Option(
            names = "--max-appends-per-second",
            paramLabel = "N",
            converter = CountConverter.class,
            description = "Batches per second that all writers together may append; none for no limit.")
    @Nullable
    Long quotaAppends;

    @Option(
            names = "--webhook-headers",
            paramLabel = "NAMES",
            description =
                    "Request headers that the record of a web hook keeps: x-github-event,ce-*; :path for its path and query; none for no header.")
    @Nullable
    String webHookHeaders;

    @Option(
            names = "--webhook-key",
            paramLabel = "SOURCES",
            description =
                    "Where a web hook has its key: header:NAME, query:NAME, form:NAME or json:/POINTER; none for no key.")
    @Nullable
    String webHookKey;

    @Option(
            names = "--webhook-idempotency-key",
            paramLabel = "SOURCES",
            description =
                    "Where a web hook has the id by which a second delivery is recognised, in the same form. Sets --idempotency-window to 7d, unless the log has one.")
    @Nullable
    String webHookIdempotencyKey;

    @Option(
            names = "--webhook-challenge",
            paramLabel = "SOURCES",
            description =
                    "Where the handshake of a web hook has the challenge to send back, in the same form; none for no handshake.")
    @Nullable
    String webHookChallenge;

    @Option(
            names = "--webhook-response",
            paramLabel = "KIND",
            description = "The response to a stored web hook: receipt (the default), empty or twiml.")
    @Nullable
    String webHookResponse;

    @Option(
            names = "--seal-idle",
            hidden = true,
            paramLabel = "TIME",
            converter = AgeConverter.class,
            description = "The same as --idle-seal.")
    @Nullable
    Duration olderSealIdle;

    @Option(
            names = "--compaction-lag",
            hidden = true,
            paramLabel = "TIME",
            converter = AgeConverter.class,
            description = "The same as --min-compaction-lag.")
    @Nullable
    Duration olderCompactionLag;

    @Option(
            names = "--max-record-size",
            hidden = true,
            paramLabel = "SIZE",
            converter = SizeConverter.class,
            description = "The same as --max-record-bytes.")
    @Nullable
    Long olderMaxRecordSize;

    @Option(
            names = "--quota-bytes",
            hidden = true,
            paramLabel = "SIZE",
            converter = SizeConverter.class,
            description = "The same as --max-bytes-per-second.")
    @Nullable
    Long olderQuotaBytes;

    @Option(
            names = "--quota-appends",
            hidden = true,
            paramLabel = "N",
            converter = CountConverter.class,
            description = "The same as --max-appends-per-second.")
    @Nullable
    Long olderQuotaAppends;

    @Spec(Spec.Target.MIXEE)
    CommandSpec command;

    boolean changesWebHook() {
        return Stream.of(webHookHeaders, webHookKey, webHookIdempotencyKey, webHookChallenge, webHookResponse)
                .anyMatch(Objects::nonNull);
    }

    /** Applies the web hook options from the command line to {@code before}, and returns the result. */
    WebHookSettings on(WebHookSettings before) {
        return new WebHookSettings(
                items(webHookHeaders, before.headers()),
                items(webHookKey, before.key()),
                items(webHookIdempotencyKey, before.idempotencyKey()),
                items(webHookChallenge, before.challenge()),
                String.join(",", items(webHookResponse, List.of(before.response()))));
    }

    private static List<String> items(@Nullable String option, List<String> before) {
        if (option == null) {
            return before;
        }
        return option.isBlank() || option.equalsIgnoreCase("none") ? List.of() : List.of(option.split(",", -1));
    }

    /** Returns these settings with the options that were given. */
    LogSettings on(LogSettings before) {
        LogSettings settings = before;
        Duration idle = either(sealIdle, olderSealIdle, "--idle-seal");
        Duration lag = either(compactionLag, olderCompactionLag, "--min-compaction-lag");
        Long recordBytes = either(maxRecordSize, olderMaxRecordSize, "--max-record-bytes");
        Long bytes = either(quotaBytes, olderQuotaBytes, "--max-bytes-per-second");
        Long appends = either(quotaAppends, olderQuotaAppends, "--max-appends-per-second");
        settings = maxAge == null ? settings : settings.withMaxAge(maxAge);
        settings = maxRecords == null ? settings : settings.withMaxRecords(maxRecords);
        settings = maxBytes == null ? settings : settings.withMaxBytes(maxBytes);
        settings = keepLocal == null
                ? settings
                : settings.withKeepLocal(Duration.ofMillis(keepLocal.keepLocalMs()))
                        .withKeepLocalBytes(keepLocal.keepLocalBytes());
        settings = compactByKey == null ? settings : settings.withCompactByKey(compactByKey);
        settings = indexKeys == null ? settings : settings.withIndexKeys(indexKeys);
        settings = keepDeletes == null ? settings : settings.withKeepDeletes(keepDeletes);
        settings = lag == null ? settings : settings.withMinCompactionLag(lag);
        settings = idempotencyWindow == null ? settings : settings.withIdempotencyWindow(idempotencyWindow);
        settings = compression == null ? settings : settings.withCompression(compression);
        settings = recordBytes == null ? settings : settings.withMaxRecordBytes(recordBytes);
        settings = bytes == null ? settings : settings.withMaxBytesPerSecond(bytes);
        settings = appends == null ? settings : settings.withMaxAppendsPerSecond(appends);
        return idle == null ? settings : settings.withIdleSeal(idle);
    }

    private <T> @Nullable T either(@Nullable T value, @Nullable T older, String option) {
        if (value != null && older != null) {
            throw new ParameterException(
                    command.commandLine(), option + " is also given under its older name; leave that one out");
        }
        return value != null ? value : older;
    }

    /** Parses a time, or {@code none} as zero. */
    public static final class AgeConverter implements ITypeConverter<Duration> {
        @Override
        public Duration convert(String text) {
            return text.equalsIgnoreCase("none") ? Duration.ZERO : new ClientOptions.TimeConverter().convert(text);
        }
    }

    /** Parses a time, a size or {@code all}. A size must end with B, because 10m could otherwise be either. */
    static final class KeepLocalConverter implements ITypeConverter<LogSettings> {
        @Override
        public LogSettings convert(String text) {
            String value = text.strip().toLowerCase(Locale.ROOT);
            if (value.equals("all")) {
                return LogSettings.KEEP_ALL;
            }
            if (!text.strip().matches(".*[1-9].*(m|(?i:[bshd]|min))")) {
                throw new TypeConversionException("found '" + text
                        + "', expected a time such as 6h, a size such as 10GiB, or all. 1B moves all records");
            }
            return value.endsWith("b")
                    ? LogSettings.KEEP_ALL.withKeepLocalBytes(new SizeConverter().convert(text))
                    : LogSettings.KEEP_ALL.withKeepLocal(new AgeConverter().convert(text));
        }
    }

    /** Parses a number, or {@code none} as 0. */
    static final class CountConverter implements ITypeConverter<Long> {
        @Override
        public Long convert(String text) {
            return text.equalsIgnoreCase("none") ? 0L : UsageErrors.positive(text);
        }
    }

    /** Parses a size such as {@code 10GiB}, or {@code none} as 0. */
    public static final class SizeConverter implements ITypeConverter<Long> {
        @Override
        public Long convert(String text) {
            if (text.equalsIgnoreCase("none")) {
                return 0L;
            }
            long bytes = UnitOptions.size(text);
            if (bytes == 0) {
                throw new TypeConversionException("'" + text + "' is too small; expected 1 or more, or none");
            }
            return bytes;
        }
    }
}
