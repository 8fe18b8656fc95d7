package io.walnut.node.raft.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.state.LogsState;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.WalOptions;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.store.LogStore;
import io.walnut.wal.store.LogStoreOptions;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.TimeUnit;
import java.util.zip.CRC32C;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs in another JVM, whose heap has room for the index, but not for a second one or for its image. */
@Tag("full")
@SuppressWarnings("deprecation") // LogStore
class SmallHeapTest {
    private static final String HEAP = "-Xmx44m";
    private static final int COMMANDS = 3_500;
    private static final int BATCHES_EACH = 1_000; // 23 MB of index in all
    private static final long BATCHES = (long) COMMANDS * BATCHES_EACH;
    private static final WalOptions WAL = WalOptions.defaults().withSizes(1 << 20, 1 << 18, 1 << 20);

    @TempDir
    Path directory;

    @Test
    void aStateThatFitsIntoTheHeapCanBeSavedVerifiedInstalledAndStartedFrom() throws Exception {
        run(Snapshots.class);
    }

    @Test
    @Tag("slow")
    void aLogStoreWhoseIndexFitsIntoTheHeapCanSaveAndCopyIt() throws Exception {
        run(Store.class);
    }

    private void run(Class<?> main) throws Exception {
        Path output = directory.resolve("output");
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        HEAP,
                        "-XX:+UseG1GC",
                        "-XX:+ExitOnOutOfMemoryError",
                        "--enable-native-access=ALL-UNNAMED",
                        "-cp",
                        System.getProperty("java.class.path"),
                        main.getName(),
                        directory.toString())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(process.waitFor(5, TimeUnit.MINUTES)).isTrue();
            assertThat(Files.readString(output)).contains("records=" + BATCHES);
            assertThat(process.exitValue()).isZero();
        } finally {
            process.destroyForcibly();
        }
    }

    /** Feeds the index directly. No WAL has these commands, and nothing reads their records. */
    private static LogsState largeState() {
        LogsState replicated = new LogsState();
        ByteBuffer _ = replicated.apply(0, new Command.Create(1, "log").encode());
        var item = new Command.AppendItem(1, 0, 0, 0, 1, 0, ByteBuffer.allocate(1));
        ByteBuffer append = new Command.Append(1, Collections.nCopies(BATCHES_EACH, item)).encode();
        for (int i = 0; i < COMMANDS; i++) {
            ByteBuffer _ = replicated.apply(0, append);
        }
        return replicated;
    }

    static final class Snapshots {
        private Snapshots() {}

        public static void main(String[] args) throws IOException {
            Path group = Path.of(args[0]);
            LogsState replicated = largeState();
            try (Wal wal = Wal.open(group.resolve("wal"), WAL)) {
                wal.awaitDurable(wal.enqueue(Batch.of(1 << 8, ByteBuffer.allocate(1))));
                SnapshotStore store = new SnapshotStore(group);
                store.open();
                store.take(TermIndex.valueOf(1, 0), ByteBuffer.allocate(0), replicated, wal);
            }
            Path image = group.resolve("snapshots").resolve("1-0").resolve(SnapshotImage.FILE_NAME);
            var _ = SnapshotFile.of(image).verify(image);

            // As in an installation, the old state is still there, which takes more room than a start.
            SnapshotStore reopened = new SnapshotStore(group);
            reopened.open();
            var _ = reopened.loadLatest(replicated).orElseThrow();
            System.out.println("records="
                    + replicated.state().logs().describe("log").orElseThrow().endOffset());
        }
    }

    static final class Store {
        private Store() {}

        public static void main(String[] args) throws Exception {
            Path directory = Path.of(args[0], "store");
            LogStoreOptions options = LogStoreOptions.defaults().withWal(WAL).withUpkeepEvery(Duration.ZERO);
            LogStore.open(directory, options).close();
            writeImageAtLsn0(directory);
            try (LogStore store = LogStore.open(directory, options)) {
                var _ = store.create("other");
                store.checkpoint(Path.of(args[0], "copy"));
                System.out.println(
                        "records=" + store.describe("log").orElseThrow().endOffset());
            }
        }

        private static void writeImageAtLsn0(Path directory) throws IOException {
            CRC32C crc = new CRC32C();
            crc.update(new byte[Long.BYTES]);
            try (var out = new DataOutputStream(Files.newOutputStream(directory.resolve("0".repeat(20) + ".index")))) {
                out.write("WALNUTIX".getBytes(StandardCharsets.US_ASCII));
                out.writeInt(1);
                out.writeInt((int) crc.getValue());
                out.writeLong(0);
                largeState().save(out);
            }
        }
    }
}
