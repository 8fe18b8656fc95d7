package io.walnut.cli;

import io.walnut.cli.access.AclCommand;
import io.walnut.cli.access.UserCommand;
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
import io.walnut.cli.get.GetCommand;
import io.walnut.cli.group.GroupCommand;
import io.walnut.cli.help.CompletionCommand;
import io.walnut.cli.history.HistoryCommand;
import io.walnut.cli.keyfile.KeyFileCommand;
import io.walnut.cli.local.AotCacheCommand;
import io.walnut.cli.local.DemoCommand;
import io.walnut.cli.local.DownCommand;
import io.walnut.cli.local.UpCommand;
import io.walnut.cli.log.LogCommand;
import io.walnut.cli.logging.LogLine;
import io.walnut.cli.loglevel.LogLevelCommand;
import io.walnut.cli.options.NameCompletion;
import io.walnut.cli.options.RootCommand;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Terminal;
import io.walnut.cli.promote.PromoteCommand;
import io.walnut.cli.queue.QueueCommand;
import io.walnut.cli.read.ReadCommand;
import io.walnut.cli.restore.RestoreCommand;
import io.walnut.cli.selftest.SelftestCommand;
import io.walnut.cli.server.ServerCommand;
import io.walnut.cli.support.BundleCommand;
import io.walnut.cli.tail.TailCommand;
import io.walnut.cli.takeover.TakeoverCommand;
import io.walnut.cli.top.TopCommand;
import io.walnut.cli.trim.TrimCommand;
import io.walnut.cli.upgrade.UpgradeCommand;
import io.walnut.cli.wal.WalCommand;
import io.walnut.text.Printable;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/** The program {@code walnut}. The table at the end lists its commands. */
public final class WalnutCli {
    /** The level of our own loggers. In logback.xml, the system property takes precedence over the environment variable. */
    private static final String LOG_LEVEL = "WALNUT_LOG_LEVEL";

    private record Entry(Class<?> type, Supplier<Object> create) {
        /** Returns a stub of the command with only its name and description, which is all that the top-level help needs. */
        CommandSpec summary() {
            CommandLine.Command annotation = type.getAnnotation(CommandLine.Command.class);
            CommandSpec spec = CommandSpec.create().name(annotation.name());
            spec.usageMessage().description(annotation.description()).hidden(annotation.hidden());
            return spec;
        }
    }

    private WalnutCli() {}

    public static void main(String[] given) {
        ArgumentEncoding.problem(given).ifPresent(problem -> {
            System.err.println("walnut: " + problem);
            System.exit(ExitCode.USAGE);
        });
        String[] args = withHelpAsOption(given);
        prepare();
        String format = System.getenv().getOrDefault(LogLine.VARIABLE, "");
        if (!LogLine.isFormat(format)) {
            System.err.println(
                    "walnut: " + LogLine.VARIABLE + " is '" + Printable.of(format) + "'; expected text or json");
            System.exit(ExitCode.USAGE);
        }
        if (List.of("wal", "promote", "restore", "takeover", "cluster", "backup")
                        .contains(command(args))
                && System.getenv(LOG_LEVEL) == null) {
            // The engine's info messages are meant for the log of a service. Here they would mix with the output.
            System.setProperty(LOG_LEVEL, "WARN");
        }
        if (args.length > 1 && args[0].equals(CompletionCommand.NAMES)) {
            String[] words = Arrays.copyOfRange(args, 1, args.length);
            Terminal terminal = Terminal.system();
            NameCompletion.of(commandLineFor(terminal, words), terminal, words).forEach(System.out::println);
            System.exit(ExitCode.OK);
        }

        CommandLine walnut = commandLineFor(Terminal.system(), args);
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
            isValue = !isValue && argument.matches("-o|--(?!(debug|help|version)$)[^=]*");
        }
        return "";
    }

    /** Sets the properties that must be set before any library is used. */
    static void prepare() {
        AddressCache.shorten();
        // Netty's events about its buffers would initialize the flight recorder even if nothing is recorded.
        System.getProperties().putIfAbsent("io.grpc.netty.shaded.io.netty.jfr.enabled", "false");
        // Otherwise Netty takes a stack trace for a share of all buffers.
        System.getProperties().putIfAbsent("io.grpc.netty.shaded.io.netty.leakDetection.level", "disabled");
        // By default, the client for S3 reads and writes 16 KiB at a time.
        System.getProperties().putIfAbsent("jdk.httpclient.bufsize", Integer.toString(256 << 10));
    }

    /** Turns {@code help COMMAND} and {@code version} into the options that do the same. After {@code --}, they would be data. */
    static String[] withHelpAsOption(String... args) {
        return args.length > 0 && List.of("help", "version").contains(args[0])
                ? Stream.concat(
                                Stream.of(args).skip(1).takeWhile(word -> !word.equals("--")),
                                Stream.of("--" + args[0]))
                        .toArray(String[]::new)
                : args;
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
        return commandLine(terminal, command -> command.create.get(), List.of(more));
    }

    private static CommandLine commandLine(Terminal terminal, Function<Entry, Object> form, List<Object> more) {
        List<Object> commands = new ArrayList<>();
        commands(terminal).values().forEach(command -> commands.add(form.apply(command)));
        ServiceLoader.load(PluginCommand.class).forEach(commands::add);
        commands.addAll(more);
        commands.add(new CompletionCommand());
        return RootCommand.with(terminal, commands.toArray());
    }

    /**
     * Returns a command line that can run these arguments. If they begin with a command, it has only that one, because picocli needs
     * a third of a second to inspect all the others.
     */
    public static CommandLine commandLineFor(Terminal terminal, String... args) {
        if (args.length == 1 && List.of("-h", "--help", "-V", "--version").contains(args[0])) {
            return commandLine(terminal, Entry::summary, List.of());
        }
        Entry named = args.length == 0 ? null : commands(terminal).get(args[0]);
        return named == null ? commandLine(terminal) : RootCommand.with(terminal, named.create.get());
    }

    private static Map<String, Entry> commands(Terminal terminal) {
        Map<String, Entry> commands = new LinkedHashMap<>();
        commands.put("log", new Entry(LogCommand.class, () -> LogCommand.withSubcommands(terminal)));
        commands.put("append", new Entry(AppendCommand.class, () -> new AppendCommand(terminal)));
        commands.put("read", new Entry(ReadCommand.class, () -> new ReadCommand(terminal)));
        commands.put("tail", new Entry(TailCommand.class, () -> new TailCommand(terminal)));
        commands.put("get", new Entry(GetCommand.class, () -> new GetCommand(terminal)));
        commands.put("history", new Entry(HistoryCommand.class, () -> new HistoryCommand(terminal)));
        commands.put("find", new Entry(FindCommand.class, () -> new FindCommand(terminal)));
        commands.put("trim", new Entry(TrimCommand.class, () -> new TrimCommand(terminal)));
        commands.put("cursor", new Entry(CursorCommand.class, () -> CursorCommand.withSubcommands(terminal)));
        commands.put("group", new Entry(GroupCommand.class, () -> GroupCommand.withSubcommands(terminal)));
        commands.put("queue", new Entry(QueueCommand.class, () -> QueueCommand.withSubcommands(terminal)));
        commands.put("user", new Entry(UserCommand.class, () -> UserCommand.withSubcommands(terminal)));
        commands.put("acl", new Entry(AclCommand.class, () -> AclCommand.withSubcommands(terminal)));
        commands.put("cluster", new Entry(ClusterCommand.class, () -> ClusterCommand.withSubcommands(terminal)));
        commands.put("explain", new Entry(ExplainCommand.class, () -> ExplainCommand.withSubcommands(terminal)));
        commands.put("top", new Entry(TopCommand.class, () -> new TopCommand(terminal)));
        commands.put("context", new Entry(ContextCommand.class, () -> ContextCommand.withSubcommands(terminal)));
        commands.put("bench", new Entry(BenchCommand.class, () -> BenchCommand.withSubcommands(terminal)));
        commands.put("server", new Entry(ServerCommand.class, ServerCommand::new));
        commands.put("promote", new Entry(PromoteCommand.class, PromoteCommand::new));
        commands.put("takeover", new Entry(TakeoverCommand.class, TakeoverCommand::new));
        commands.put("backup", new Entry(BackupCommand.class, () -> new BackupCommand(terminal)));
        commands.put("restore", new Entry(RestoreCommand.class, RestoreCommand::new));
        commands.put("upgrade", new Entry(UpgradeCommand.class, () -> UpgradeCommand.withSubcommands(terminal)));
        commands.put("alarm", new Entry(AlarmCommand.class, () -> AlarmCommand.withSubcommands(terminal)));
        commands.put("log-level", new Entry(LogLevelCommand.class, () -> LogLevelCommand.withSubcommands(terminal)));
        commands.put("config", new Entry(ConfigCommand.class, () -> ConfigCommand.withSubcommands(terminal)));
        commands.put("selftest", new Entry(SelftestCommand.class, () -> SelftestCommand.withSubcommands(terminal)));
        commands.put("support-bundle", new Entry(BundleCommand.class, () -> new BundleCommand(terminal)));
        commands.put("wal", new Entry(WalCommand.class, WalCommand::new));
        commands.put("certs", new Entry(CertsCommand.class, CertsCommand::new));
        commands.put("key-file", new Entry(KeyFileCommand.class, () -> new KeyFileCommand(terminal)));
        commands.put("up", new Entry(UpCommand.class, UpCommand::new));
        commands.put("down", new Entry(DownCommand.class, DownCommand::new));
        commands.put("demo", new Entry(DemoCommand.class, DemoCommand::new));
        commands.put("aot-cache", new Entry(AotCacheCommand.class, AotCacheCommand::new));
        return commands;
    }
}
