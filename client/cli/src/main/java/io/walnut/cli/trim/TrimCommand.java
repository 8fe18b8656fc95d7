package io.walnut.cli.trim;

import io.walnut.cli.log.KafkaLogs;
import io.walnut.cli.log.LogRows;
import io.walnut.cli.options.ClientCommand;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code walnut trim LOG OFFSET}. */
@Command(name = "trim", mixinStandardHelpOptions = true, description = "Delete the records of a log below an offset.")
public final class TrimCommand extends ClientCommand {
    @Parameters(index = "0", paramLabel = "LOG", description = "Name of the log.")
    String log;

    @Parameters(index = "1", paramLabel = "OFFSET", description = "First offset to keep.")
    long offset;

    @Option(
            names = "--force",
            description = "Allow this for " + KafkaLogs.GROUPS + ", although Kafka consumer groups lose their offsets.")
    boolean force;

    public TrimCommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected void run(Walnut walnut) throws IOException {
        UsageErrors.require(client.spec, "OFFSET", offset, 0);
        KafkaLogs.protectGroups(client.spec, log, force);
        client.output.print(terminal, LogRows.row(walnut.trim(log, offset)));
    }
}
