package io.walnut.cli.selftest;

import io.walnut.cli.cluster.MemberCalls;
import io.walnut.cli.config.ConfigCommand;
import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Finding;
import io.walnut.cli.output.FindingList;
import io.walnut.cli.output.Terminal;
import io.walnut.client.HostPort;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.PeerConfig;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut selftest net}. */
@Command(
        name = "net",
        mixinStandardHelpOptions = true,
        description = {
            "Measure the round trip, the bandwidth and the difference of clocks from here to other machines.",
            "Before the nodes run, start this command with --listen on those machines. Without addresses and --config, it"
                    + " measures the members of a running cluster, which needs the role admin.",
            "Exit code 8: a check failed."
        })
final class NetCommand implements Callable<Integer> {
    private static final int PEER_PORT = 7421;
    private static final Duration LISTEN = Duration.ofMinutes(10);
    private static final Duration MEASURE = Duration.ofSeconds(1);

    private final Terminal terminal;

    @Parameters(
            arity = "0..*",
            paramLabel = "HOST:PORT",
            description = "Addresses to test, or to listen on (default port: 7421).")
    List<String> addresses = new ArrayList<>();

    @Option(
            names = "--listen",
            description =
                    "Answer the tests of other machines, at the addresses or at the peer and client port of --config.")
    boolean listen;

    @Option(
            names = "--duration",
            paramLabel = "TIME",
            converter = ClientOptions.TimeConverter.class,
            description = "How long to send to each address (default: 1s), or to listen (default: 10m).")
    @Nullable
    Duration duration;

    @Mixin
    ConfigCommand.Sources sources;

    @Mixin
    ClientOptions client;

    @Spec
    CommandSpec spec;

    NetCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Duration time = SelftestCommand.checked(spec, duration != null ? duration : listen ? LISTEN : MEASURE);
        Map<String, HostPort> targets;
        try {
            targets = targets();
        } catch (ConfigException e) {
            return ConfigCommand.refuse(terminal, e);
        }
        if (listen) {
            listen(List.copyOf(targets.values()), time);
            return ExitCode.OK;
        }
        List<Finding> found = targets.isEmpty() ? runningMembers(time) : new ArrayList<>();
        for (Map.Entry<String, HostPort> target : targets.entrySet()) {
            found.addAll(new NetChecks(target.getKey(), time).towards(target.getValue()));
        }
        FindingList findings = new FindingList(found);
        findings.print(terminal, client.output());
        if (targets.isEmpty() && findings.verdict() != Finding.Verdict.OK) {
            terminal.err()
                    .println(
                            "walnut: these figures include the work of the nodes; --listen measures the network alone");
        }
        return findings.ok() ? ExitCode.OK : ExitCode.NOT_OK;
    }

    /** Returns addresses by the name to print; none for the members of a running cluster. */
    private Map<String, HostPort> targets() throws ConfigException {
        var options = spec.commandLine().getParseResult();
        boolean namesCluster = options.hasMatchedOption("--endpoints") || options.hasMatchedOption("--context");
        if (sources.isGiven() ? namesCluster || !addresses.isEmpty() : namesCluster && !addresses.isEmpty()) {
            throw wrong("addresses, --config and --endpoints each say what to test; give only one of them");
        }
        if (sources.isGiven()) {
            return targetsIn(sources.load().config());
        }
        if (listen && addresses.isEmpty()) {
            throw wrong("--listen needs --config, or an address such as 0.0.0.0:7421");
        }
        Map<String, HostPort> targets = new LinkedHashMap<>();
        for (String text : addresses) {
            try {
                HostPort address = HostPort.parse(text, PEER_PORT);
                targets.put(address.toString(), address);
            } catch (IllegalArgumentException e) {
                throw wrong("'" + text + "' is not an address: " + e.getMessage());
            }
        }
        return targets;
    }

    private Map<String, HostPort> targetsIn(NodeConfig config) {
        Map<String, HostPort> targets = new LinkedHashMap<>();
        if (listen) {
            targets.put("peer", new HostPort(config.bindHost(), config.ports().peer()));
            targets.put("client", new HostPort(config.bindHost(), config.ports().client()));
            return targets;
        }
        for (PeerConfig member : config.peers()) {
            if (!member.id().equals(config.nodeId())) {
                targets.put(member.id() + " peer " + member.peer(), member.peer());
                targets.put(member.id() + " client " + member.client(), member.client());
            }
        }
        if (targets.isEmpty()) {
            throw wrong("cluster.peers has no member besides " + config.nodeId() + ", so there is nothing to test");
        }
        return targets;
    }

    private void listen(List<HostPort> own, Duration time) throws IOException, InterruptedException {
        List<NetListener> listeners = new ArrayList<>();
        try {
            for (HostPort address : own) {
                listeners.add(NetListener.start(address, InstantSource.system()));
            }
            terminal.err().println("walnut: listening on " + own + " for " + time.toSeconds() + " s; Ctrl-C ends it");
            Thread.sleep(time);
        } finally {
            for (NetListener listener : listeners) {
                listener.close();
            }
        }
    }

    private List<Finding> runningMembers(Duration time) throws InterruptedException {
        List<Finding> found = new ArrayList<>();
        try (Walnut walnut = client.connect(terminal)) {
            MemberCalls members = new MemberCalls(walnut, client.endpoints);
            for (String id : members.ids()) {
                String name = id + " client " + members.address(id);
                try {
                    found.addAll(new NetChecks(name, time).measure(bytes -> members.ping(id, bytes)));
                } catch (WalnutException e) {
                    found.add(Finding.ok(name, MemberCalls.failure(e))
                            .fail("start the node, and check firewalls and routes"));
                }
            }
        }
        return found;
    }

    private ParameterException wrong(String message) {
        return new ParameterException(spec.commandLine(), message);
    }
}
