package io.walnut.chaos.run;

import io.walnut.chaos.fault.Fault;
import io.walnut.chaos.fault.RecoveryBound;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.OptionalLong;

/** Compares how long faults kept clients from appending with what their {@link RecoveryBound} allows. */
final class RecoveryBoundCheck {
    private RecoveryBoundCheck() {}

    /**
     * Returns one message for each bound that was exceeded.
     *
     * @param outages the outages of faults that were injected alone, each with enough time to recover afterwards
     */
    static List<String> broken(List<Fault> faults, List<Outage> outages) {
        List<String> broken = new ArrayList<>();
        for (Outage outage : outages) {
            faults.stream()
                    .filter(fault -> fault.name().equals(outage.fault().fault()))
                    .flatMap(fault -> fault.recoveryBound().stream())
                    .flatMap(bound -> broken(bound, outage).stream())
                    .forEach(broken::add);
        }
        return broken;
    }

    private static List<String> broken(RecoveryBound bound, Outage outage) {
        long within = bound.within().toNanos();
        String fault = outage.fault().fault() + ": ";
        String expected = " (promised: at most " + bound.within().toSeconds() + " s)";
        if (bound.throughout() && outage.silence() > within) {
            return List.of(fault + "no append was acknowledged for " + seconds(outage.silence()) + expected);
        }
        OptionalLong recovery = outage.recovery();
        if (recovery.isEmpty()) {
            return List.of(fault + "no append was acknowledged after its end" + expected);
        }
        return recovery.getAsLong() > within
                ? List.of(fault + "appends were acknowledged " + seconds(recovery.getAsLong()) + " after its end"
                        + expected)
                : List.of();
    }

    private static String seconds(long nanos) {
        return String.format(Locale.ROOT, "%.1f s", nanos / 1e9);
    }
}
