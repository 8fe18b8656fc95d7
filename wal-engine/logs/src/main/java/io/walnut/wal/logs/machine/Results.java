package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Result.Rejection;
import io.walnut.wal.logs.state.LogState;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Builds the results of commands. */
final class Results {
    private Results() {}

    static Result done(LogState log) {
        return new Result.Done(log.info());
    }

    static Result rejected(Reason reason, String message) {
        return new Result.Rejected(new Rejection(reason, message, 0, 0, 0));
    }

    static Result rejected(Reason reason, String message, LogState log, long expected) {
        LogInfo info = log.info();
        return new Result.Rejected(new Rejection(reason, message, info.startOffset(), info.endOffset(), expected));
    }

    static Result beyondEnd(String what, LogState log) {
        return rejected(
                Reason.OFFSET_BEYOND_END, what + ": it ends at " + log.info().endOffset(), log, 0);
    }

    static Result exists(LogState log) {
        return rejected(Reason.LOG_EXISTS, "log '" + log.name() + "' already exists", log, 0);
    }

    /** Refuses to compact a log that is archived, because each compaction would download all of it. A new log is null. */
    static Optional<Result> conflict(@Nullable LogState log, Map<LogPolicy.Setting, Long> changes) {
        LogPolicy policy = (log == null ? LogPolicy.NONE : log.policy()).with(changes);
        return policy.compactByKey()
                        && (policy.archives() || (log != null && !log.archived().isEmpty()))
                ? Optional.of(
                        rejected(
                                Reason.SETTINGS_CONFLICT,
                                "a log cannot be compacted by key while it has keep-local or archived records; choose one of the two"))
                : Optional.empty();
    }
}
