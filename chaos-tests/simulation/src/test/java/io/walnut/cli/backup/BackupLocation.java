package io.walnut.cli.backup;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.grpc.MethodDescriptor;
import io.walnut.cli.output.Terminal;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.grpc.admin.BackupSource;
import io.walnut.node.grpc.admin.ClusterCalls;
import io.walnut.node.objects.DirectoryObjectStore;
import io.walnut.node.objects.EncryptionKeys;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.read.PageReader;
import io.walnut.protocol.admin.v1.MarkBackupRequest;
import io.walnut.simulation.operator.RestoredRecords;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.BiFunction;
import java.util.function.IntSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.NullUnmarked;
import picocli.CommandLine;

/** Runs the backup commands on a directory for the simulation. If a command needs a connection or a clock, this calls the code behind it. */
@NullUnmarked
public final class BackupLocation {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Pattern SKIP_TO = Pattern.compile("add --skip-to (\\d+)");

    private static final ByteArrayOutputStream OUT = new ByteArrayOutputStream();

    // Shared, because building a parser takes longer than running a command.
    private static final CommandLine POINT = new CommandLine(new WithPoint());
    private static final CommandLine COMMANDS = new CommandLine(
                    new BackupCommand(new Terminal(null, OUT, System.err, false, (_, _) -> null)))
            .setCaseInsensitiveEnumValuesAllowed(true);

    private final Path directory;
    private final Path keyFile;
    private final EncryptionKeys keys;
    private InstantSource clock;

    @CommandLine.Command
    static final class WithPoint {
        @CommandLine.Mixin
        RestorePoint point;
    }

    public record Created(
            String id, List<PackId> lost, long copiedBytes, boolean beginsNewLine, MarkBackupRequest mark) {}

    /** What a command has printed. */
    public record Output(int exitCode, List<JsonNode> rows, String errors) {
        public List<String> column(String name) {
            return rows.stream().map(row -> row.path(name).asText()).toList();
        }
    }

    /** Receives the records that {@code restore-log} would copy. */
    public interface FoundLog {
        void accept(long id, LogStateMachine restored, RestoredRecords records, Copy copy) throws IOException;
    }

    /** The point that {@code restore-log} has found, from which it can copy. */
    public static final class Copy {
        private final BackupState backup;

        Copy(BackupState backup) {
            this.backup = backup;
        }

        public long index() {
            return backup.index();
        }

        /** Returns a reader of the source, for one read at an offset. */
        public PageReader pages(long logId, long offset) {
            return backup.pages(logId, offset);
        }

        /** Restores a log or a topic under its own name. */
        public void into(
                String name, IntSupplier stateVersion, BiFunction<MethodDescriptor<?, ?>, Object, Object> server)
                throws IOException {
            var cluster = new ClusterCalls() {
                @Override
                @SuppressWarnings("unchecked") // the server answers with the type of the method
                public <Q, R> R call(MethodDescriptor<Q, R> method, Q request) {
                    return (R) server.apply(method, request);
                }
            };
            // The current time is given as 0, so no record has expired, and the log keeps its age limit.
            long _ = new WholeRestore(backup, name, cluster, stateVersion, name, new PrintWriter(Writer.nullWriter()))
                    .run(new WholeRestore.Choices(0, false, false, 0));
        }
    }

    public BackupLocation(Path parent, boolean encrypted, InstantSource clock) throws IOException {
        this.directory = Files.createDirectory(parent.resolve("location"));
        this.keyFile = parent.resolve("keys");
        this.keys = encrypted ? EncryptionKeys.create(keyFile) : null;
        this.clock = clock;
    }

    private Archive open(boolean toCreate) throws IOException {
        return ArchiveEncryption.open(new DirectoryObjectStore(directory), keys, toCreate, clock);
    }

    /** Opens the location as a command without {@code --key-file} does, or as {@code create} does with a new key file. */
    public void openWithWrongKeys(boolean none, Path scratch) throws IOException {
        var _ = ArchiveEncryption.open(
                new DirectoryObjectStore(directory),
                none ? null : EncryptionKeys.create(scratch.resolve("keys")),
                !none,
                clock);
    }

    public boolean isEncrypted() {
        return keys != null;
    }

    /** Advances the clock by which locks expire. */
    public void later(Duration time) {
        clock = InstantSource.offset(clock, time);
    }

    public Path path(String object) {
        return directory.resolve(object);
    }

    /** Returns the names of the objects in a folder, each with that folder. */
    public List<String> names(String folder) throws IOException {
        return new DirectoryObjectStore(directory)
                .list(folder).stream().map(name -> folder + "/" + name).toList();
    }

    /** Returns the objects that the description of a backup names. */
    public List<String> blocks(String id) throws IOException {
        return open(false).read(BackupId.parse(id).orElseThrow()).blocks().stream()
                .map(hash -> Archive.BLOCKS + "/" + hash)
                .toList();
    }

    /** Runs {@code walnut backup COMMAND LOCATION OPTIONS}. */
    public Output run(String command, String... options) throws IOException {
        List<String> arguments = arguments(options);
        arguments.addAll(0, List.of(command, "--output", "jsonl"));
        var errors = new StringWriter();
        OUT.reset();
        int exitCode = COMMANDS.setErr(new PrintWriter(errors, true)).execute(arguments.toArray(String[]::new));
        return new Output(
                exitCode,
                JSON.readerFor(JsonNode.class)
                        .<JsonNode>readValues(OUT.toByteArray())
                        .readAll(),
                errors.toString());
    }

    private List<String> arguments(String... options) {
        List<String> arguments = new ArrayList<>(List.of(directory.toString()));
        arguments.addAll(List.of(options));
        if (isEncrypted()) {
            arguments.addAll(List.of("--key-file", keyFile.toString()));
        }
        return arguments;
    }

    private Restore restoreTo(String... point) throws IOException {
        var _ = POINT.parseArgs(arguments(point).toArray(String[]::new));
        return POINT.<WithPoint>getCommand().point.open();
    }

    public Created create(BackupSource source, boolean full) throws IOException, InterruptedException {
        try (var run = new BackupRun(open(true), full)) {
            Backup backup = run.store(source, List.of());
            return new Created(
                    backup.id(),
                    run.lostPacks().stream().map(Pack::id).toList(),
                    run.copiedBytes(),
                    run.beginsNewLine(backup),
                    run.mark(Duration.ofHours(36), backup));
        }
    }

    /** Returns the ids of the removed backups. */
    public List<String> prune(int keep, Instant before, boolean dryRun) throws IOException, InterruptedException {
        return open(false).prune(keep, before, dryRun).removed().stream()
                .map(BackupId::toString)
                .toList();
    }

    /** Returns the restored index, or empty if the command refuses because an entry is missing, or a new line begins. A time that is not null replaces the index. */
    public OptionalLong restore(
            long index, Instant time, RaftOptions member, ObjectStoreConfig tier, boolean allowIncomplete, Path scratch)
            throws IOException, InterruptedException {
        Restore restore =
                time == null ? restoreTo("--to-index", Long.toString(index)) : restoreTo("--to-time", time.toString());
        try (var copies = new PackCopies(Optional.of(tier), member.groupId(), new PrintWriter(Writer.nullWriter()))) {
            copies.keep();
            copies.resume();
            return OptionalLong.of(restore.into(member, scratch, copies, allowIncomplete));
        } catch (IOException e) {
            if (e instanceof BackupEntries.MissingEntryException
                    || String.valueOf(e.getMessage()).contains("is not known to continue")) {
                return OptionalLong.empty();
            }
            throw e;
        }
    }

    /** Reads a log at an index, or else its last state that the backups have. */
    public void readLog(
            String name, OptionalLong index, boolean onlyDeleted, OptionalLong id, Path scratch, FoundLog found)
            throws IOException, InterruptedException {
        Restore restore = index.isEmpty() ? restoreTo() : restoreTo("--to-index", Long.toString(index.getAsLong()));
        var wanted = new LogSearch.Wanted(name, onlyDeleted, id);
        try (BackupState restored =
                restore.stateWith(wanted, index.isEmpty(), scratch).state()) {
            LogInfo log = restored.state().logs().describe(name).orElseThrow();
            found.accept(
                    log.id(),
                    restored.state(),
                    RestoredRecords.read(log, offset -> read(restored, log, offset)),
                    new Copy(restored));
        }
    }

    /** Follows the advice in the error for lost records. */
    private static RecordPage read(BackupState restored, LogInfo log, long offset) throws IOException {
        try {
            return restored.read(log, offset);
        } catch (IOException e) {
            Matcher advice = SKIP_TO.matcher(e.getMessage());
            throw advice.find() ? new RestoredRecords.LostRecordsException(Long.parseLong(advice.group(1)), e) : e;
        }
    }

    public Optional<byte[]> readPack(Pack pack) throws IOException, InterruptedException {
        return new BackupPacks(open(false), List.of()).readIfIntact(pack);
    }
}
