package io.walnut.deploy.archive;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs two instances of the example service, with one node and a PostgreSQL of their own. A trigger holds a relay between its append and
 * its commit. The cases share one test, because the processes take much longer to start than the cases to run.
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class OutboxRecipeTest {
    /** The delete of a row waits while the test has the advisory lock of its value. */
    private static final String TRIGGER = """
            create function hold() returns trigger language plpgsql as $$ begin
                if not pg_try_advisory_xact_lock_shared(hashtext(old.value)) then
                    -- Shortens the recipe's timeout, if it has one.
                    if old.key = 'frozen' and current_setting('idle_in_transaction_session_timeout') <> '0' then
                        set local idle_in_transaction_session_timeout = '200ms';
                    end if;
                    perform pg_advisory_xact_lock_shared(hashtext(old.value));
                end if;
                return old;
            end $$;
            create trigger hold before delete on outbox for each row execute function hold()""";

    /** Numbers the events of each key under the lock of its row, as the recipe demands. */
    private static final String WRITER = """
            do $$ declare number int; begin
                for i in 1..30 loop
                    update counters set events = events + 1 where key = 'key' || i % 3 returning events into number;
                    insert into outbox (key, value) values ('key' || i % 3, 'key' || i % 3 || '-' || number);
                    commit;
                end loop;
            end $$""";

    @TempDir
    Path directory;

    private OrdersExample example;
    private Path walnut;
    private String endpoint;
    private Psql database;
    private final Map<String, String> variables = new HashMap<>();
    private final Map<String, Process> shops = new HashMap<>();
    private final List<AutoCloseable> started = new ArrayList<>();

    @BeforeEach
    void start() throws Exception {
        example = new OrdersExample(directory);
        example.buildUnchanged();
        walnut = example.home.resolve("bin/walnut");
        startNode();
        startPostgres();
        database = new Psql();
        database.run(Files.readString(example.project.resolve("src/main/resources/schema.sql")) + TRIGGER);

        List<String> names = List.of("shop1", "shop2");
        for (String name : names) {
            startShop(name);
        }
        for (String name : names) {
            await().untilAsserted(() -> assertThat(output(name)).content().contains("Started Application"));
        }
    }

    @AfterEach
    void stop() throws Exception {
        for (AutoCloseable each : started.reversed()) {
            each.close();
        }
    }

    @Test
    void eachRowArrivesOnceAndInThePromisedOrder() throws Exception {
        commitOutOfOrder();
        writeAtOnce();
        makeBothRelaysWantTheSameRow();
        freezeARelay();
        killARelay();

        List<String> log = example.succeed(walnut, "read", "customers", "--endpoints=" + endpoint)
                .lines()
                .toList();
        assertThat(events(log, "late")).containsExactly(2, 1);
        for (String key : List.of("key0", "key1", "key2")) {
            assertThat(events(log, key))
                    .containsExactlyElementsOf(
                            IntStream.rangeClosed(1, 40).boxed().toList());
        }
        for (String key : List.of("shared", "frozen", "killed")) {
            assertThat(events(log, key)).as(key).containsExactly(1, 2, 3, 4);
        }
    }

    /** The transactions lock no common row, so the recipe promises no order. */
    private void commitOutOfOrder() throws Exception {
        Psql slow = new Psql();
        slow.run("begin; " + insert("late", 1, 1));
        database.run(insert("late", 2, 2));
        awaitEmptyOutbox();
        slow.run("commit");
        awaitEmptyOutbox();
    }

    private void writeAtOnce() throws Exception {
        database.run("create table counters as select 'key' || n as key, 0 as events from generate_series(0, 2) n");
        List<Psql> writers = List.of(new Psql(), new Psql(), new Psql(), new Psql());
        for (Psql writer : writers) {
            writer.send(WRITER);
        }
        for (Psql writer : writers) {
            writer.rows();
        }
        awaitEmptyOutbox();
    }

    private void makeBothRelaysWantTheSameRow() throws Exception {
        holdARelay("shared");
        release();
    }

    /** The relay keeps its connection, as if its machine had hung. When it wakes up, it appends a row that the other one has sent. */
    private void freezeARelay() throws Exception {
        String name = holdARelay("frozen");
        example.succeed("sh", "-c", "kill -STOP " + shop(name).pid());
        release();
        example.succeed("sh", "-c", "kill -CONT " + shop(name).pid());
        await().untilAsserted(() -> assertThat(output(name)).content().contains("error occurred in scheduled task"));
    }

    private void killARelay() throws Exception {
        shop(holdARelay("killed")).destroyForcibly().waitFor();
        release();
    }

    /**
     * Returns the name of a shop that has read the events 1 to 3 of a key, has appended 1 and 2, and has not committed. Event 4 is in the
     * outbox too, and the other relay waits for its turn.
     */
    private String holdARelay(String key) throws Exception {
        database.run("select pg_advisory_lock(hashtext('" + key + "-2'))");
        database.run(insert(key, 1, 3));
        String name = awaitShopThatWaitsFor("advisory");
        database.run(insert(key, 4, 4));
        awaitShopThatWaitsFor("transactionid");
        return name;
    }

    private void release() throws Exception {
        database.run("select pg_advisory_unlock_all()");
        awaitEmptyOutbox();
    }

    private String awaitShopThatWaitsFor(String lock) {
        String query = "select application_name from pg_stat_activity where wait_event = '" + lock + "'";
        return await().until(() -> database.run(query), names -> !names.isEmpty())
                .getFirst();
    }

    private void awaitEmptyOutbox() {
        await().untilAsserted(() ->
                assertThat(database.run("select value from outbox")).isEmpty());
    }

    private static ConditionFactory await() {
        return Awaitility.await().pollInterval(Duration.ofMillis(20)).atMost(Duration.ofMinutes(2));
    }

    private static String insert(String key, int first, int last) {
        return "insert into outbox (key, value) select '%s', '%s-' || n from generate_series(%d, %d) n"
                .formatted(key, key, first, last);
    }

    private static List<Integer> events(List<String> log, String key) {
        return log.stream()
                .filter(value -> value.startsWith(key + "-"))
                .map(value -> Integer.valueOf(value.substring(key.length() + 1)))
                .toList();
    }

    /** Does not wait, because the shops retry until the node is ready. */
    private void startNode() throws IOException {
        int[] ports = OrdersExample.freePorts();
        endpoint = "127.0.0.1:" + ports[0];
        var command = example.command(walnut, "server");
        command.environment()
                .putAll(Map.of(
                        "WALNUT_NODE_ID", "n1",
                        "WALNUT_CLUSTER_ID", "outbox",
                        "WALNUT_NODE_BIND_HOST", "127.0.0.1",
                        "WALNUT_DATA_DIR", directory + "/data",
                        "WALNUT_PEERS", "n1=127.0.0.1:" + ports[1] + ":" + ports[0],
                        "WALNUT_CLIENT_PORT", "" + ports[0],
                        "WALNUT_PEER_PORT", "" + ports[1],
                        "WALNUT_HTTP_PORT", "" + ports[2]));
        Process process = command.redirectOutput(output("node").toFile()).start();
        started.add(() -> process.destroyForcibly().waitFor());
    }

    /** The database is dropped when {@code cat} reaches the end of its input. */
    private void startPostgres() throws IOException {
        var command = example.command(OrdersExample.PG_VIRTUALENV, "-t", "sh", "-c", "env; echo ready; cat");
        command.environment().put("PGPORT", "" + OrdersExample.freePorts()[0]);
        Process process = command.start();
        started.add(() -> {
            process.getOutputStream().close();
            process.waitFor();
        });
        for (String line : linesUntil("ready", process.inputReader())) {
            if (line.matches("PG\\w+=.*")) {
                String[] sides = line.split("=", 2);
                variables.put(sides[0], sides[1]);
            }
        }
    }

    private void startShop(String name) throws IOException {
        var command = example.command(
                Path.of(System.getProperty("java.home"), "bin", "java"),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "--enable-native-access=ALL-UNNAMED",
                "-jar",
                example.jar,
                "--walnut.endpoints=" + endpoint,
                "--spring.main.web-application-type=none",
                "--spring.datasource.hikari.data-source-properties.ApplicationName=" + name);
        command.environment().putAll(variables);
        Process process = command.redirectOutput(output(name).toFile()).start();
        started.add(() -> process.destroyForcibly().waitFor());
        shops.put(name, process);
    }

    private Process shop(String name) {
        return Objects.requireNonNull(shops.get(name), name);
    }

    private Path output(String program) {
        return directory.resolve(program + ".log");
    }

    private static List<String> linesUntil(String last, BufferedReader output) throws IOException {
        List<String> lines = new ArrayList<>();
        for (String line = output.readLine(); !last.equals(line); line = output.readLine()) {
            if (line == null) {
                throw new IOException("the program has ended with " + lines);
            }
            lines.add(line);
        }
        return lines;
    }

    /** One connection to the database. It ends at the first error. */
    private final class Psql {
        private final Process process;

        Psql() throws IOException {
            var command = example.command(
                    "psql", "--no-psqlrc", "--quiet", "--tuples-only", "--no-align", "--set=ON_ERROR_STOP=1");
            command.environment().putAll(variables);
            process = command.start();
            started.add(process::destroy);
        }

        List<String> run(String sql) throws IOException {
            send(sql);
            return rows();
        }

        void send(String sql) throws IOException {
            process.getOutputStream().write((sql + ";\n\\echo done\n").getBytes(UTF_8));
            process.getOutputStream().flush();
        }

        List<String> rows() throws IOException {
            return linesUntil("done", process.inputReader());
        }
    }
}
