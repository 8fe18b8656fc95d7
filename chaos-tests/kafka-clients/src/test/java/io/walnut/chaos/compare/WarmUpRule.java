package io.walnut.chaos.compare;

import java.util.ArrayList;
import java.util.List;

/**
 * Decides when a warm-up ends: once the compilers have been quiet for two rounds and the rate has stopped rising, or at a time limit. Quiet
 * compilers alone prove nothing, because they pause while a slow load collects the profiles for their next tier.
 */
final class WarmUpRule {
    private static final int QUIET_ROUNDS = 2;
    private static final double TOLERATED_RISE = 1.05;

    /** Successive rounds that take at least {@link WarmUpCurve#INTERVAL_SECONDS}, unless there are no more. */
    private record Span(int rounds, double seconds, long records) {
        double rate() {
            return records / seconds;
        }
    }

    private final List<WarmUpCurve.Step> steps = new ArrayList<>();
    private double secondsLeft;
    private int quietRounds;

    WarmUpRule(double limitSeconds) {
        secondsLeft = limitSeconds;
    }

    boolean endsAfter(ProcessorTime round, long records) {
        steps.add(new WarmUpCurve.Step(round.elapsed(), records, round.compilers()));
        secondsLeft -= round.elapsed();
        quietRounds = round.settled() ? quietRounds + 1 : 0;
        return hasSettled() || secondsLeft <= 0;
    }

    WarmUpCurve curve() {
        return new WarmUpCurve(List.copyOf(steps), hasSettled());
    }

    private boolean hasSettled() {
        Span last = spanBefore(steps.size());
        Span previous = spanBefore(steps.size() - last.rounds);
        return quietRounds >= QUIET_ROUNDS
                && previous.seconds >= WarmUpCurve.INTERVAL_SECONDS
                && last.rate() <= TOLERATED_RISE * previous.rate();
    }

    private Span spanBefore(int end) {
        var span = new Span(0, 0, 0);
        while (span.rounds < end && span.seconds < WarmUpCurve.INTERVAL_SECONDS) {
            WarmUpCurve.Step step = steps.get(end - 1 - span.rounds);
            span = new Span(span.rounds + 1, span.seconds + step.seconds(), span.records + step.records());
        }
        return span;
    }
}
