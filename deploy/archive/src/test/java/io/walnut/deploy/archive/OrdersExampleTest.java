package io.walnut.deploy.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.deploy.archive.OrdersExample.Result;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Builds the example service from the archive, and runs it under faults with a PostgreSQL of its own. */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
class OrdersExampleTest {
    private static final int INCONCLUSIVE = 5;

    @TempDir
    Path directory;

    private OrdersExample example;

    @BeforeEach
    void unpack() throws Exception {
        example = new OrdersExample(directory);
    }

    @Test
    void everythingArrivesOnceWhileNodesAndTheServiceAreKilled() throws Exception {
        example.buildUnchanged();

        Result result = runUnderFaults("kill", 1.7, 45);

        assertThat(result.status()).as(result.output()).isZero();
        assertThat(result.output()).contains("your program: the check exited with 0");
    }

    @Test
    void withoutIdempotencyKeysTheReportShowsDuplicates() throws Exception {
        Path outbox = example.project.resolve("src/main/java/com/example/orders/Outbox.java");
        // The pause keeps the relay between an append and its commit for nearly all of the time, at any speed of the
        // machine.
        Files.writeString(
                outbox,
                Files.readString(outbox)
                        .replace(
                                ", AppendCondition.idempotencyKey(row.id()));",
                                "); if (position == positions.get(0)) { java.util.concurrent.locks.LockSupport.parkNanos(500_000_000); }"));
        example.build();

        Result result = runUnderFaults("none", 1.6, 40);

        assertThat(result.status()).as(result.output()).isEqualTo(7);
        try (Stream<Path> files = Files.walk(example.project.resolve("store"))) {
            assertThat(files.filter(file -> file.endsWith("index.html")))
                    .singleElement()
                    .satisfies(report -> assertThat(report).content().contains("more than once", "customer-"));
        }
    }

    @Test
    void theRecipesQuoteTheExample() throws Exception {
        var sources = new StringBuilder();
        try (Stream<Path> files = Files.walk(example.project.resolve("src"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                sources.append(Files.readString(file).replaceAll("\\s+", " "));
            }
        }
        List<String> quotes = Pattern.compile("(?s)```(?:java|sql)\n(.*?)```")
                .matcher(Files.readString(example.home.resolve("docs/develop/recipes.md")))
                .results()
                .map(block -> block.group(1).replaceAll("\\s+", " ").strip())
                .toList();

        assertThat(quotes)
                .isNotEmpty()
                .filteredOn(quote -> sources.indexOf(quote) < 0)
                .isEmpty();
    }

    private Result runUnderFaults(String faults, double minutes, int killEvery) throws Exception {
        Result result = chaos(faults, minutes, killEvery);
        if (result.status() != INCONCLUSIVE) {
            return result;
        }
        // The recipe says to give the shop more time.
        example.run("rm", "-r", example.project.resolve("store"));
        return chaos(faults, 2 * minutes, 2 * killEvery);
    }

    private Result chaos(String faults, double minutes, int killEvery) throws Exception {
        // The gate ends a build that stays silent for longer than one run can take.
        System.out.println("running the example for " + minutes + " minutes, with the faults: " + faults);
        return example.run(
                OrdersExample.PG_VIRTUALENV,
                "-t",
                example.project.resolve("chaos"),
                "--faults=" + faults,
                "--minutes=" + minutes,
                "--kill-every=" + killEvery,
                "--seed=1");
    }
}
