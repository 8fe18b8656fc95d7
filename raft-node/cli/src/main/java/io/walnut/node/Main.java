package io.walnut.node;

import io.walnut.cli.WalnutCli;
import picocli.CommandLine;

/**
 * The main class that the launchers name. It keeps this name, and so shares its package with the node's jar, because scripts start it
 * and {@code walnut down} recognises nodes by it. The program is {@link WalnutCli}.
 */
public final class Main {
    private Main() {}

    public static void main(String[] args) {
        WalnutCli.main(args);
    }

    /** Returns all commands. */
    public static CommandLine commandLine() {
        return WalnutCli.commandLine();
    }
}
