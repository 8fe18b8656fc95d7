package io.walnut.chaos.compare;

/** Decides when a warm-up ends: after two rounds in a row with quiet compilers, or at a time limit. */
final class WarmUpRule {
    private static final int QUIET_ROUNDS = 2;

    private double secondsLeft;
    private int quietRounds;

    WarmUpRule(double limitSeconds) {
        secondsLeft = limitSeconds;
    }

    boolean endsAfter(ProcessorTime round) {
        secondsLeft -= round.elapsed();
        quietRounds = round.settled() ? quietRounds + 1 : 0;
        return hasSettled() || secondsLeft <= 0;
    }

    boolean hasSettled() {
        return quietRounds >= QUIET_ROUNDS;
    }
}
