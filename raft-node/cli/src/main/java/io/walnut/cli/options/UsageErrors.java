package io.walnut.cli.options;

import io.walnut.cli.output.Output;
import io.walnut.text.BooleanText;
import io.walnut.text.Printable;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.TypeConversionException;
import picocli.CommandLine.UnmatchedArgumentException;

/** Reports a wrong command line in one line, in the terms of the command line and not of the program. */
public final class UsageErrors {
    /** Maps commands that users know from other tools to their Walnut equivalents. */
    private static final Map<String, String> HABITS = Map.ofEntries(
            Map.entry("walnut topic", "log"),
            Map.entry("walnut topics", "log ls --topics"),
            Map.entry("walnut logs", "log ls"),
            Map.entry("walnut ls", "log ls"),
            Map.entry("walnut status", "cluster status"),
            Map.entry("walnut health", "cluster status"),
            Map.entry("walnut produce", "append"),
            Map.entry("walnut put", "append"),
            Map.entry("walnut consume", "tail"),
            Map.entry("walnut groups", "group ls"),
            Map.entry("walnut consumer", "group"),
            Map.entry("walnut events", "explain what-happened"),
            Map.entry("walnut describe", "log describe"),
            Map.entry("walnut create", "log create"),
            Map.entry("walnut queue ls", "group ls"),
            Map.entry("walnut queue list", "group ls"));

    private UsageErrors() {}

    /** Installs this for the command and all its subcommands. */
    static void install(CommandLine walnut) {
        walnut.setParameterExceptionHandler(UsageErrors::report);
        ITypeConverter<Integer> ints = text -> (int) number(text, Integer.MAX_VALUE);
        ITypeConverter<Long> longs = text -> number(text, Long.MAX_VALUE);
        walnut.registerConverter(int.class, ints);
        walnut.registerConverter(Integer.class, ints);
        walnut.registerConverter(long.class, longs);
        walnut.registerConverter(Long.class, longs);
        walnut.registerConverter(boolean.class, UsageErrors::bool);
        walnut.registerConverter(Boolean.class, UsageErrors::bool);
        walnut.registerConverter(Output.class, UsageErrors::output);
        walnut.registerConverter(Path.class, UsageErrors::path);
    }

    /** The error of a command that was called without one of its subcommands. */
    public static ParameterException commandMissing(CommandSpec spec) {
        String commands = spec.subcommands().values().stream()
                .distinct()
                .filter(subcommand ->
                        !subcommand.getCommandSpec().usageMessage().hidden())
                .map(CommandLine::getCommandName)
                .collect(Collectors.joining(", "));
        return new ParameterException(spec.commandLine(), "no command given; expected one of " + commands);
    }

    /** Throws if the number given for an option or parameter is too small. */
    public static void require(CommandSpec spec, String name, long value, long min) {
        if (value < min) {
            throw new ParameterException(spec.commandLine(), name + " is " + value + "; expected " + min + " or more");
        }
    }

    private static int report(ParameterException wrong, String[] arguments) {
        CommandLine command = wrong.getCommandLine();
        CommandSpec spec = command.getCommandSpec();
        command.getErr()
                .println("walnut: " + Printable.of(text(wrong)) + "; see '" + spec.qualifiedName(" ") + " --help'");
        command.getErr().flush();
        return spec.exitCodeOnInvalidInput();
    }

    private static String text(ParameterException wrong) {
        if (wrong instanceof UnmatchedArgumentException unmatched
                && !unmatched.getUnmatched().isEmpty()) {
            return unmatched(unmatched);
        }
        String text = String.valueOf(wrong.getMessage())
                .replaceAll("\\s*\\R\\s*", " ")
                .replace("option option", "option")
                .replaceAll("positional parameter at index \\S+ \\((\\w+)\\)", "$1");
        if (wrong instanceof MissingParameterException missing
                && missing.getMissing().stream().anyMatch(ArgSpec::isPositional)) {
            text += wrong.getCommandLine().getUnmatchedArguments().stream()
                    .findFirst()
                    .map(word -> "; if '" + word + "' is a value and not an option, put -- before it")
                    .orElse("");
        }
        // The message follows "walnut: ", so it starts in lower case.
        return text.matches("[A-Z][a-z ].*") ? text.substring(0, 1).toLowerCase(Locale.ROOT) + text.substring(1) : text;
    }

    private static String unmatched(UnmatchedArgumentException unmatched) {
        CommandSpec spec = unmatched.getCommandLine().getCommandSpec();
        String found = unmatched.getUnmatched().get(0);
        if (found.equals("--json") && spec.findOption("-o") != null) {
            return "unknown option '--json'; use '-o json'";
        }
        String usual = HABITS.get(spec.qualifiedName(" ") + " " + found);
        if (usual != null) {
            return "unknown command '" + found + "'; use 'walnut " + usual + "'";
        }
        String kind = unmatched.isUnknownOption()
                ? "unknown option"
                : spec.subcommands().isEmpty() ? "unexpected argument" : "unknown command";
        // Picocli always suggests something, however remote. Typos are rarely at the start of a word.
        String beginning = found.substring(0, Math.min(found.startsWith("--") ? 4 : 2, found.length()));
        return kind + " '" + found + "'"
                + unmatched.getSuggestions().stream()
                        .filter(similar -> similar.startsWith(beginning))
                        .findFirst()
                        .map(similar -> " (did you mean '" + similar + "'?)")
                        .orElse("")
                + (ArgumentSyntax.takesProgram(spec)
                        ? "; if it belongs to the program, put -- before the program"
                        : "");
    }

    /** Released versions read an empty value, as in {@code --index-keys=}, as false. */
    private static boolean bool(String text) {
        return !text.isEmpty()
                && BooleanText.parse(text)
                        .orElseThrow(() -> new TypeConversionException("'" + text + "' is not a boolean"));
    }

    private static long number(String text, long max) {
        try {
            long number = Long.parseLong(text);
            if (number <= max && number >= -max) {
                return number;
            }
        } catch (NumberFormatException e) {
            throw new TypeConversionException("'" + text + "' is not a whole number");
        }
        throw new TypeConversionException("'" + text + "' is too large; expected at most " + max);
    }

    public static long positive(String text) {
        long number = number(text, Long.MAX_VALUE);
        if (number < 1) {
            throw new TypeConversionException("'" + text + "' is too small; expected 1 or more, or none");
        }
        return number;
    }

    /** Java takes an empty path for the working directory, but it usually comes from a variable that is not set. */
    private static Path path(String text) {
        if (text.isEmpty()) {
            throw new TypeConversionException("the path is empty; expected a file or a directory, such as '.'");
        }
        return Path.of(text);
    }

    private static Output output(String text) {
        try {
            return Output.valueOf(text.toUpperCase(Locale.ROOT));
        } catch (IllegalArgumentException e) {
            throw new TypeConversionException("'" + text + "' is not a format; expected table, json or jsonl");
        }
    }
}
