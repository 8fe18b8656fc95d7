package io.walnut.node;

import io.walnut.cli.ExitCode;
import io.walnut.cli.Terminal;
import io.walnut.cli.Verb;
import io.walnut.cli.WalnutCli;
import io.walnut.cli.alarm.AlarmCommand;
import io.walnut.cli.storage.StorageCommand;
import io.walnut.cli.support.BundleCommand;
import io.walnut.cli.support.LogLevelCommand;
import io.walnut.node.backup.BackupCommand;
import io.walnut.node.backup.CloneCommand;
import io.walnut.node.backup.SnapshotCommand;
import io.walnut.node.bench.ClusterBenchCommand;
import io.walnut.node.bench.SoakBenchCommand;
import io.walnut.node.certs.CertsCommand;
import io.walnut.node.local.AotCacheCommand;
import io.walnut.node.local.DemoCommand;
import io.walnut.node.local.DownCommand;
import io.walnut.node.local.UpCommand;
import io.walnut.node.logging.LogLine;
import io.walnut.node.support.ConfigCommand;
import io.walnut.node.support.SelftestCommand;
import io.walnut.node.tool.WalCommand;
import io.walnut.text.Printable;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.ServiceLoader;
import picocli.CommandLine;

/** The program {@code walnut}, with the commands of the client and of the node. */
public final class Main {
    /** The level of our own loggers. In logback.xml, the system property takes precedence over the environment variable. */
    private static final String LOG_LEVEL = "WALNUT_LOG_LEVEL";

    private Main() {}

    public static void main(String[] args) {
        AddressCache.shorten();
        // Netty's events about its buffers would initialize the flight recorder even if nothing is recorded.
        System.getProperties().putIfAbsent("io.grpc.netty.shaded.io.netty.jfr.enabled", "false");
        String format = System.getenv().getOrDefault(LogLine.VARIABLE, "");
        if (!LogLine.isFormat(format)) {
            System.err.println(
                    "walnut: " + LogLine.VARIABLE + " is '" + Printable.of(format) + "'; expected text or json");
            System.exit(ExitCode.USAGE);
        }
        if (List.of("wal", "promote", "restore", "cluster").contains(command(args))
                && System.getenv(LOG_LEVEL) == null) {
            // The engine's info messages are meant for the log of a service. Here they would mix with the output.
            System.setProperty(LOG_LEVEL, "WARN");
        }
        ServerCommand.ofPlain(args).ifPresent(server -> System.exit(serve(server)));
        CommandLine walnut =
                args.length > 0 && args[0].equals("server") ? WalnutCli.only(new ServerCommand()) : commandLine();
        OutputWatch.install(walnut);
        System.exit(walnut.execute(args));
    }

    /**
     * Returns the first argument that is neither an option nor the value of one, or an empty string. The command is needed before
     * the arguments are parsed, because building the parser already initializes logging.
     */
    static String command(String... args) {
        boolean isValue = false;
        for (String argument : args) {
            if (!isValue && !argument.startsWith("-")) {
                return argument;
            }
            isValue = !isValue && argument.matches("--(?!(debug|help|version)$)[^=]*");
        }
        return "";
    }

    private static int serve(ServerCommand server) {
        PrintWriter err = new PrintWriter(System.err, true, System.err.charset());
        try {
            return server.execute(err, err);
        } catch (InterruptedException | RuntimeException e) {
            err.println("walnut: " + Printable.of(e.toString()));
            return ExitCode.FAILURE;
        }
    }

    /** Returns the complete command line. Other modules register their commands as {@link Verb} services. */
    public static CommandLine commandLine() {
        List<Object> verbs = new ArrayList<>(List.of(
                new ServerCommand(),
                new PromoteCommand(),
                new BackupCommand(Terminal.system()),
                new RestoreCommand(),
                new SnapshotCommand(Terminal.system()),
                new CloneCommand(Terminal.system(), Node::options),
                new UpgradeCommand(),
                AlarmCommand.withVerbs(Terminal.system()),
                LogLevelCommand.withVerbs(Terminal.system()),
                ConfigCommand.withVerbs(Terminal.system()),
                SelftestCommand.withVerbs(Terminal.system()),
                new BundleCommand(Terminal.system()),
                new WalCommand(),
                new CertsCommand(),
                new UpCommand(),
                new DownCommand(),
                new DemoCommand(),
                new ClusterBenchCommand(),
                new SoakBenchCommand(),
                new AotCacheCommand()));
        verbs.addAll(StorageCommand.all(Terminal.system()));
        ServiceLoader.load(Verb.class).forEach(verbs::add);
        return WalnutCli.commandLine(verbs.toArray());
    }
}
