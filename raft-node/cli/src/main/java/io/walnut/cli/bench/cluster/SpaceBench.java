package io.walnut.cli.bench.cluster;

import com.google.common.primitives.Ints;
import io.walnut.cli.backup.BackupCommand;
import io.walnut.cli.local.NodeLayout;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.grpc.admin.RemoteSnapshot;
import io.walnut.node.raft.RaftDirectories;
import io.walnut.protocol.admin.v1.StorageRequest;
import io.walnut.protocol.admin.v1.StorageServiceGrpc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Measures, for {@code bench soak}, what real appends take on a node's disk. The command's help states the method. */
final class SpaceBench {
    private static final String SINGLE = "single";
    private static final List<String> MIXED = List.of("forever", "retained", "archived", "compacted");
    private static final int MIXED_RECORD_BYTES = 1024;
    private static final int MIXED_BATCH = 16;
    private static final int ROUNDS = 8;
    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    private final Walnut walnut;
    private final NodeLayout node;
    private final NodeProbe probe;
    private final Path backup;
    private final Random random = new Random(1);

    /**
     * The results.
     *
     * @param diskPerLive the sealed segments after the mixed appends, per byte of a live local record
     * @param rewrittenPerAppended what the cleaner wrote meanwhile, per appended byte
     * @param rewrittenPerLive the same per byte that is live in the end
     */
    record Figures(
            double singleSealedBytes,
            double singleBackupBytes,
            double diskPerLive,
            double rewrittenPerAppended,
            double rewrittenPerLive) {}

    /** The node and the directory for the backup must be empty. The node must have a store for archived records. */
    SpaceBench(Walnut walnut, NodeLayout node, NodeProbe probe, Path backup) {
        this.walnut = walnut;
        this.node = node;
        this.probe = probe;
        this.backup = backup;
    }

    Figures run(int singles, int recordBytes) throws IOException, InterruptedException {
        walnut.createLog(SINGLE);
        for (int i = 0; i < singles; i++) {
            walnut.append(SINGLE, Record.of(bytes(recordBytes)));
        }
        BackupCommand.createIn(backup, walnut, node.endpoint());
        clean();
        long sealed = sealedBytes();
        double rewritten = rewrittenBytes();

        long appended = appendMixed(Math.max(1, singles / 4 / ROUNDS));
        double live = (double) liveBytes();
        rewritten = rewrittenBytes() - rewritten;
        return new Figures(
                (double) sealed / singles,
                (double) size(backup, "") / singles,
                (sealedBytes() - sealed) / live,
                rewritten / appended,
                rewritten / live);
    }

    /** Appends entries that each have records for all four logs. Returns the total size of the values in bytes. */
    private long appendMixed(int entriesPerRound) throws IOException, InterruptedException {
        int keys = entriesPerRound * MIXED_BATCH;
        long limit = (long) keys * MIXED_RECORD_BYTES;
        walnut.createLog("forever");
        walnut.createLog("retained", LogSettings.KEEP_ALL.withMaxBytes(limit));
        walnut.createLog("archived", LogSettings.KEEP_ALL.withKeepLocalBytes(limit));
        walnut.createLog("compacted", LogSettings.KEEP_ALL.withCompactByKey(true));
        for (int round = 0; round < ROUNDS; round++) {
            for (int i = 0; i < entriesPerRound; i++) {
                walnut.appendAll(MIXED.stream()
                        .map(log -> LogAppend.to(
                                log,
                                Stream.generate(() -> Record.of(
                                                Ints.toByteArray(random.nextInt(keys)), bytes(MIXED_RECORD_BYTES)))
                                        .limit(log.equals("forever") ? 1 : MIXED_BATCH)
                                        .toArray(Record[]::new)))
                        .toList());
            }
            walnut.compact("compacted");
            await(
                    "retention and archiving",
                    () -> Math.max(localRecords("retained"), localRecords("archived")) <= keys);
            clean();
        }
        return (long) ROUNDS * entriesPerRound * (1 + 3 * MIXED_BATCH) * MIXED_RECORD_BYTES;
    }

    private long liveBytes() {
        return MIXED.stream().mapToLong(this::localRecords).sum() * MIXED_RECORD_BYTES;
    }

    private long localRecords(String log) {
        var details = walnut.details(log);
        return details.log().endOffset()
                - Math.max(details.log().startOffset(), details.archivedEndOffset())
                - details.compactedRecords();
    }

    /** Runs the cleaner now. By itself it would choose the same segments, but only once cleaning them frees a whole segment's worth. */
    private void clean() throws IOException, InterruptedException {
        long _ = RemoteSnapshot.take(walnut.admin(), node.endpoint());
        StorageRequest request = StorageRequest.getDefaultInstance();
        var _ = walnut.admin().callAt(node.endpoint(), StorageServiceGrpc.getCleanMethod(), request);
        await(
                "cleaning",
                () -> !walnut.admin()
                        .callAt(node.endpoint(), StorageServiceGrpc.getGetStorageMethod(), request)
                        .getBusy());
    }

    /** The latest snapshot links to exactly the sealed segments, whereas the WAL also has files that are prepared for appends. */
    private long sealedBytes() throws IOException {
        Path raft = node.dataDirectory().resolve("raft");
        return size(raft.resolve(RaftDirectories.in(raft).getFirst().toString()).resolve("snapshots"), ".seg");
    }

    /** Counts the links to one file once. */
    private static long size(Path directory, String ending) throws IOException {
        try (Stream<Path> files = Files.walk(directory)) {
            return files
                    .filter(file -> Files.isRegularFile(file) && file.toString().endsWith(ending))
                    .collect(Collectors.toMap(
                            Path::getFileName, file -> file.toFile().length(), Math::max))
                    .values()
                    .stream()
                    .mapToLong(bytes -> bytes)
                    .sum();
        }
    }

    private double rewrittenBytes() throws IOException, InterruptedException {
        return probe.metric("walnut_wal_rewritten_bytes_total");
    }

    private byte[] bytes(int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        return bytes;
    }

    private static void await(String what, BooleanSupplier done) throws IOException, InterruptedException {
        for (long begin = System.nanoTime(); !done.getAsBoolean(); Thread.sleep(100)) {
            if (System.nanoTime() - begin > TIMEOUT.toNanos()) {
                throw new IOException(
                        "the node has not finished " + what + " within " + TIMEOUT.toMinutes() + " minutes");
            }
        }
    }
}
