package io.walnut.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.PrintingCommand;
import java.io.BufferedReader;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** In a process of its own, because it ends the process. */
@Tag("full")
class OutputWatchTest {
    private static final long SECONDS = 60;

    @Test
    void commandThatWaitsEndsWhenTheReaderOfItsOutputHasGone() throws Exception {
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "--enable-native-access=ALL-UNNAMED",
                        "-cp",
                        System.getProperty("java.class.path"),
                        Waiting.class.getName())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        try {
            try (BufferedReader reader = process.inputReader()) {
                assertThat(reader.readLine()).isEqualTo("first");
            }

            assertThat(process.waitFor(SECONDS, TimeUnit.SECONDS)).as("ended").isTrue();
            assertThat(process.exitValue()).isEqualTo(ExitCode.BROKEN_PIPE);
        } finally {
            process.destroyForcibly();
        }
    }

    /** Prints a line, and has nothing more to print. */
    @Command(name = "waiting")
    static final class Waiting implements Runnable, PrintingCommand {
        public static void main(String[] args) {
            CommandLine command = new CommandLine(new Waiting());
            OutputWatch.install(command);
            System.exit(command.execute(args));
        }

        @Override
        public void run() {
            System.out.println("first");
            try {
                new CountDownLatch(1).await();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
