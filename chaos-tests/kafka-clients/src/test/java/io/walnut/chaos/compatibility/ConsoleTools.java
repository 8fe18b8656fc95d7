package io.walnut.chaos.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kafka.tools.StorageTool;
import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.tools.AclCommand;
import org.apache.kafka.tools.ConfigCommand;
import org.apache.kafka.tools.ConsoleProducer;
import org.apache.kafka.tools.GetOffsetShell;
import org.apache.kafka.tools.TopicCommand;
import org.apache.kafka.tools.consumer.ConsoleConsumer;
import org.apache.kafka.tools.consumer.group.ConsumerGroupCommand;

/** Runs the main classes behind Kafka's scripts in this JVM. One runs at a time, because they use its standard input and output. */
final class ConsoleTools {
    private ConsoleTools() {}

    /** Unwinds a tool that wants to end the JVM. */
    private static final class ExitRequest extends Error {
        private static final long serialVersionUID = 1L;
    }

    static List<String> run(String commandLine) throws Exception {
        return run(commandLine, "");
    }

    /** Runs a command, which must succeed. Returns the lines of its output that are not blank, with one space between words. */
    static synchronized List<String> run(String commandLine, String input) throws Exception {
        String[] words = commandLine.split(" +", -1);
        var output = new ByteArrayOutputStream();
        List<Runnable> shutdownHooks = new ArrayList<>();
        List<Integer> exitCodes = new ArrayList<>();
        PrintStream systemOut = System.out;
        InputStream systemIn = System.in;
        System.setOut(new PrintStream(output, true, UTF_8));
        System.setIn(new ByteArrayInputStream(input.getBytes(UTF_8)));
        Exit.setShutdownHookAdder((_, hook) -> shutdownHooks.add(hook));
        Exit.setExitProcedure((code, _) -> {
            exitCodes.add(code);
            throw new ExitRequest();
        });
        try {
            call(words[0], Arrays.copyOfRange(words, 1, words.length));
        } catch (ExitRequest e) {
            assertThat(exitCodes.getFirst())
                    .as("exit code of %s, which printed:\n%s", commandLine, output.toString(UTF_8))
                    .isZero();
        } finally {
            Exit.resetExitProcedure();
            Exit.resetShutdownHookAdder();
            System.setOut(systemOut);
            System.setIn(systemIn);
            shutdownHooks.forEach(Runnable::run);
        }
        return output.toString(UTF_8)
                .lines()
                .filter(line -> !line.isBlank())
                .map(line -> line.strip().replaceAll("\\s+", " "))
                .toList();
    }

    private static void call(String script, String[] arguments) throws Exception {
        switch (script) {
            case "kafka-topics.sh" -> TopicCommand.main(arguments);
            case "kafka-configs.sh" -> ConfigCommand.main(arguments);
            case "kafka-get-offsets.sh" -> GetOffsetShell.main(arguments);
            case "kafka-console-producer.sh" -> ConsoleProducer.main(arguments);
            case "kafka-console-consumer.sh" -> ConsoleConsumer.main(arguments);
            case "kafka-consumer-groups.sh" -> ConsumerGroupCommand.main(arguments);
            case "kafka-acls.sh" -> AclCommand.main(arguments);
            case "kafka-storage.sh" -> StorageTool.main(arguments);
            default -> throw new IllegalArgumentException("unknown script " + script);
        }
    }
}
