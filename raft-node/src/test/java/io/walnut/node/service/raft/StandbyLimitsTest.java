package io.walnut.node.service.raft;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.walnut.node.Node;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.net.FreePorts;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RatisMember;
import io.walnut.node.raft.health.Alarm;
import io.walnut.node.raft.members.Member;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** Which limits of a standby apply to the voters. */
class StandbyLimitsTest {
    private static final long SMALL_HEAP = 1 << 20;

    @TempDir
    Path directory;

    @Test
    void aStandbyDoesNotLimitTheHeapAndIsNamedWhenItDelaysAnUpgrade() throws Exception {
        List<Integer> ports = FreePorts.onLoopback(2);
        try (RaftGroupNode first = start(config(0, ports, "never"))) {
            await("a cluster", first::isReadyLeader);
        }
        NodeConfig config = config(0, ports, "always");
        try (RaftGroupNode voter = start(config);
                RaftLeader leader = new RaftLeader(
                        new RatisMember(voter, Environment.system()),
                        new RaftReplica(new RatisMember(voter, Environment.system()), "n0", directory.resolve("keys")),
                        config,
                        Runtime.getRuntime().maxMemory(),
                        new NodeMetrics());
                CapacityWatch _ = new CapacityWatch(new RatisMember(voter, Environment.system()), leader, config)) {
            await("a leader", voter::isReadyLeader);
            leader.submit(new Command.Upgrade(StateVersion.SETTINGS)).join();
            try (RaftGroupNode other = start(config(1, ports, "always"))) {
                other.health().reportHeap(SMALL_HEAP, true);
                String address = "127.0.0.1:" + ports.get(1);
                voter.membershipChanges().add(new Member("n1", address, "", Member.State.LEARNER, "", true));
                await(
                        "a learner's heap counts",
                        () -> leader.heap().smallestLimit().bytes() == SMALL_HEAP);

                voter.membershipChanges().add(new Member("n1", address, "", Member.State.STANDBY, "", true));
                await(
                        "a standby's heap does not",
                        () -> leader.heap().smallestLimit().bytes() > SMALL_HEAP);
                await(
                        "its alarm",
                        () -> voter.health().alarms().active().stream()
                                .anyMatch(alarm -> alarm.is("n1", Alarm.Kind.HEAP)));
            }
            await("the standby is silent", () -> voter.followers().isEmpty());

            assertThat(loggedBy(() -> leader.proposeStateVersion(StateVersion.latest())))
                    .anyMatch(line -> line.contains("waits: node n1 has not reported"));
        }
    }

    private static List<String> loggedBy(Runnable action) {
        Logger logger = (Logger) LoggerFactory.getLogger(StateUpgrade.class);
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        logger.addAppender(lines);
        try {
            action.run();
        } finally {
            logger.detachAppender(lines);
        }
        return lines.list.stream().map(ILoggingEvent::getFormattedMessage).toList();
    }

    private NodeConfig config(int n, List<Integer> ports, String join) throws ConfigException {
        return NodeConfig.load(
                null,
                Map.of(),
                Map.of(
                        "node.id",
                        "n" + n,
                        "node.data-dir",
                        directory.resolve("n" + n).toString(),
                        "node.bind-host",
                        "127.0.0.1",
                        "cluster.id",
                        "test",
                        "cluster.join",
                        join,
                        "cluster.peers",
                        "n0=127.0.0.1:" + ports.get(0) + ":1",
                        "peer.port",
                        "" + ports.get(n),
                        "wal.segment-size",
                        "16MiB"));
    }

    private static RaftGroupNode start(NodeConfig config) throws IOException {
        return RaftGroupNode.start(Node.options(config, config.dataDir()), failure -> {
            throw new AssertionError(failure);
        });
    }
}
