package io.walnut.cli.cluster;

import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.client.ClusterMembers;
import io.walnut.client.ClusterMembers.Member;
import io.walnut.client.HostPort;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.text.Printable;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;

/** The commands of {@code walnut cluster} that show and change the members. Each prints the members afterwards. */
abstract class MemberCommand implements Callable<Integer>, PrintingCommand {
    private static final List<String> COLUMNS =
            List.of("node", "state", "leads", "address", "peer_address", "replaces", "obstacle");

    final Terminal terminal;
    private int exitCode = ExitCode.OK;

    @Mixin
    ClientOptions client;

    MemberCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    abstract List<Member> run(ClusterMembers members) throws InterruptedException;

    @Override
    public Integer call() throws IOException, InterruptedException {
        try (Walnut walnut = client.connect(terminal)) {
            client.output.print(
                    terminal,
                    COLUMNS,
                    run(new ClusterMembers(walnut)).stream()
                            .map(MemberCommand::row)
                            .toList());
        }
        return exitCode;
    }

    void fail(int code, String message) {
        exitCode = code;
        say(message);
    }

    void say(String message) {
        terminal.err().println("walnut: " + Printable.of(message));
        terminal.err().flush();
    }

    private static Map<String, @Nullable Object> row(Member member) {
        Map<String, @Nullable Object> row = new LinkedHashMap<>();
        row.put("node", member.id());
        row.put("state", member.state());
        row.put("leads", member.leads());
        row.put("address", member.clientAddress());
        row.put("peer_address", member.peerAddress());
        row.put("replaces", member.replaces().isEmpty() ? null : member.replaces());
        row.put("obstacle", member.obstacle().isEmpty() ? null : member.obstacle());
        return row;
    }

    /** A command that brings a new node in. */
    abstract static class Join extends MemberCommand {
        private static final long POLL_MS = 200;

        @Option(
                names = "--client-address",
                paramLabel = "HOST:PORT",
                description = "Address for clients, if its host is not that of the peer address.")
        @Nullable
        String clientAddress;

        @Option(
                names = "--wait",
                paramLabel = "TIME",
                defaultValue = "1h",
                converter = ClientOptions.TimeConverter.class,
                description =
                        "How long to wait until the change is complete; exit code 5 after that (default: ${DEFAULT-VALUE}).")
        Duration waitLimit;

        @Option(names = "--no-wait", description = "Return at once. The cluster completes the change by itself.")
        boolean noWait;

        Join(Terminal terminal) {
            super(terminal);
        }

        ClusterMembers.Node parse(String text) {
            String reading = "'" + text + "' is not ID=HOST:PEER_PORT:CLIENT_PORT: ";
            try {
                ClusterMembers.Node node = ClusterMembers.Node.parse(text);
                reading = "--client-address: ";
                return clientAddress == null
                        ? node
                        : new ClusterMembers.Node(node.id(), node.peerAddress(), HostPort.parse(clientAddress));
            } catch (IllegalArgumentException e) {
                throw new ParameterException(client.spec.commandLine(), reading + e.getMessage(), e);
            }
        }

        List<Member> await(ClusterMembers members, String id, List<Member> first) throws InterruptedException {
            long begin = System.nanoTime();
            String said = "";
            List<Member> now = first;
            while (true) {
                Member added = now.stream()
                        .filter(member -> member.id().equals(id))
                        .findFirst()
                        .orElse(null);
                if (added == null) {
                    fail(ExitCode.CONFLICT, id + " was removed meanwhile");
                }
                if (added == null || noWait || !added.isUnderWay()) {
                    return now;
                }
                if (Duration.ofNanos(System.nanoTime() - begin).compareTo(waitLimit) > 0) {
                    fail(
                            ExitCode.OUTCOME_UNKNOWN,
                            "the change is not complete yet, and the cluster continues with it;"
                                    + " watch it with 'walnut cluster members', or cancel it with 'walnut cluster remove "
                                    + id + "'");
                    return now;
                }
                if (!added.obstacle().isEmpty() && !added.obstacle().equals(said)) {
                    if (said.isEmpty()) {
                        say(
                                "the cluster continues with this change after Ctrl-C or --wait. To correct an address, repeat the"
                                        + " command with HOST:PEER_PORT:CLIENT_PORT; to cancel, run 'walnut cluster remove "
                                        + id + "'");
                    }
                    said = added.obstacle();
                    say("waiting: " + said);
                }
                Thread.sleep(POLL_MS);
                try {
                    now = members.list();
                } catch (WalnutException.Unavailable e) { // its exit code would say that nothing was applied
                    say("waiting: " + e.getMessage());
                }
            }
        }
    }

    @Command(
            name = "members",
            mixinStandardHelpOptions = true,
            description = "List the members, and what unfinished changes wait for.")
    static final class Ls extends MemberCommand {

        Ls(Terminal terminal) {
            super(terminal);
        }

        @Override
        List<Member> run(ClusterMembers members) {
            return members.list();
        }
    }

    @Command(
            name = "add",
            mixinStandardHelpOptions = true,
            description = {
                "Add a member, or change the addresses of one.",
                "Start the new node with cluster.join=always, before or after this command. It is a learner until it has caught up."
            })
    static final class Add extends Join {
        @Parameters(index = "0", paramLabel = "ID=HOST:PEER_PORT:CLIENT_PORT", description = "The new member.")
        String node;

        @Option(names = "--learner", description = "Keep it a learner until 'walnut cluster promote'.")
        boolean learner;

        @Option(
                names = "--standby",
                description =
                        "Make it a standby: a learner in another region, to which no client is sent. See 'walnut takeover'.")
        boolean standby;

        Add(Terminal terminal) {
            super(terminal);
        }

        @Override
        List<Member> run(ClusterMembers members) throws InterruptedException {
            ClusterMembers.Node added = parse(node);
            if (standby) {
                List<Member> now = members.addStandby(added);
                if (now.stream()
                        .noneMatch(member ->
                                member.id().equals(added.id()) && member.state().equals("standby"))) {
                    fail(
                            ExitCode.CONFLICT,
                            added.id() + " is a member, but not a standby, because the leader runs an older release;"
                                    + " upgrade all nodes, and repeat this command");
                }
                return now;
            }
            return await(members, added.id(), learner ? members.addLearner(added) : members.add(added));
        }
    }

    @Command(
            name = "replace",
            mixinStandardHelpOptions = true,
            description = "Add a member, and remove another one as soon as the new one votes.")
    static final class Replace extends Join {
        @Parameters(
                index = "0",
                paramLabel = "OLD",
                description = "Id of the member that leaves. It need not be running.")
        String old;

        @Parameters(index = "1", paramLabel = "ID=HOST:PEER_PORT:CLIENT_PORT", description = "The new member.")
        String node;

        Replace(Terminal terminal) {
            super(terminal);
        }

        @Override
        List<Member> run(ClusterMembers members) throws InterruptedException {
            ClusterMembers.Node added = parse(node);
            return await(members, added.id(), members.replace(old, added));
        }
    }

    @Command(
            name = "remove",
            mixinStandardHelpOptions = true,
            description = "Remove a member. Its process and its files stay.")
    static final class Remove extends MemberCommand {
        @Parameters(paramLabel = "NODE", description = "Id of the member.")
        String id;

        @Option(names = "--if-member", description = "Succeed if there is no such member.")
        boolean ifMember;

        Remove(Terminal terminal) {
            super(terminal);
        }

        @Override
        List<Member> run(ClusterMembers members) {
            List<Member> before = members.list();
            if (ifMember || before.stream().anyMatch(member -> member.id().equals(id))) {
                return members.remove(id);
            }
            fail(ExitCode.CONFLICT, "there is no member '" + id + "'");
            return before;
        }
    }

    @Command(
            name = "promote",
            mixinStandardHelpOptions = true,
            description = "Give the vote to a learner, a standby or a drained member that has caught up.")
    static final class Promote extends MemberCommand {
        @Parameters(paramLabel = "NODE", description = "Id of the member.")
        String id;

        Promote(Terminal terminal) {
            super(terminal);
        }

        @Override
        List<Member> run(ClusterMembers members) {
            return members.promote(id);
        }
    }

    @Command(
            name = "drain",
            mixinStandardHelpOptions = true,
            description = {
                "Take a member out of service.",
                "It gives up leadership and its vote, and is no longer ready, but still receives all records. 'walnut cluster promote' undoes this."
            })
    static final class Drain extends MemberCommand {
        @Parameters(paramLabel = "NODE", description = "Id of the member.")
        String id;

        Drain(Terminal terminal) {
            super(terminal);
        }

        @Override
        List<Member> run(ClusterMembers members) {
            return members.drain(id);
        }
    }

    @Command(
            name = "transfer-leader",
            mixinStandardHelpOptions = true,
            description = "Hand leadership to another member.")
    static final class TransferLeader extends MemberCommand {
        @Parameters(
                arity = "0..1",
                paramLabel = "NODE",
                description = "The next leader (default: the healthy voter with the most entries).")
        String id = "";

        TransferLeader(Terminal terminal) {
            super(terminal);
        }

        @Override
        List<Member> run(ClusterMembers members) {
            return members.transferLeader(id);
        }
    }
}
