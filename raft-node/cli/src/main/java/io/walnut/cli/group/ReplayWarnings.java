package io.walnut.cli.group;

import java.util.EnumMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Counts the letters that a replay has used despite a doubt. It reports them when the replay ends, even by an error or a signal, because
 * another run does not return to these letters. Thread-safe.
 */
final class ReplayWarnings implements AutoCloseable {
    enum Doubt {
        UNKNOWN_MOVE(
                "letters from before the upgrade to 0.6.0 was finalized, which could not be checked for a later seek"),
        IDENTICAL("records that are identical to earlier ones of this run, and count as further events"),
        RECORD_GONE("letters that could not be compared with their records, which are gone or not readable");

        private final String text;

        Doubt(String text) {
            this.text = text;
        }
    }

    private final Consumer<String> warn;
    private final Thread onSignal = Thread.ofPlatform().name("replay-warnings").unstarted(this::report);
    private final Map<Doubt, Long> counts = new EnumMap<>(Doubt.class);
    private boolean tooManyLetters;

    ReplayWarnings(Consumer<String> warn) {
        this.warn = warn;
        Runtime.getRuntime().addShutdownHook(onSignal);
    }

    synchronized void replayedDespite(Set<Doubt> doubts) {
        doubts.forEach(doubt -> counts.merge(doubt, 1L, Long::sum));
    }

    synchronized void tooManyLetters() {
        tooManyLetters = true;
    }

    private synchronized void report() {
        if (tooManyLetters) {
            warn.accept(
                    "there are too many letters to compare, so a record that has failed twice may be appended twice");
        }
        counts.forEach((doubt, count) -> warn.accept(doubt.text + ": " + count));
        tooManyLetters = false;
        counts.clear();
    }

    @Override
    public void close() {
        report();
        try {
            Runtime.getRuntime().removeShutdownHook(onSignal);
        } catch (IllegalStateException e) {
            // The process is already exiting.
        }
    }
}
