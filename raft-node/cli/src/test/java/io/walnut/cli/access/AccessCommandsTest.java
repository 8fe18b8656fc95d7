package io.walnut.cli.access;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.WalnutCli;
import io.walnut.cli.output.Terminal;
import io.walnut.node.Node;
import io.walnut.node.security.SecureCluster;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class AccessCommandsTest {

    @SuppressWarnings("NullAway.Init") // each test starts its own
    private SecureCluster cluster;

    private record Outcome(int code, String output) {}

    private Outcome run(String input, String words, Object... credentials) {
        var out = new ByteArrayOutputStream();
        var terminal = new Terminal(
                new ByteArrayInputStream(input.getBytes(UTF_8)),
                out,
                new PrintStream(out, true, UTF_8),
                false,
                Terminal.system().connect(),
                null,
                false);
        String[] arguments = Stream.concat(
                        Stream.of((words + " --endpoints 127.0.0.1:" + cluster.port(1, "client")).split(" ", -1)),
                        Stream.of(credentials))
                .map(String::valueOf)
                .toArray(String[]::new);
        int code = WalnutCli.commandLineFor(terminal, arguments)
                .setErr(new PrintWriter(out, true, UTF_8))
                .execute(arguments);
        return new Outcome(code, out.toString(UTF_8));
    }

    @Test
    void aUserGetsAndLosesPermissionsAndKeepsThemThroughARestart(@TempDir Path directory) throws Exception {
        try (var started = new SecureCluster(directory, 1, "")) {
            cluster = started;
            Node node = cluster.start(1, Map.of());
            Object[] admin = {"--tls-dir", cluster.issue("admin:root")};
            Object[] bob = {
                "--tls-dir",
                cluster.anonymous(),
                "--login-file",
                Files.writeString(directory.resolve("login"), "bob:a b:c\r\n")
            };

            assertThat(run("a b:c\n", "user add bob", admin).code).isZero();
            assertThat(run("", "user add bob", admin).output).contains("does not hold a password");
            assertThat(run("", "log create shop", bob).output).contains("client:bob lacks the permission 'create'");
            assertThat(run("", "acl add bob create,Write --topic sh --prefixed", admin).code)
                    .isZero();
            assertThat(run("", "acl add bob read --topic sh*", admin).output).contains("use --prefixed");
            assertThat(run("", "acl add bob fly --topic shop", admin).output).contains("the operation 'FLY'");
            assertThat(run("", "log create shop", bob).code).isZero();
            assertThat(run("", "acl ls", bob).output).contains("lacks the role admin");

            node.close();
            cluster.start(1, Map.of());
            assertThat(run("one\n", "append shop", bob).code).isZero();
            assertThat(run("", "user ls", admin).output).contains("bob", "SCRAM-SHA-256,SCRAM-SHA-512");
            assertThat(run("", "acl rm bob write --topic shop", admin).output).contains("nothing was removed");
            assertThat(run("", "acl rm bob write --topic sh --prefixed", admin).code)
                    .isZero();
            assertThat(run("", "acl ls bob", admin).output).contains("CREATE").doesNotContain("WRITE");
            assertThat(run("two\n", "append shop", bob).output).contains("lacks the permission 'append'");

            assertThat(run("", "user rm bob", admin).code).isZero();
            assertThat(run("", "log ls", bob).output).contains("the user or the password is wrong");
        }
    }

    @Test
    void aclsAreRefusedWhileEveryClientMayDoEverything(@TempDir Path directory) throws Exception {
        try (var started = new SecureCluster(directory, 1, "")) {
            cluster = started;
            cluster.start(1, Map.of("access.file", "none"));
            assertThat(run("", "acl add bob read --topic shop", "--tls-dir", cluster.issue("admin:root")).output)
                    .contains("would not be enforced", "access.file");
            assertThat(run("p\n", "user add bob", "--tls-dir", cluster.issue("client:any")).output)
                    .contains("lacks the role admin");
        }
    }
}
