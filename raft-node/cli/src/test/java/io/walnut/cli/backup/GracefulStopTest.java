package io.walnut.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.Main;
import io.walnut.node.Members;
import io.walnut.node.grpc.admin.RemoteSnapshot;
import io.walnut.node.objects.LocalS3;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Each command runs in a process of its own, and gets SIGTERM while it waits for a store that does not answer. */
@Timeout(180)
@Tag("full")
class GracefulStopTest {
    private static final String BUCKET = "s3://bucket";

    @TempDir
    static Path directory;

    private static LocalS3 s3;
    private static Members node;

    @BeforeAll
    static void makeABackup() throws Exception {
        s3 = new LocalS3();
        node = new Members(1);
        node.startAll(directory);
        try (Walnut walnut = Walnut.connect(node.endpoints());
                Archive archive = new Archive(LocalS3.open(BUCKET, s3.variables()), InstantSource.system());
                BackupRun run = new BackupRun(archive, false)) {
            walnut.createLog("orders");
            walnut.append("orders", Record.of(new byte[1]));
            try (RemoteSnapshot snapshot = new RemoteSnapshot(walnut.admin(), node.endpoints(), false)) {
                Backup _ = run.store(snapshot, List.of());
            }
        }
    }

    @AfterAll
    static void close() {
        node.close();
        s3.close();
    }

    @Test
    void createRemovesItsLockAndItsCopies() throws Exception {
        stopAt("PUT blocks/.*", "backup", "create", BUCKET, "--full", "--endpoints", node.endpoints());
    }

    @Test
    void pruneRemovesItsLock() throws Exception {
        stopAt("GET backups/.*", "backup", "prune", BUCKET, "--keep=1");
    }

    @Test
    void restoreRemovesItsDirectory() throws Exception {
        Path target = directory.resolve("restored");
        stopAt(
                "GET blocks/.*",
                "restore",
                BUCKET,
                "--dir=" + target,
                "--peers=n1=127.0.0.1:11001:11000",
                "--set=wal.segment-size=16MiB");
        assertThat(target).doesNotExist();
    }

    private static void stopAt(String request, String... arguments) throws IOException, InterruptedException {
        List<String> objects = List.copyOf(s3.objects.keySet());
        Path temporary = Files.createTempDirectory(directory, "tmp");
        Path output = Files.createTempFile(directory, "output", ".txt");
        List<String> command = new ArrayList<>(List.of(
                ProcessHandle.current().info().command().orElseThrow(),
                "-XX:TieredStopAtLevel=1",
                "-Djava.io.tmpdir=" + temporary,
                "-cp",
                System.getProperty("java.class.path"),
                Main.class.getName()));
        command.addAll(List.of(arguments));
        ProcessBuilder builder =
                new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output.toFile());
        builder.environment().keySet().removeIf(name -> name.startsWith("AWS_"));
        builder.environment().putAll(s3.variables());
        s3.hung.drainPermits();
        s3.hanging = request;
        Process process = builder.start();
        try {
            while (!s3.hung.tryAcquire(100, TimeUnit.MILLISECONDS)) {
                assertThat(process.isAlive()).as(Files.readString(output)).isTrue();
            }
            process.destroy();
            assertThat(process.waitFor()).isEqualTo(128 + 15);
        } finally {
            process.destroyForcibly();
        }
        assertThat(s3.objects.keySet()).containsExactlyElementsOf(objects);
        assertThat(temporary).isEmptyDirectory();
        assertThat(output).content().contains("stopped before the command had finished");
    }
}
