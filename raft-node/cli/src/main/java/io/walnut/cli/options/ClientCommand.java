package io.walnut.cli.options;

import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;

/** A command that connects to the cluster and prints. */
public abstract class ClientCommand implements Callable<Integer> {
    protected final Terminal terminal;

    @Mixin
    protected ClientOptions client;

    protected ClientCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        try (Walnut walnut = client.connect(terminal)) {
            run(walnut);
        }
        return ExitCode.OK;
    }

    protected abstract void run(Walnut walnut) throws IOException;
}
