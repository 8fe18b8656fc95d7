package io.walnut.chaos.cli;

import io.walnut.cli.PluginCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code walnut chaos ...}: tests from outside whether a cluster keeps its guarantees. */
@Command(
        name = "chaos",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Inject faults into a cluster, and judge what its clients were told.",
        subcommands = {
            RunCommand.class,
            ListCommand.class,
            ReplayCommand.class,
            CheckCommand.class,
            ExportCommand.class,
            ScorecardCommand.class
        })
public final class ChaosCommand implements Runnable, PluginCommand {
    @Spec
    CommandSpec spec;

    @Override
    public void run() {
        throw new ParameterException(
                spec.commandLine(), "no command given; expected one of run, list, replay, check, export, scorecard");
    }
}
