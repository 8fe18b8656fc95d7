package io.walnut.cli.selftest;

import static io.walnut.cli.output.Finding.size;
import static io.walnut.cli.output.Finding.time;

import io.walnut.cli.output.Finding;

/** Judges what {@link NetChecks} finds. docs/reference/cli.md lists the limits. */
final class NetVerdicts {
    private static final long SLOW_TRIP_US = 10_000;

    /** Half of the default election timeout. */
    private static final long UNSTABLE_TRIP_US = 250_000;

    private static final long LOW_BYTES_PER_SECOND = 50L << 20;
    private static final long DRIFTED_US = 500_000;

    /** The difference from which a cluster raises the alarm {@code clock}. */
    private static final long WRONG_CLOCK_US = 5_000_000;

    private NetVerdicts() {}

    static Finding onlyReached(String name, long connectUs) {
        return Finding.ok(name, "connected in " + time(connectUs) + ", but no selftest listens")
                .with("connect_us", connectUs)
                .warn(
                        "round trip, bandwidth and clock were not measured; run 'walnut selftest net --listen' there, or run this command without addresses against a running cluster");
    }

    static Finding roundTrip(String name, long p50Us, long maxUs) {
        Finding found = Finding.ok(name, "round trip p50 " + time(p50Us) + ", max " + time(maxUs))
                .with("p50_us", p50Us)
                .with("max_us", maxUs);
        if (p50Us >= UNSTABLE_TRIP_US) {
            return found.fail("leaders would not last with the default raft.election-timeout; move the members closer"
                    + " together, or set it to ten round trips");
        }
        return p50Us > SLOW_TRIP_US
                ? found.warn("every append waits for a round trip between members; keep them in one region")
                : found;
    }

    static Finding bandwidth(String name, long bytesPerSecond) {
        Finding found =
                Finding.ok(name, "bandwidth " + size(bytesPerSecond) + "/s").with("bytes_per_s", bytesPerSecond);
        return bytesPerSecond < LOW_BYTES_PER_SECOND
                ? found.warn("the bandwidth limits appends, because a leader sends each byte to every other member")
                : found;
    }

    static Finding clock(String name, long aheadUs, long errorUs) {
        Finding found = Finding.ok(
                        name,
                        "clock " + time(Math.abs(aheadUs)) + (aheadUs < 0 ? " behind" : " ahead") + ", give or take "
                                + time(errorUs))
                .with("clock_ahead_us", aheadUs)
                .with("clock_error_us", errorUs);
        long certainUs = Math.abs(aheadUs) - errorUs;
        String advice = "the clocks differ, and the leader's decides retention and leases; synchronise them with NTP";
        if (certainUs > WRONG_CLOCK_US) {
            return found.fail(advice);
        }
        return certainUs > DRIFTED_US ? found.warn(advice) : found;
    }
}
