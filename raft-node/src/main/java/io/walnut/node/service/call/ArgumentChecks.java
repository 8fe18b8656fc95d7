package io.walnut.node.service.call;

import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.QueueSettings;
import java.util.Optional;

/** Checks the arguments that several operations share. Protocols have unsigned numbers, so a negative one is reported as too large. */
public final class ArgumentChecks {
    private ArgumentChecks() {}

    public static void checkLogName(String name) throws ServiceException {
        Optional<String> problem = LogName.problem(name);
        if (problem.isPresent()) {
            throw ServiceException.invalid(problem.get());
        }
    }

    public static void checkCursorName(String name) throws ServiceException {
        Optional<String> problem = LogName.problem(name);
        if (problem.isPresent()) {
            throw ServiceException.invalid(problem.get().replaceFirst("^log", "cursor"));
        }
    }

    public static void checkOffset(long offset) throws ServiceException {
        if (offset < 0) {
            throw ServiceException.invalid(
                    "offset " + Long.toUnsignedString(offset) + " exceeds the largest offset, " + Long.MAX_VALUE);
        }
    }

    public static void checkDuration(String what, long durationMs, long leastMs) throws ServiceException {
        try {
            QueueSettings.checkDuration(what, durationMs, leastMs);
        } catch (IllegalArgumentException e) {
            throw ServiceException.invalid(String.valueOf(e.getMessage()));
        }
    }

    public static void checkLeaseEpoch(long epoch) throws ServiceException {
        if (epoch < 0) {
            throw ServiceException.invalid(
                    "epoch " + Long.toUnsignedString(epoch) + " exceeds the largest one, " + Long.MAX_VALUE);
        }
    }
}
