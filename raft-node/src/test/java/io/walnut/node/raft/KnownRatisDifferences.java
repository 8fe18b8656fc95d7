package io.walnut.node.raft;

import java.lang.reflect.Method;
import java.util.List;
import org.apache.ratis.server.impl.SuiteLog;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Skips the tests of Ratis's suites that cannot pass on our log or transport, and reports why. Only the profile {@code
 * ratis-suites} loads this extension.
 *
 * <p>The profile also leaves out two whole suites. TestInstallSnapshotNotificationWithGrpc expects a follower to fetch its snapshot,
 * whereas Walnut's leader sends it. RaftLogTruncateTests casts the log to Ratis's own class; {@code WalRaftLogTest} covers truncation.
 */
public final class KnownRatisDifferences implements ExecutionCondition {
    /** What a run must use for a difference to apply. A control with Ratis's own parts runs the test. */
    private enum Cause {
        NO_STATE_MACHINE_DATA,
        OUR_LOG,
        OUR_TRANSPORT;

        boolean isPresent() {
            return switch (this) {
                case NO_STATE_MACHINE_DATA -> !"stock".equals(System.getProperty(SuiteLog.PROPERTY));
                case OUR_LOG -> "ours".equals(System.getProperty(SuiteLog.PROPERTY));
                case OUR_TRANSPORT -> SuiteLog.usesOurTransport();
            };
        }
    }

    private record Difference(Cause cause, String reason, List<String> tests) {
        Difference(Cause cause, String reason, String... tests) {
            this(cause, reason, List.of(tests));
        }
    }

    private static final List<Difference> DIFFERENCES = List.of(
            new Difference(
                    Cause.NO_STATE_MACHINE_DATA,
                    "the test blocks StateMachine.DataApi, which our log does not call",
                    "TestRaftWithGrpc#testUpdateViaHeartbeat",
                    "TestLogAppenderWithGrpc#testPendingLimits",
                    "TestWatchRequestWithGrpc#testWatchRequestAsync",
                    "TestWatchRequestWithGrpc#testWatchRequestAsyncChangeLeader",
                    "TestWatchRequestWithGrpc#testWatchRequestTimeout"),
            new Difference(
                    Cause.OUR_LOG,
                    "the test opens the files of Ratis's log, or casts the log to SegmentedRaftLog",
                    "TestServerRestartWithGrpc#testRestartFollower",
                    "TestServerRestartWithGrpc#testRestartWithCorruptedLogHeader",
                    "TestServerRestartWithGrpc#testRestartWithCorruptedLogEntryWithException",
                    "TestServerRestartWithGrpc#testRestartWithCorruptedLogEntryWithWarnAndReturn"),
            new Difference(
                    Cause.OUR_LOG,
                    "the test expects the term of the entry before the first one to be unknown, but our log keeps it",
                    "TestLogAppenderWithGrpc#testNewAppendEntriesRequestAfterPurgeFollowerAtStartIndex"),
            new Difference(
                    Cause.OUR_TRANSPORT,
                    "the test reads a metric of Ratis's gRPC appender",
                    "TestLogAppenderWithGrpc#testRestartLogAppender"),
            new Difference(
                    Cause.OUR_TRANSPORT,
                    "the test expects a new appender after a failed request, but ours survives and retries",
                    "TestLogAppenderWithGrpc#testLogAppenderAutoRestartOnException"),
            new Difference(
                    Cause.OUR_TRANSPORT,
                    "our appender does not extend Ratis's leader lease, which Walnut leaves off",
                    "TestLeaderElectionWithGrpc#testLeaderLease",
                    "TestLeaderElectionWithGrpc#testLeaderLeaseDuringReconfiguration"));

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        // A parameterized test has no instance as a whole. Skipping each invocation makes each of them appear in the
        // report.
        if (context.getTestInstance().isEmpty()) {
            return ConditionEvaluationResult.enabled("not a single test");
        }
        String test = context.getRequiredTestClass().getSimpleName() + "#"
                + context.getTestMethod().map(Method::getName).orElse("");
        return DIFFERENCES.stream()
                .filter(difference -> difference.tests.contains(test) && difference.cause.isPresent())
                .findFirst()
                .map(difference -> ConditionEvaluationResult.disabled("known difference: " + difference.reason))
                .orElseGet(() -> ConditionEvaluationResult.enabled("no known difference"));
    }
}
