package io.walnut.deploy.archive;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the commands of docs/start/first-service.md in an unpacked archive. */
class FirstServiceTest {
    @TempDir
    static Path directory;

    private static final List<Process> PROCESSES = new ArrayList<>();

    private static OrdersExample archive;
    private static String endpoint;
    private static String page;

    @BeforeAll
    static void start() throws Exception {
        archive = new OrdersExample(directory);
        page = Files.readString(archive.home.resolve("docs/start/first-service.md"));
        SingleNode node = SingleNode.start(archive.home, directory.resolve("data"));
        endpoint = node.endpoint();
        PROCESSES.add(node.process());
    }

    @AfterAll
    static void stop() throws InterruptedException {
        for (Process process : PROCESSES) {
            process.destroyForcibly().waitFor();
        }
    }

    @Test
    void theGreeterGreetsEachName() throws Exception {
        startProgram("Greeter");
        output("printf 'Ada");
        awaitOutput("./walnut read greetings", "Hello, Ada\nHello, Grace\n");
        assertThat(output("./walnut group describe greeter")).contains("names");
    }

    @Test
    void theBoxOfficeFreesOnlyTheUnpaidSeat() throws Exception {
        startProgram("BoxOffice");
        output("printf 'A1");
        awaitOutput("./walnut read replies", blocks("text").getFirst());
        awaitOutput("./walnut history seats A1", "held\nfree\n");
        assertThat(output("./walnut history seats B2")).isEqualTo("held\nsold\n");
    }

    @Test
    void thePageQuotesThePrograms() throws Exception {
        Path programs = archive.home.resolve("client/examples/first-service");
        String sources = Files.readString(programs.resolve("Greeter.java"))
                + Files.readString(programs.resolve("BoxOffice.java"));
        assertThat(blocks("java"))
                .hasSize(2)
                .allSatisfy(quote -> assertThat(sources).containsIgnoringWhitespaces(quote));
    }

    private static void startProgram(String name) throws Exception {
        String line = line("java --enable-native-access=ALL-UNNAMED client/examples/first-service/" + name);
        Process program = archive.command(shell("exec " + line)).start();
        program.getOutputStream().close(); // as for a program in the background
        PROCESSES.addFirst(program);
        List<String> before = new ArrayList<>();
        assertThat(program.inputReader().lines().peek(before::add).anyMatch(said -> said.startsWith("Running.")))
                .as("%s", before)
                .isTrue();
    }

    private static void awaitOutput(String command, String expected) throws Exception {
        Instant deadline = Instant.now().plus(Duration.ofMinutes(2));
        String found = output(command);
        while (!found.equals(expected) && Instant.now().isBefore(deadline)) {
            Thread.sleep(2_000);
            found = output(command);
        }
        assertThat(found).isEqualTo(expected);
    }

    private static String output(String start) throws Exception {
        String output = archive.succeed(shell(line(start).replace("./walnut", "bin/walnut")));
        return output.replaceAll("(?m)^walnut: waiting for .*\n", ""); // a slow machine adds these to standard error
    }

    /** Returns the line of the page that begins with these words. */
    private static String line(String start) {
        return page.lines().filter(each -> each.startsWith(start)).findFirst().orElseThrow();
    }

    private static Object[] shell(String command) {
        String script = "cd \"$1\"; export PATH=$JAVA_HOME/bin:$PATH WALNUT_ENDPOINTS=$2\n%s\n%s"
                .formatted(line("export CLASSPATH=\"lib"), command);
        return new Object[] {"bash", "-c", script, "bash", archive.home, endpoint};
    }

    private static List<String> blocks(String language) {
        return Pattern.compile("(?s)```" + language + "\n(.*?)```")
                .matcher(page)
                .results()
                .map(block -> block.group(1))
                .toList();
    }
}
