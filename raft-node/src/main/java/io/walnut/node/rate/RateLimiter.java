package io.walnut.node.rate;

import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.function.LongSupplier;

/**
 * Limits the rate at which each of many users may spend something, such as bytes. A user can save up one second's worth. A request
 * that is larger is let through, and later ones wait until it is paid for. Not thread-safe.
 */
public final class RateLimiter {
    private static final long SECOND_NANOS = 1_000_000_000;

    /** Beyond this, the user whose last request is the oldest begins anew. */
    private static final int MOST_USERS = 100_000;

    private final SequencedMap<Object, Account> accounts = new LinkedHashMap<>();
    private final LongSupplier nanoClock;

    /** Kept as an amount, not as a time, so that a new rate takes effect at once. */
    private record Account(double balance, long atNanos) {}

    public RateLimiter(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    /** Returns how long a user must wait before its next request. A rate of 0 is no limit. */
    public long waitNanos(Object user, long perSecond) {
        return perSecond == 0
                ? 0
                : (long) Math.max(0, -balance(user, perSecond, nanoClock.getAsLong()) * SECOND_NANOS / perSecond);
    }

    public void spend(Object user, long perSecond, long amount) {
        if (perSecond > 0) {
            long now = nanoClock.getAsLong();
            accounts.putLast(user, new Account(balance(user, perSecond, now) - amount, now));
            if (accounts.size() > MOST_USERS) {
                accounts.pollFirstEntry();
            }
        }
    }

    private double balance(Object user, long perSecond, long now) {
        Account account = accounts.get(user);
        double rate = (double) perSecond;
        return account == null ? rate : Math.min(rate, account.balance + rate * (now - account.atNanos) / SECOND_NANOS);
    }
}
