package io.walnut.cli.options;

import io.walnut.text.ShellWord;
import java.util.Map;
import java.util.Optional;
import java.util.Stack;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.IParameterPreprocessor;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;

/**
 * Keeps picocli from reading data as syntax. By default, it replaces {@code @name} with the contents of a file wherever that occurs, and
 * refuses {@code --key=-v}. This class looks at the arguments of each command before picocli parses them, so that these rules hold:
 *
 * <ul>
 *   <li>{@code --key=VALUE} takes any value but {@code --}.
 *   <li>{@code --key VALUE} refuses a value that is an option or a subcommand, because the real value is probably missing.
 *   <li>{@code @FILE} names an {@link ArgumentFile} only where the command accepts no value.
 * </ul>
 */
final class ArgumentSyntax implements IParameterPreprocessor {
    private static final String END_OF_OPTIONS = "--";

    /** The label of a parameter that holds a program and its arguments. */
    private static final String PROGRAM = "COMMAND";

    private static final int MAX_FILES = 100;

    private ArgumentSyntax() {}

    /** Installs this for the command and all its subcommands. */
    static void install(CommandLine command) {
        // Picocli would warn about a single quotation mark in a value of --set, and print the value, which may be a
        // secret.
        if (System.getProperty("picocli.trace") == null) {
            CommandLine.tracer().setLevel(CommandLine.TraceLevel.OFF);
        }
        command.getCommandSpec()
                .preprocessor(new ArgumentSyntax())
                .parser()
                .expandAtFiles(false)
                .trimQuotes(false)
                .allowOptionsAsOptionParameters(true)
                .allowSubcommandsAsOptionParameters(true);
        command.getSubcommands().values().forEach(ArgumentSyntax::install);
    }

    /** @param arguments those of this command and its subcommands, with the first on top */
    @Override
    @SuppressWarnings("JdkObsolete") // picocli's choice
    public boolean preprocess(
            Stack<String> arguments, CommandSpec command, @Nullable ArgSpec none, Map<String, Object> info) {
        if (command.parser().collectErrors()) {
            return false; // the shell is completing an unfinished line
        }
        int position = 0;
        int files = 0;
        for (int at = arguments.size() - 1; at >= 0; at--) {
            String word = arguments.get(at);
            if (word.equals(END_OF_OPTIONS) || command.subcommands().containsKey(word)) {
                break;
            }
            Optional<Use> use = option(command, word);
            if (use.isPresent()) {
                checkNoHelpForProgram(command, use.get().option(), word, position);
                if (use.get().attached() != null) {
                    checkValue(command, use.get().option(), use.get().attached());
                } else if (use.get().option().arity().min() > 0 && at > 0) {
                    checkSeparateValue(command, use.get().option(), arguments.get(--at));
                }
            } else if (beginsWithShortOption(command, word)) {
                // Picocli would take -hello for -h, print the help, and exit with 0.
                throw new ParameterException(
                        command.commandLine(), "unknown option '" + word + "'; if it is a value, put -- before it");
            } else if (takesParameter(command, position)) {
                position++;
            } else if (ArgumentFile.isNamedBy(word)) {
                if (++files > MAX_FILES) {
                    throw new ParameterException(
                            command.commandLine(),
                            "found more than " + MAX_FILES + " argument files; check whether " + word
                                    + " includes itself");
                }
                var words = ArgumentFile.read(command.commandLine(), word);
                arguments.remove(at);
                arguments.addAll(at, words.reversed());
                at += words.size();
            }
        }
        return false;
    }

    /** An option, and the value that is part of the same argument. */
    private record Use(OptionSpec option, @Nullable String attached) {}

    /** Returns the option that an argument names. Of several short options, as in {@code -vo}, returns the last. */
    private static Optional<Use> option(CommandSpec command, String word) {
        String[] sides = word.split("=", 2);
        OptionSpec named = command.optionsMap()
                .getOrDefault(sides[0], command.negatedOptionsMap().get(sides[0]));
        if (named != null) {
            return Optional.of(new Use(named, sides.length == 2 ? sides[1] : null));
        }
        for (int i = 1; word.startsWith("-") && i < word.length(); i++) {
            OptionSpec option = command.posixOptionsMap().get(word.charAt(i));
            if (option == null) {
                break;
            }
            String rest = word.substring(i + 1);
            if (rest.isEmpty() || rest.startsWith("=") || option.arity().min() > 0) {
                return Optional.of(new Use(option, rest.isEmpty() ? null : rest));
            }
        }
        return Optional.empty();
    }

    private static boolean beginsWithShortOption(CommandSpec command, String word) {
        return word.length() > 1
                && word.startsWith("-")
                && command.posixOptionsMap().containsKey(word.charAt(1));
    }

    private static boolean takesParameter(CommandSpec command, int position) {
        return command.positionalParameters().stream()
                .anyMatch(parameter -> parameter.index().contains(position));
    }

    static boolean takesProgram(CommandSpec command) {
        return command.positionalParameters().stream()
                .anyMatch(parameter -> parameter.paramLabel().equals(PROGRAM));
    }

    /** Picocli would print the help and exit with 0 before the command could object, as in {@code queue work jobs q grep -h}. */
    private static void checkNoHelpForProgram(CommandSpec command, OptionSpec option, String word, int position) {
        if ((option.usageHelp() || option.versionHelp())
                && command.positionalParameters().stream()
                        .anyMatch(parameter -> parameter.paramLabel().equals(PROGRAM)
                                && parameter.index().min() < position)) {
            throw new ParameterException(
                    command.commandLine(),
                    "found '" + word
                            + "' after the program; put walnut's options first, then --, then the program and its arguments");
        }
    }

    private static void checkValue(CommandSpec command, OptionSpec option, String value) {
        if (value.equals(END_OF_OPTIONS)) {
            throw new ParameterException(
                    command.commandLine(),
                    "expected a value for " + option.longestName() + " but found '--', which no option accepts");
        }
    }

    private static void checkSeparateValue(CommandSpec command, OptionSpec option, String value) {
        checkValue(command, option, value);
        if (option(command, value).isPresent() || command.subcommands().containsKey(value)) {
            String name = option.longestName();
            throw new ParameterException(
                    command.commandLine(),
                    "expected a value for " + name + " but found '" + value + "'; if that is the value, write " + name
                            + "=" + ShellWord.of(value));
        }
    }
}
