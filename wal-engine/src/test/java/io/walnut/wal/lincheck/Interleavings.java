package io.walnut.wal.lincheck;

import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jetbrains.kotlinx.lincheck.Actor;
import org.jetbrains.kotlinx.lincheck.execution.ExecutionScenario;
import org.jetbrains.lincheck.datastructures.ManagedStrategyGuarantee;
import org.jetbrains.lincheck.datastructures.ManagedStrategyGuaranteeKt;
import org.jetbrains.lincheck.datastructures.ModelCheckingOptions;
import org.jetbrains.lincheck.datastructures.Options;
import org.jetbrains.lincheck.datastructures.StressOptions;
import org.jetbrains.lincheck.util.LoggingLevel;

/**
 * Options for Lincheck. Each test has its own small scenarios, because the model checker goes from few thread switches to many
 * and stops after a fixed number of interleavings. {@code -Dwalnut.lincheck=N} adds N random scenarios.
 *
 * <p>Do not use {@link #briefly} for tails: with 200 interleavings, Lincheck misses an LSN that is published before its group is
 * written. Only the random scenarios find a lost wake-up in the append queue. The model checker assumes sequentially consistent
 * memory, so the stress tests with real threads are needed as well.
 */
final class Interleavings {
    private static final int AT_RANDOM = Integer.getInteger("walnut.lincheck", 0);
    private static final int RUNS = 400;

    /** Time after which one interleaving counts as hung. On a busy machine, one has taken twenty seconds. */
    private static final long TIMEOUT_MS = 120_000;

    /** Classes in which a thread uses only its own data, or data that the in-memory storage locks for the whole call. */
    private static final List<String> IGNORED = List.of(
            "io.walnut.wal.internal.format.",
            "io.walnut.wal.io.",
            "io.walnut.wal.recovery.",
            "io.walnut.wal.internal.segment.Mappings",
            "io.walnut.wal.Batch",
            "io.walnut.wal.internal.recovery.SealedSegments",
            "io.walnut.wal.internal.recovery.Recovery",
            "io.walnut.wal.internal.recovery.TailFile",
            "io.walnut.wal.internal.segment.TailScan",
            "io.walnut.wal.WalOptions",
            "io.walnut.wal.lincheck.InMemoryDisk",
            "org.slf4j.",
            "ch.qos.logback.");

    private Interleavings() {}

    /** One thread runs at a time. */
    static ModelCheckingOptions oneByOne(ExecutionScenario... scenarios) {
        return with(new ModelCheckingOptions(), scenarios).addGuarantee(ignoredClasses());
    }

    /** Like {@link #oneByOne}, with the first half of the orders. */
    static ModelCheckingOptions briefly(ExecutionScenario... scenarios) {
        return oneByOne(scenarios).invocationsPerIteration(RUNS / 2);
    }

    /** All threads run at once, as the operating system schedules them. */
    static StressOptions atOnce(ExecutionScenario... scenarios) {
        return with(new StressOptions(), scenarios);
    }

    private static <O extends Options<O, ?>> O with(O options, ExecutionScenario... scenarios) {
        for (ExecutionScenario scenario : scenarios) {
            options.addCustomScenario(scenario);
        }
        return options.iterations(AT_RANDOM)
                .invocationsPerIteration(RUNS)
                .threads(3)
                .actorsBefore(2)
                .actorsPerThread(2)
                .actorsAfter(1)
                .logLevel(LoggingLevel.ERROR)
                .invocationTimeout$lincheck(TIMEOUT_MS); // meant for its own tests, and the only way
    }

    /** Calls as {@code "append 1, read 0"}: those of one thread first, then those of each thread. */
    static ExecutionScenario scenario(Class<?> subject, String before, String... threads) {
        return new ExecutionScenario(
                calls(subject, before),
                Stream.of(threads).map(thread -> calls(subject, thread)).toList(),
                List.of(),
                null);
    }

    private static List<Actor> calls(Class<?> subject, String text) {
        return Stream.of(text.split(", ", -1))
                .filter(call -> !call.isEmpty())
                .map(call -> {
                    List<String> words = List.of(call.split(" ", -1));
                    List<Integer> arguments =
                            words.stream().skip(1).map(Integer::valueOf).toList();
                    return new Actor(method(subject, words.getFirst()), arguments);
                })
                .toList();
    }

    private static Method method(Class<?> subject, String name) {
        return Stream.of(subject.getMethods())
                .filter(method -> method.getName().equals(name))
                .findFirst()
                .orElseThrow();
    }

    private static ManagedStrategyGuarantee ignoredClasses() {
        Map<String, Boolean> known = new ConcurrentHashMap<>(); // it is asked at every call
        return ManagedStrategyGuaranteeKt.forClasses((String name) ->
                        known.computeIfAbsent(name, asked -> IGNORED.stream().anyMatch(asked::startsWith)))
                .allMethods()
                .ignore();
    }
}
