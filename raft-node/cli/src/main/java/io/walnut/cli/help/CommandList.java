package io.walnut.cli.help;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Model.UsageMessageSpec;

/** Groups the commands by subject in the top-level help. */
public final class CommandList {
    private static final String OTHERS = "Other commands";

    private record Subject(String title, List<String> commands) {}

    private static final List<Subject> SUBJECTS = List.of(
            new Subject("Try it out", List.of("up", "down", "demo")),
            new Subject("Logs and records", List.of("log", "append", "read", "tail", "get", "history", "find", "trim")),
            new Subject("Consumers", List.of("group", "queue")),
            new Subject(
                    "Find out what is wrong",
                    List.of("explain", "top", "alarm", "log-level", "selftest", "support-bundle")),
            new Subject("Run a cluster", List.of("server", "cluster", "config", "upgrade", "promote", "aot-cache")),
            new Subject("Back up and recover", List.of("backup", "restore", "takeover", "wal")),
            new Subject("Access", List.of("context", "user", "acl", "certs", "key-file")));

    private CommandList() {}

    public static void addTo(CommandLine program) {
        program.getHelpSectionMap().put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST_HEADING, _ -> "");
        program.getHelpSectionMap().put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, CommandList::render);
    }

    private static String render(CommandLine.Help help) {
        Map<String, CommandLine.Help> rest = new LinkedHashMap<>(help.subcommands());
        var text = new StringBuilder();
        for (Subject subject : SUBJECTS) {
            Map<String, CommandLine.Help> commands = new LinkedHashMap<>();
            subject.commands.stream().filter(rest::containsKey).forEach(name -> commands.put(name, rest.remove(name)));
            text.append(section(help, subject.title, commands));
        }
        return text + section(help, OTHERS, rest);
    }

    private static String section(CommandLine.Help help, String title, Map<String, CommandLine.Help> commands) {
        return commands.isEmpty() ? "" : "\n" + title + ":\n" + help.commandList(commands);
    }
}
