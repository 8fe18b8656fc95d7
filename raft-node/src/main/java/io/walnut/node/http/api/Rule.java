package io.walnut.node.http.api;

import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Permission;

/** The rights that a route needs, which are those of the matching gRPC call. */
enum Rule {
    /** Needs no credentials, but wrong ones are refused. */
    OPEN,
    /** Like {@code Status}. */
    STATUS,
    /** Like {@code /metrics}. */
    METRICS,
    /** Like the calls for operators. */
    ADMIN,
    /** Like {@code ListLogs}. The route must leave out the logs that the caller may not see. */
    SOME_LOG,
    /** Like {@code DescribeLog}, for the parameter {@code log}. */
    DESCRIBE_LOG,
    /** Like {@code Read}, for the parameter {@code log}. */
    READ_LOG;

    boolean isAboutLogs() {
        return switch (this) {
            case OPEN, STATUS, METRICS, ADMIN -> false;
            case SOME_LOG, DESCRIBE_LOG, READ_LOG -> true;
        };
    }

    void check(Caller caller, Query query) throws AccessRefusedException {
        Check check = switch (this) {
            case OPEN -> () -> {};
            case STATUS -> () -> caller.require(Permission.STATUS, "");
            case METRICS -> () -> caller.require(Permission.METRICS, "");
            case ADMIN -> () -> caller.require(Permission.ADMIN, "");
            case SOME_LOG -> caller::requireSomeLog;
            case DESCRIBE_LOG -> () -> caller.require(Permission.DESCRIBE, query.text("log"));
            case READ_LOG -> () -> caller.require(Permission.READ, query.text("log"));
        };
        check.run();
    }

    /** Lets {@link #check} switch in an expression, which does not compile while a rule is missing. */
    private interface Check {
        void run() throws AccessRefusedException;
    }
}
