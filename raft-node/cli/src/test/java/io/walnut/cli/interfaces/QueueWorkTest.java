package io.walnut.cli.interfaces;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.google.common.collect.ImmutableList;
import io.walnut.cli.output.ExitCode;
import io.walnut.client.DeadLetter;
import io.walnut.client.Header;
import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogReader;
import io.walnut.client.QueueSettings;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** How {@code queue work} runs its command. Each queue allows only one attempt, so any job that uses up an attempt becomes a dead letter. */
@Tag("full")
@Timeout(120)
class QueueWorkTest {
    private static AllPorts ports;
    private static Walnut walnut;
    private static int tests;

    @TempDir
    Path directory;

    private String log = "";

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        ports = new AllPorts(directory, 1);
        walnut = ports.java;
    }

    @AfterAll
    static void stop() {
        ports.close();
    }

    @BeforeEach
    void createQueue() {
        log = "jobs" + ++tests;
        walnut.createLog(log);
        walnut.createLog(log + "-results");
        queue().create(QueueSettings.DEFAULTS.withMaxAttempts(1));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "#!/bin/sh\\r\\ncat\\r\\n | Windows line ends",
                "#!/no/such/shell\\n | its interpreter is missing",
                "#!/usr/bin/env bash\\r\\ncat\\r\\n | exited with 127 before it read its job",
                "#!/bin/sh\\nexec no-such-program\\n | exited with 127 before it read its job",
                "ELF\\0 | not a program for this system",
                "'' | it is empty"
            })
    void aProgramThatCannotStartEndsTheWorkerAndCostsNoAttempt(String content, String reason) throws Exception {
        input("a");
        input("b");
        AllPorts.Run run = work("", program(content.translateEscapes()));
        assertThat(run.code()).isEqualTo(ExitCode.USAGE);
        assertThat(run.err()).contains(reason);
        assertThat(queue().describe())
                .matches(status -> status.depth() == 2 && status.locked() == 0 && status.deadPending() == 0);
    }

    @Test
    void aMissingScriptBehindAnInterpreterCostsNoAttempt() {
        input("a");
        AllPorts.Run run =
                ports.run("", "queue work %s %s --until-empty -- sh %s/job.sh".formatted(log, log, directory));
        assertThat(run.code()).isEqualTo(ExitCode.USAGE);
        assertThat(run.err()).contains("job.sh' does not exist");
        assertThat(queue().describe()).matches(status -> status.depth() == 1 && status.deadPending() == 0);
    }

    @Test
    void untilEmptySaysThatItWaitsForADueTime() {
        ports.cli("later", "append " + log + " --due 6s");
        AllPorts.Run run = work("", Path.of("/bin/cat"));
        assertThat(results()).containsExactly("later");
        assertThat(run.err()).containsOnlyOnce("a later due time: 1");
    }

    @Test
    void untilEmptySaysThatItWaitsForTheDelay() {
        ports.cli("", "queue create %s %s --delay 4s".formatted(log, log));
        input("later");
        assertThat(work("", Path.of("/bin/cat")).err()).containsOnlyOnce("--delay has passed");
        assertThat(results()).containsExactly("later");
    }

    @Test
    void theCode127IsAFailureOfAJobThatTheCommandHasRead() throws Exception {
        input("no-such-program");
        assertThat(work("", Path.of("/bin/sh")).code()).isZero();
        assertThat(errors()).containsExactly("java.io.IOException: the command has exited with 127");
    }

    @Test
    void aProgramMayBeMissingDuringADeployment() throws Exception {
        input("a");
        input("b");
        CompletableFuture<AllPorts.Run> run = workInBackground(program("rm \"$0\"; cat"));
        await(() -> queue().describe().retrying() == 1);
        program("tr a-z A-Z");
        assertThat(run.get().code()).isZero();
        assertThat(results()).containsExactly("a", "B");
    }

    @Test
    void theResultLogMayBeMissingForAWhile() throws Exception {
        input("a");
        Path runs = directory.resolve("runs");
        CompletableFuture<AllPorts.Run> run =
                workInBackground(script("echo >>runs; until [ -e go ]; do sleep 0.1; done; cat"));
        await(() -> Files.exists(runs));
        walnut.delete(log + "-results");
        Files.createFile(directory.resolve("go"));
        Thread.sleep(1_000); // for the first tries to store the result
        ports.cli("log create " + log + "-results --partitions 1");
        assertThat(run.get().code()).isZero();
        assertThat(records(log + "-results/0")).hasSize(1);
        assertThat(Files.readAllLines(runs)).hasSize(1);
    }

    @Test
    void theTimeLimitSendsSigtermAndThenSigkillToAllProcesses() throws Exception {
        input("a");
        Path script = script("""
                trap 'echo cleaned >cleaned; exit 0' TERM
                (sh -c 'trap "" TERM; echo $$ >orphan; exec sleep 600' &)
                (set -m; sleep 600 & echo $! >other-group)
                sleep 600 & wait
                """);
        assertThat(work("--time-limit 2s --kill-after 1s", script).code()).isZero();
        assertThat(directory.resolve("cleaned")).exists();
        assertEnded("orphan");
        assertEnded("other-group");
        assertThat(errors()).containsExactly("the job has exceeded its time limit of 2000 ms");
    }

    @Test
    void outputThatTheTimeLimitHasCutShortIsNotStored() throws Exception {
        input("a");
        work("--time-limit 1s", script("(sleep 600; printf late) & printf early,"));
        assertThat(results()).isEmpty();
        assertThat(errors()).containsExactly("the job has exceeded its time limit of 1000 ms");
    }

    @Test
    void aBackgroundProcessMayFinishTheOutputButDoesNotHoldUpTheJob() throws Exception {
        input("a");
        AllPorts.Run run = work("", script("sleep 600 & echo $! >daemon; (sleep 0.2; printf late) & printf early,"));
        assertThat(run.err()).contains("ending the processes that the command has left running");
        assertThat(results()).containsExactly("early,late");
        assertEnded("daemon");
    }

    @Test
    void largeValuesPassThroughAndEndlessOutputFails() throws Exception {
        String large = "x".repeat(1_000_000);
        input(large);
        input(large);
        input(large);
        Path script = script("case $WALNUT_JOB_OFFSET in 0) cat ;; 1) printf unread ;; 2) yes ;; esac");
        assertThat(work("", script).code()).isZero();
        assertThat(results()).containsExactly(large, "unread");
        assertThat(errors()).singleElement().asString().contains("more than 16 MiB");
    }

    @Test
    void theJobFileHasTheKeyAndHeadersAsData() throws Exception {
        String large = "$(touch evaluated)".repeat(10_000);
        walnut.append(
                log,
                Record.of(new byte[] {0, (byte) 0xff}, new byte[1])
                        .withHeaders(
                                Header.of("PATH", large.getBytes(UTF_8)),
                                Header.of("../a=b", new byte[] {(byte) 0xfe}),
                                Header.of("PATH", new byte[0])));
        Path script =
                script("echo \"$WALNUT_JOB_FILE\" >name; ls -l \"$WALNUT_JOB_FILE\" >mode; cat \"$WALNUT_JOB_FILE\"");
        assertThat(work("--job-file", script).code()).isZero();

        JsonNode job = AllPorts.JSON.readTree(results().getFirst());
        assertThat(job.get("key_base64").asText()).isEqualTo("AP8=");
        assertThat(job.get("headers").findValuesAsText("name")).containsExactly("PATH", "../a=b", "PATH");
        assertThat(job.at("/headers/0/value").asText()).isEqualTo(large);
        assertThat(job.at("/headers/1/value_base64").asText()).isEqualTo("/g==");
        assertThat(read("mode")).startsWith("-rw-------");
        assertThat(Path.of(read("name").strip())).doesNotExist();
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void theCommandGetsTheSettingsOfTheCallerAndDefaultSignals() throws Exception {
        input("a");
        String caller = """
                umask 027; ulimit -Sn 1000; trap '' HUP INT QUIT PIPE
                export CLASSPATH=/shop.jar JAVA_TOOL_OPTIONS=-Xmx300m LC_ALL=C home=mine command=$'two\\nlines \\xff'
                env -0 'odd.name=1' >expected
                exec env 'odd.name=1' "$@"
                """;
        String report =
                "cat /proc/$$/environ >found; umask; ulimit -Sn; ls /proc/$$/fd; exec grep -E 'Sig(Blk|Ign)' /proc/self/status";
        int code = launch(caller, "--until-empty", "--", "bash", "-c", report).waitFor();
        assertThat(code).as(read("output")).isZero();

        assertThat(variables("found")).containsExactlyInAnyOrderElementsOf(variables("expected"));
        assertThat(results())
                .containsExactly("0027\n1000\n0\n1\n2\nSigBlk:\t0000000000000000\nSigIgn:\t0000000000000000\n");
    }

    @Test
    void linesOfConcurrentCommandsDoNotMix() throws Exception {
        input("a");
        input("b");
        // Each command ends its line only after both have begun theirs.
        Path script =
                script("cat; : >begun$WALNUT_JOB_OFFSET; until [ -e begun0 -a -e begun1 ]; do sleep 0.1; done; echo");
        AllPorts.Run run =
                ports.run("", "queue work %s %s --until-empty --concurrency 2 -- %s".formatted(log, log, script));
        assertThat(run.out().lines()).containsExactlyInAnyOrder("a", "b");
    }

    @ParameterizedTest
    @CsvSource({"grep -v x, -v", "sort --output json, -o", "cat - -- x, --"})
    void anArgumentOfTheProgramIsNotTakenForAnOption(String program, String argument) {
        input("a");
        AllPorts.Run run = ports.run("", "queue work %s %s --until-empty %s".formatted(log, log, program));
        assertThat(run.code()).isEqualTo(2);
        assertThat(run.err()).contains("found '" + argument + "' after the program");
        assertThat(queue().describe().depth()).isEqualTo(1);
    }

    @Test
    void theOptionsOfTheWorkerMayFollowAProgramWithoutDelimiter() {
        input("a");
        AllPorts.Run run =
                ports.run("", "queue work -v %s %s cat --until-empty --result-log %s-results".formatted(log, log, log));
        assertThat(run.code()).isZero();
        assertThat(run.err()).contains("the program does not get --until-empty, --result-log");
        assertThat(results()).containsExactly("a");
    }

    /** The first command outlasts the grace period. The second gets SIGTERM just before the worker, as can happen under systemd. */
    @Test
    void aStopCostsNoAttempt() throws Exception {
        input("a");
        input("b");
        Path script =
                script("trap 'echo >cleaned$WALNUT_JOB_OFFSET' EXIT; sleep 600 & echo $$ >pid$WALNUT_JOB_OFFSET; wait");
        Process worker = launch("exec \"$@\"", "--concurrency=2", "--grace-period=1s", "--", script.toString());
        try {
            await(() -> Files.exists(directory.resolve("pid0"))
                    && Files.exists(directory.resolve("pid1"))
                    && !read("pid1").isEmpty());
            ProcessHandle second =
                    ProcessHandle.of(Long.parseLong(read("pid1").strip())).orElseThrow();
            List<ProcessHandle> children = second.descendants().toList();
            second.destroy();
            children.forEach(ProcessHandle::destroy);
            await(() -> Files.exists(directory.resolve("cleaned1")));
            worker.destroy();
            assertThat(worker.waitFor(15, TimeUnit.SECONDS)).isTrue();
        } finally {
            worker.destroyForcibly();
        }
        assertThat(worker.exitValue()).isEqualTo(143);
        assertThat(directory.resolve("cleaned0")).exists();
        for (int job = 0; job < 2; job++) { // a last attempt is delivered alone
            assertThat(queue().take(2, Duration.ZERO))
                    .as(read("output"))
                    .extracting(Job::attempt)
                    .containsExactly(1);
        }
    }

    @Test
    void aJobThatFailsAsTheStopBeginsIsReturnedWithoutDelay() throws Exception {
        input("a");
        Path script = script("echo >started; exit 143");
        var stopping = new AtomicBoolean();
        // Runs in a thread that creates another. It holds the stop back as a busy machine can.
        @SuppressWarnings("ThreadLocalUsage") // it belongs to this test's worker
        var slowThreadStart = new InheritableThreadLocal<Thread>() {
            @Override
            protected Thread childValue(Thread worker) {
                if (worker.equals(Thread.currentThread()) && stopping.getAndSet(false)) {
                    await(() -> queue().describe().locked() == 0);
                }
                return worker;
            }
        };
        Thread worker = Thread.ofPlatform().daemon().start(() -> {
            slowThreadStart.set(Thread.currentThread());
            AllPorts.Run _ = work("", script);
        });
        await(() -> Files.exists(directory.resolve("started")));
        stopping.set(true);
        worker.interrupt();
        worker.join();

        assertThat(queue().take(1, Duration.ZERO)).extracting(Job::attempt).containsExactly(1);
    }

    /** Starts a worker through the launcher. {@code caller} is a script that gets the command line as its arguments. */
    private Process launch(String caller, String... arguments) throws IOException {
        Path launcher = Files.createDirectory(directory.resolve("bin")).resolve("walnut");
        Files.copy(Path.of("../../deploy/src/distribution/bin/walnut"), launcher);
        Files.writeString(directory.resolve("options"), "-cp \"" + System.getProperty("java.class.path") + "\"");
        var builder = new ProcessBuilder(ImmutableList.<String>builder()
                        .add("bash", "-c", caller, "caller", "bash", launcher.toString())
                        .add("queue", "work", log, log, "--result-log", log + "-results")
                        .add(arguments)
                        .build())
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("output").toFile());
        builder.environment().put("JAVA_HOME", System.getProperty("java.home"));
        builder.environment().put("WALNUT_CLIENT_JAVA_OPTS", "@options -XX:TieredStopAtLevel=1");
        builder.environment().put("WALNUT_ENDPOINTS", ports.members.endpoints());
        builder.environment().put("XDG_CONFIG_HOME", directory.toString());
        return builder.start();
    }

    /** Leaves out the job's own variables, and those that the calling shell sets for each command. */
    private List<String> variables(String file) throws IOException {
        return List.of(read(file).split("\0", -1)).stream()
                .filter(entry -> !entry.matches("(?s)(WALNUT_JOB_\\w+|_|SHLVL)=.*"))
                .toList();
    }

    private AllPorts.Run work(String options, Path program) {
        String command = "queue work %s %s --until-empty --result-log %s-results %s".formatted(log, log, log, options);
        return ports.run("", command.strip() + " -- " + program);
    }

    private CompletableFuture<AllPorts.Run> workInBackground(Path program) {
        return CompletableFuture.supplyAsync(
                () -> work("", program), Thread.ofPlatform().daemon()::start);
    }

    private Path script(String body) throws IOException {
        return program("#!/usr/bin/env bash\ncd '" + directory + "'\n" + body);
    }

    private Path program(String content) throws IOException {
        Path file = Files.writeString(directory.resolve("program"), content);
        return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
    }

    private String read(String file) throws IOException {
        return Files.readString(directory.resolve(file), ISO_8859_1);
    }

    /** A zombie has no command. */
    private void assertEnded(String pidFile) throws IOException {
        assertThat(ProcessHandle.of(Long.parseLong(read(pidFile).strip()))
                        .flatMap(process -> process.info().command()))
                .isEmpty();
    }

    private JobQueue queue() {
        return walnut.queue(log, log);
    }

    private void input(String value) {
        walnut.append(log, Record.of(value.getBytes(UTF_8)));
    }

    private List<String> results() {
        return records(log + "-results").stream()
                .map(record -> new String(record.value(), UTF_8))
                .toList();
    }

    private List<String> errors() {
        return records(log + ".dead-letters").stream()
                .map(letter -> DeadLetter.of(letter).error())
                .toList();
    }

    private static List<StoredRecord> records(String log) {
        try (LogReader reader = walnut.read(log, 0)) {
            return ImmutableList.copyOf(reader);
        }
    }
}
