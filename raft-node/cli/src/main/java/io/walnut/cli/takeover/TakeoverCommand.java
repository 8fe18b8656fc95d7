package io.walnut.cli.takeover;

import io.walnut.cli.config.ConfigCommand;
import io.walnut.cli.options.OutputOption;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Output;
import io.walnut.node.DataDirectory;
import io.walnut.node.Node;
import io.walnut.node.StartException;
import io.walnut.node.config.ConfigException;
import io.walnut.node.config.EffectiveConfig;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.raft.RaftDirectories;
import io.walnut.node.raft.bootstrap.Promotion;
import io.walnut.node.raft.bootstrap.Takeover;
import io.walnut.node.raft.vote.TakeoverMark;
import io.walnut.text.Printable;
import io.walnut.text.Secrets;
import io.walnut.text.ShellWord;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalGapException;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code walnut takeover}: makes the directory of a stopped standby the first member of a new cluster. */
@Command(
        name = "takeover",
        mixinStandardHelpOptions = true,
        description = {
            "Make a stopped standby the first member of a new cluster.",
            "Run it as the node's user, with the standby's configuration. Offsets, cursors and groups stay. It writes the new"
                    + " configuration into the data directory, and cannot be undone. If the command is interrupted, run it again.",
            "Exit code 7: something has no good copy, and the node stays a standby."
        })
public final class TakeoverCommand implements Callable<Integer> {
    static final String CONFIG_FILE = "takeover.yaml";

    @Mixin
    ConfigCommand.Sources sources;

    @Option(
            names = "--allow-damage",
            description = "Take over even if some records cannot be repaired, and keep all files of the standby.")
    boolean allowDamage;

    @Mixin
    OutputOption form;

    @Spec
    CommandSpec spec;

    @Override
    public Integer call() throws IOException {
        try {
            takeOver(sources.load());
            return ExitCode.OK;
        } catch (ConfigException e) {
            return fail(ExitCode.USAGE, Secrets.hide(String.valueOf(e.getMessage())));
        } catch (StartException e) {
            throw new IOException(e.getMessage(), e);
        } catch (WalCorruptException | WalGapException e) {
            return fail(
                    ExitCode.DAMAGED,
                    e.getMessage()
                            + "; the node is still a standby. Start it so that another member can repair it, or restore a backup");
        }
    }

    private void takeOver(EffectiveConfig standby) throws IOException, StartException {
        NodeConfig config = standby.config();
        if (RaftDirectories.in(DataDirectory.raftIn(config.dataDir())).isEmpty()) {
            throw new IOException(config.dataDir().toAbsolutePath()
                    + " holds no logs; set node.data-dir to the data directory of the standby");
        }
        try (DataDirectory data = DataDirectory.open(config.dataDir())) {
            Path file = data.path().resolve(CONFIG_FILE);
            Takeover takeover = new Takeover(Node.options(config, data.raft()), file, new TakeoverConfig(standby));
            if (allowDamage) {
                takeover.allowDamage();
            }
            for (Promotion.Step step : takeover.steps()) {
                step.run();
            }
            takeover.keptFiles()
                    .ifPresent(kept -> spec.commandLine()
                            .getErr()
                            .println(Printable.of(
                                    "walnut: the standby had files that may hold records which the new cluster lacks; they stay in "
                                            + kept + " until you delete them")));
            print(standby, takeover.outcome(), file);
        }
    }

    private void print(EffectiveConfig standby, Takeover.Outcome outcome, Path file) {
        String node = standby.config().nodeId();
        PrintWriter out = spec.commandLine().getOut();
        TakeoverMark mark = outcome.mark();
        String time = mark.timeMs() > 0 ? Instant.ofEpochMilli(mark.timeMs()).toString() : null;
        if (form.output() != Output.TABLE) {
            Map<String, @Nullable Object> fields = new LinkedHashMap<>();
            fields.put("cluster", outcome.group().toString());
            fields.put("node", node);
            fields.put("index", mark.index());
            fields.put("time", time);
            fields.put("logs", mark.logs());
            fields.put("packs", mark.packs());
            fields.put("pack_bytes", mark.packBytes());
            fields.put("pack_folders", mark.folders());
            fields.put("file", file.toString());
            out.println(Output.json(fields));
            return;
        }
        out.println(node + " has taken over as the first member of cluster " + outcome.group() + ".");
        out.println("It had received the old cluster's entries up to index " + mark.index()
                + (time == null ? "" : " and time " + time) + ", with " + mark.logs()
                + (mark.logs() == 1 ? " log." : " logs."));
        out.println("Later records are missing, and their offsets will be used again.");
        if (mark.packs() > 0) {
            String location = Objects.requireNonNull(standby.values().get("tier.location"))
                    .text();
            out.println("Its archived records are in " + mark.packs() + (mark.packs() == 1 ? " pack" : " packs")
                    + " of the old cluster (" + mark.packBytes() + " bytes), which must exist at tier.location ("
                    + location + ").");
            out.println("This command has not checked them; run 'walnut alarm ls' after the start.");
            mark.folders()
                    .forEach(folder -> out.println("Keep the inherited folder " + folder
                            + " for as long as 'walnut cluster archive' lists it."));
        }
        out.println("Keep the old members stopped, start this node, and restart the clients with its address:");
        out.println("  walnut server --config " + ShellWord.of(file));
    }

    private int fail(int exitCode, String message) {
        spec.commandLine().getErr().println("walnut: " + Printable.of(message));
        return exitCode;
    }
}
