package io.walnut.chaos.compare;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import picocli.CommandLine.Option;

/** What to measure, and for how long. */
final class ComparisonOptions {
    @Option(
            names = "--systems",
            split = ",",
            paramLabel = "SYSTEM",
            description = "The systems, in the order in which they run.")
    List<Contender> systems = List.of(Contender.values());

    @Option(names = "--rows", split = ",", paramLabel = "ROW", description = "The workloads.")
    List<ComparisonRow> rows = List.of(ComparisonRow.values());

    @Option(names = "--repetitions", paramLabel = "N", description = "Measured rounds of each row.")
    int repetitions = 3;

    @Option(names = "--seconds", paramLabel = "SECONDS", description = "Length of a round.")
    double seconds = 3;

    @Option(names = "--warm-up", paramLabel = "SECONDS", description = "Longest warm-up of a row.")
    double warmUp = 60;

    @Option(
            names = "--first-warm-up",
            paramLabel = "SECONDS",
            description = "A higher limit for the first load on a cluster.")
    double firstWarmUp = 180;

    @Option(names = "--kills", paramLabel = "N", description = "Rounds of the row failover.")
    int kills = 3;

    @Option(
            names = "--rates",
            split = ",",
            paramLabel = "RATE",
            description = "Records per second of the rows fixed-rate, follower-stall and leader-stall.")
    List<Integer> rates = List.of(2_000, 15_000, 30_000, 60_000);

    @Option(
            names = "--half-load",
            paramLabel = "RATE",
            description = "Records per second of the background load in the row half-load.")
    int halfLoad = 50_000;

    @Option(names = "--sync-delay", paramLabel = "MS", description = "Milliseconds that are added to each sync.")
    double syncDelayMs;

    @Option(
            names = "--round-trip",
            paramLabel = "MS",
            description = "Milliseconds that are added to a round trip between nodes.")
    double roundTripMs;

    @Option(
            names = "--stall",
            paramLabel = "MS",
            description =
                    "How long a disk stalls in every two seconds of the rows follower-stall and leader-stall. They run only with this option.")
    double stallMs;

    @Option(
            names = "--count-work",
            description =
                    "Count the allocations, system calls and thread switches of an append in the rows clients, latency and small-batches.")
    boolean countWork;

    @Option(
            names = "--jvm-option",
            paramLabel = "OPTION",
            description = "A further JVM option of each node, without spaces. Can be repeated.")
    List<String> jvmOptions = new ArrayList<>();

    @Option(
            names = "--out",
            paramLabel = "DIR",
            description = "Directory for the results, and for the nodes' data during the run.")
    Path out = Path.of("target", "compare-" + Instant.now().getEpochSecond());

    void validate() {
        requirePositive("--repetitions", repetitions);
        requirePositive("--kills", kills);
        requirePositive("--half-load", halfLoad);
        rates.forEach(rate -> requirePositive("one of --rates, which commas separate,", rate));
        if (!(seconds >= 0.1 && seconds <= 60)) {
            throw new IllegalArgumentException("--seconds is " + seconds + "; expected 0.1 to 60");
        }
        requireMillis("--sync-delay", syncDelayMs);
        requireMillis("--round-trip", roundTripMs);
        requireMillis("--stall", stallMs);
        if (stallMs == 0
                && !rows.equals(List.of(ComparisonRow.values()))
                && rows.stream().anyMatch(ComparisonRow::stalls)) {
            throw new IllegalArgumentException(
                    "the rows follower-stall and leader-stall need --stall, such as --stall 200");
        }
        if (!(warmUp >= 0 && firstWarmUp >= 0)) {
            throw new IllegalArgumentException("--warm-up and --first-warm-up must be at least 0");
        }
    }

    private static void requirePositive(String name, int value) {
        if (value < 1) {
            throw new IllegalArgumentException(name + " is " + value + "; expected at least 1");
        }
    }

    private static void requireMillis(String name, double value) {
        if (!(value >= 0 && value <= 1_000)) {
            throw new IllegalArgumentException(name + " is " + value + "; expected 0 to 1000 milliseconds");
        }
    }

    Duration syncDelay() {
        return Duration.ofNanos((long) (syncDelayMs * 1e6));
    }

    Duration roundTrip() {
        return Duration.ofNanos((long) (roundTripMs * 1e6));
    }

    Duration stall() {
        return Duration.ofNanos((long) (stallMs * 1e6));
    }

    List<ComparisonRow> selectedRows() {
        return rows.stream()
                .filter(row -> stallMs > 0 || !row.stalls())
                .distinct()
                .sorted()
                .toList();
    }

    List<Integer> ratesOf(ComparisonRow row) {
        return row.hasFixedRates() ? rates : List.of(row == ComparisonRow.HALF_LOAD ? halfLoad : 0);
    }

    /** Returns the time after which a row counts as hung. */
    Duration rowTimeout() {
        return Duration.ofMinutes(5L + kills).plusSeconds((long) (warmUp + firstWarmUp + 5 * seconds * repetitions));
    }

    String describe() {
        return "rounds of steady loads: " + repetitions + " of " + Spread.text(seconds) + " s after at most "
                + Spread.text(warmUp)
                + " s of warm-up"
                + (firstWarmUp > warmUp ? " (" + Spread.text(firstWarmUp) + " s at first)" : "")
                + (Files.exists(distribution().resolve("lib/walnut.aot")) ? "; Walnut has an AOT cache" : "")
                + (syncDelayMs > 0 ? "; syncs delayed by " + Spread.text(syncDelayMs) + " ms" : "")
                + (roundTripMs > 0 ? "; round trips delayed by " + Spread.text(roundTripMs) + " ms" : "")
                + (stallMs > 0 ? "; stalls of " + Spread.text(stallMs) + " ms" : "")
                + (jvmOptions.isEmpty() ? "" : "; nodes with " + String.join(" ", jvmOptions));
    }

    static Path distribution() {
        return Path.of(Objects.requireNonNull(
                System.getProperty("compare.distribution"), "the property compare.distribution"));
    }
}
