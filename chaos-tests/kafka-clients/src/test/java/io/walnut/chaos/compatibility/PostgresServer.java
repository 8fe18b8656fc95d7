package io.walnut.chaos.compatibility;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import io.walnut.node.net.FreePorts;
import io.walnut.testing.Prerequisites;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** A temporary PostgreSQL with logical replication, from Debian's package. */
final class PostgresServer implements AutoCloseable {
    /** The name of the superuser, of its database, and of the account that the package creates. */
    static final String NAME = "postgres";

    private static final boolean ROOT = System.getProperty("user.name").equals("root");

    private final Path programs;
    private final Path directory;
    private final int port;
    private final ChildProcess server;

    PostgresServer() throws Exception {
        programs = Stream.of(Objects.requireNonNullElse(new File("/usr/lib/postgresql").listFiles(), new File[0]))
                .map(version -> version.toPath().resolve("bin"))
                .filter(bin -> Files.isExecutable(bin.resolve("initdb")))
                .max(Comparator.naturalOrder())
                .orElseGet(() -> Prerequisites.missing("install the package postgresql"));
        directory = Files.createTempDirectory(NAME);
        if (ROOT) {
            Files.setOwner(
                    directory,
                    directory.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName(NAME));
        }
        port = FreePorts.onLoopback(1).getFirst();
        ChildProcess.run(
                "postgres-initdb",
                unprivileged(programs.resolve("initdb")),
                "--pgdata=" + directory,
                "--username=" + NAME,
                "--auth=trust",
                "--encoding=UTF8",
                "--no-locale",
                "--no-sync");
        server = new ChildProcess(
                NAME,
                unprivileged(programs.resolve("postgres")),
                "-D",
                directory.toString(),
                "--port=" + port,
                "--listen_addresses=127.0.0.1",
                "--unix_socket_directories=",
                "--wal_level=logical",
                "--fsync=off");
        server.await("PostgreSQL is ready").until(() -> server.log().contains("ready to accept connections"));
    }

    /** PostgreSQL refuses to run as root. */
    private static List<String> unprivileged(Path program) {
        return ROOT
                ? List.of("setpriv", "--reuid=" + NAME, "--regid=" + NAME, "--clear-groups", program.toString())
                : List.of(program.toString());
    }

    int port() {
        return port;
    }

    /** Runs statements, and returns the rows of the last one, with spaces between the columns. */
    List<String> run(String sql) throws Exception {
        return ChildProcess.run("psql", psql(), sql);
    }

    ChildProcess start(String name, String sql) throws IOException {
        return new ChildProcess(name, psql(), sql);
    }

    private List<String> psql() {
        return List.of(
                programs.resolve("psql").toString(),
                "--no-psqlrc",
                "--host=127.0.0.1",
                "--port=" + port,
                "--username=" + NAME,
                "--quiet",
                "--tuples-only",
                "--no-align",
                "--field-separator= ",
                "--command");
    }

    @Override
    public void close() throws IOException {
        // A killed server would leave its shared memory behind.
        try (server) {
            server.stop();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        MoreFiles.deleteRecursively(directory, RecursiveDeleteOption.ALLOW_INSECURE);
    }
}
