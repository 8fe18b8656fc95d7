package io.walnut.deploy.share;

import io.walnut.node.support.BuildVersion;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** The help of one command in roff. Picocli's own generator writes AsciiDoc, which would need Ruby in the build. */
final class ManPage {
    private final StringBuilder roff = new StringBuilder();
    private final CommandLine command;
    private final CommandSpec spec;
    private final Help help;

    private ManPage(CommandLine command) {
        this.command = command;
        this.spec = command.getCommandSpec();
        this.help = new Help(spec, Help.defaultColorScheme(Help.Ansi.OFF));
    }

    static String of(CommandLine command) {
        return new ManPage(command).render();
    }

    /** Returns a name like {@code walnut-log-create}. */
    static String name(CommandLine command) {
        return command.getCommandSpec().qualifiedName("-");
    }

    static List<CommandLine> subcommands(CommandLine command) {
        return command.getSubcommands().values().stream().distinct().toList();
    }

    private String render() {
        line(".TH " + name(command).toUpperCase(Locale.ROOT) + " 1 \"\" \"Walnut " + BuildVersion.version() + "\"");
        line(".nh\n.ad l"); // a hyphenated option could not be copied
        line(".SH NAME");
        text(name(command) + " - " + summary(command));
        line(".SH SYNOPSIS");
        text(synopsis());
        if (!olderOptions().isEmpty()) {
            line(".PP");
            text("Older scripts can also use "
                    + olderOptions().stream().map(OptionSpec::longestName).collect(Collectors.joining(", ")) + ".");
        }
        line(".SH DESCRIPTION");
        paragraph(spec.usageMessage().description());
        if (spec.usageMessage().footer().length > 0) {
            line(".PP");
            paragraph(spec.usageMessage().footer());
        }
        arguments(
                "ARGUMENTS",
                spec.positionalParameters().stream()
                        .filter(each -> !each.hidden())
                        .toList());
        arguments(
                "OPTIONS",
                spec.options().stream().filter(option -> !option.hidden()).toList());
        arguments("OLDER OPTIONS", olderOptions());
        commands();
        examples();
        CommandLine parent = command.getParent();
        if (parent != null) {
            line(".SH SEE ALSO");
            reference(parent);
        }
        return roff.toString();
    }

    /** Picocli shows the shortest name of an option. If the option has a value, a word says more than a single letter. */
    private String synopsis() {
        String synopsis = help.synopsis(0).replaceAll("\\s+", " ");
        for (OptionSpec option : spec.options()) {
            if (option.shortestName().length() == 2) {
                synopsis = synopsis.replaceAll(
                        "(?<![\\w-])" + Pattern.quote(option.shortestName()) + "=", option.longestName() + "=");
            }
        }
        return synopsis;
    }

    /** Returns the options that {@code --help} leaves out because another one has taken their place. An internal one has no description. */
    private List<OptionSpec> olderOptions() {
        return spec.options().stream()
                .filter(option -> option.hidden() && option.description().length > 0)
                .toList();
    }

    private void arguments(String heading, List<? extends ArgSpec> all) {
        if (!all.isEmpty()) {
            line(".SH " + heading);
        }
        for (ArgSpec argument : all) {
            line(".TP\n" + label(argument));
            paragraph(argument.description());
        }
    }

    private static String label(ArgSpec argument) {
        String value = "\\fI" + escape(argument.paramLabel()) + "\\fR";
        if (!(argument instanceof OptionSpec option)) {
            return value;
        }
        return "\\fB" + escape(String.join(", ", option.names())) + "\\fR"
                + (option.arity().max() > 0 ? "=" + value : "");
    }

    private void commands() {
        if (!subcommands(command).isEmpty()) {
            line(".SH COMMANDS");
        }
        for (CommandLine subcommand : subcommands(command)) {
            line(".TP");
            reference(subcommand);
            text(summary(subcommand));
        }
    }

    private void examples() {
        CommandLine.IHelpSectionRenderer section = command.getHelpSectionMap().get("examples");
        List<String> examples = section == null
                ? List.of()
                : section.render(help)
                        .lines()
                        .filter(each -> each.startsWith(" "))
                        .toList();
        if (!examples.isEmpty()) {
            line(".SH EXAMPLES\n.nf");
            examples.forEach(this::text);
            line(".fi");
        }
    }

    private static String summary(CommandLine command) {
        String[] description = command.getCommandSpec().usageMessage().description();
        return description.length == 0 ? "" : format(description[0]).split("(?<=\\.)\\s", 2)[0];
    }

    private void paragraph(String[] lines) {
        format(String.join("\n", lines)).strip().lines().forEach(this::text);
    }

    /** Picocli's texts are format strings. */
    private static String format(String text) {
        return text.replace("%n", "\n").replace("%%", "%");
    }

    private void reference(CommandLine other) {
        line(".BR " + escape(name(other)) + " (1)");
    }

    /** The character of no width keeps roff from taking a leading dot for a request. */
    private void text(String text) {
        line(text.isBlank() ? ".sp" : (text.strip().startsWith(".") ? "\\&" : "") + escape(text.strip()));
    }

    private void line(String line) {
        roff.append(line).append('\n');
    }

    /** Without this, roff prints typographic hyphens and quotes, which no shell understands. */
    private static String escape(String text) {
        StringBuilder escaped = new StringBuilder();
        text.codePoints()
                .forEach(c -> escaped.append(
                        switch (c) {
                            case '\\' -> "\\e";
                            case '-' -> "\\-";
                            case '\'' -> "\\(aq";
                            case '`' -> "\\(ga";
                            case '~' -> "\\(ti";
                            case '^' -> "\\(ha";
                            default -> c < 128 ? Character.toString(c) : "\\[u%04X]".formatted(c);
                        }));
        return escaped.toString();
    }
}
