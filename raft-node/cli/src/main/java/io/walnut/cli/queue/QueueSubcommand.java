package io.walnut.cli.queue;

import io.walnut.cli.options.ClientCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.client.JobQueue;
import io.walnut.client.Walnut;
import java.io.IOException;
import picocli.CommandLine.Parameters;

/** A command whose first two arguments name a queue. */
abstract class QueueSubcommand extends ClientCommand {
    /** The largest record that a cluster can be configured to accept. */
    static final int MAX_RESULT_BYTES = 16 << 20;

    @Parameters(index = "0", paramLabel = "LOG", description = "Name of the log or topic.")
    String log;

    @Parameters(index = "1", paramLabel = "QUEUE", description = "Name of the queue.")
    String name;

    QueueSubcommand(Terminal terminal) {
        super(terminal);
    }

    @Override
    protected final void run(Walnut walnut) throws IOException {
        run(walnut, walnut.queue(log, name));
    }

    abstract void run(Walnut walnut, JobQueue queue) throws IOException;
}
