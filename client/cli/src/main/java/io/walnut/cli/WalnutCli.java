package io.walnut.cli;

import io.walnut.cli.alarm.AlarmCommand;
import io.walnut.cli.append.AppendCommand;
import io.walnut.cli.backup.BackupCommand;
import io.walnut.cli.bench.BenchCommand;
import io.walnut.cli.certs.CertsCommand;
import io.walnut.cli.cluster.ClusterCommand;
import io.walnut.cli.config.ConfigCommand;
import io.walnut.cli.context.ContextCommand;
import io.walnut.cli.cursor.CursorCommand;
import io.walnut.cli.explain.ExplainCommand;
import io.walnut.cli.find.FindCommand;
import io.walnut.cli.local.AotCacheCommand;
import io.walnut.cli.local.DemoCommand;
import io.walnut.cli.local.DownCommand;
import io.walnut.cli.local.UpCommand;
import io.walnut.cli.log.LogCommand;
import io.walnut.cli.logging.LogLine;
import io.walnut.cli.loglevel.LogLevelCommand;
import io.walnut.cli.options.RootCommand;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Terminal;
import io.walnut.cli.promote.PromoteCommand;
import io.walnut.cli.read.ReadCommand;
import io.walnut.cli.restore.RestoreCommand;
import io.walnut.cli.selftest.SelftestCommand;
import io.walnut.cli.server.ServerCommand;
import io.walnut.cli.support.BundleCommand;
import io.walnut.cli.tail.TailCommand;
import io.walnut.cli.trim.TrimCommand;
import io.walnut.cli.upgrade.UpgradeCommand;
import io.walnut.cli.wal.WalCommand;
import io.walnut.text.Printable;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.ServiceLoader;
import picocli.AutoComplete;
import picocli.CommandLine;

/** The program {@code walnut}. {@link #commandLine(Terminal, Object...)} lists its commands. */
public final class WalnutCli {
    /** The level of our own loggers. In logback.xml, the system property takes precedence over the environment variable. */
    private static final String LOG_LEVEL = "WALNUT_LOG_LEVEL";

    private WalnutCli() {}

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
        // Inspecting all other commands would delay the start of a node by a third of a second.
        CommandLine walnut = args.length > 0 && args[0].equals("server")
                ? RootCommand.with(Terminal.system(), new ServerCommand())
                : commandLine();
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

    /** Returns all commands, on the streams of this process. */
    public static CommandLine commandLine() {
        return commandLine(Terminal.system());
    }

    /**
     * Returns all commands in the order of the help, including each {@link PluginCommand} on the class path.
     *
     * @param more further objects annotated with picocli's {@code @Command}
     */
    public static CommandLine commandLine(Terminal terminal, Object... more) {
        List<Object> commands = new ArrayList<>(List.of(
                LogCommand.withSubcommands(terminal),
                new AppendCommand(terminal),
                new ReadCommand(terminal),
                new TailCommand(terminal),
                new FindCommand(terminal),
                new TrimCommand(terminal),
                CursorCommand.withSubcommands(terminal),
                ClusterCommand.withSubcommands(terminal),
                ExplainCommand.withSubcommands(terminal),
                ContextCommand.withSubcommands(terminal),
                BenchCommand.withSubcommands(terminal),
                new ServerCommand(),
                new PromoteCommand(),
                new BackupCommand(terminal),
                new RestoreCommand(),
                new UpgradeCommand(),
                AlarmCommand.withSubcommands(terminal),
                LogLevelCommand.withSubcommands(terminal),
                ConfigCommand.withSubcommands(terminal),
                SelftestCommand.withSubcommands(terminal),
                new BundleCommand(terminal),
                new WalCommand(),
                new CertsCommand(),
                new UpCommand(),
                new DownCommand(),
                new DemoCommand(),
                new AotCacheCommand()));
        ServiceLoader.load(PluginCommand.class).forEach(commands::add);
        commands.addAll(List.of(more));
        commands.add(new AutoComplete.GenerateCompletion());
        return RootCommand.with(terminal, commands.toArray());
    }
}
