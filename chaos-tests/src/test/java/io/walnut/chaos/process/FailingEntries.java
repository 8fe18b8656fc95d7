package io.walnut.chaos.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jboss.byteman.agent.Main;

/** A planted bug that makes an entry throw, and the steps that the tests of its runbook share. */
public final class FailingEntries {
    /** Throws when the batches before it in the same command have been appended. */
    private static final String BUG = """
            RULE an append throws
            CLASS io.walnut.wal.logs.state.LogState
            METHOD append
            IF $0.name().equals("fatal")
            DO throw new IllegalStateException("planted")
            ENDRULE
            """;

    private FailingEntries() {}

    /** Returns the option with which every append to the log "fatal" throws. */
    public static String bugAsJvmOption(Path directory) throws Exception {
        Path agent = Path.of(
                Main.class.getProtectionDomain().getCodeSource().getLocation().toURI());
        return "\"-javaagent:" + agent + "=script:" + Files.writeString(directory.resolve("bug.btm"), BUG) + "\"";
    }

    public static void start(LocalCluster cluster, Map<String, String> environment) throws Exception {
        for (NodeLayout node : cluster.nodes()) {
            cluster.start(node.id(), environment);
        }
        cluster.awaitReady(LocalCluster.START_TIMEOUT);
    }

    static String entryInLastWords(NodeLayout node) throws IOException {
        return entryIn(Files.readAllLines(node.outputFile()).getLast());
    }

    public static String entryIn(String lastWords) {
        assertThat(lastWords).contains("fatal)", "'An entry cannot be applied' in docs/operate/runbooks.md");
        Matcher entry = Pattern.compile("cannot apply entry (\\d+)").matcher(lastWords);
        assertThat(entry.find()).isTrue();
        return entry.group(1);
    }

    public static String peer(NodeLayout node) {
        return node.id() + "=" + node.host() + ":" + node.peerPort() + ":" + node.clientPort();
    }

    public static Path configOf(NodeLayout node) {
        return node.directory().resolve("walnut.yaml");
    }
}
