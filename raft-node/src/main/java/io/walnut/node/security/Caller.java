package io.walnut.node.security;

import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The identity behind one call. Its rights are looked up each time, so that a change of the access file reaches open streams. Thread-safe. */
public final class Caller {
    private final AccessControl guard;
    private final Principal who;
    private final @Nullable String token;
    private final long untilMs;
    /** The version of the rules that last accepted the token. */
    private volatile Object checkedWith;

    Caller(AccessControl guard, Principal certified, @Nullable String token) throws AccessRefusedException {
        this.guard = guard;
        this.token = token;
        AccessRules rules = guard.rules();
        this.checkedWith = rules.version();
        AccessRules.Bearer bearer = token == null
                ? new AccessRules.Bearer(certified, Long.MAX_VALUE)
                : rules.bearerOf(token, guard.clock.instant());
        this.who = bearer.who();
        this.untilMs = bearer.untilMs();
    }

    /** Returns a caller inside the node's process. It may do everything, and the audit log does not record its changes. */
    public static Caller inProcess(String nodeId) {
        try {
            return new Caller(AccessControl.plaintext(nodeId), Principal.ANYONE, null);
        } catch (AccessRefusedException e) {
            throw new AssertionError("only a token can be refused", e);
        }
    }

    /** Returns the audit log that records the changes of this caller. */
    public AuditLog auditLog() {
        return guard.audit();
    }

    public Principal who() {
        return who;
    }

    /** Whether the call's token has expired or was withdrawn since it began. With certificates, the connection is closed instead. */
    @SuppressWarnings("ReferenceEquality") // each reload makes a new object
    public boolean hasLapsed() {
        AccessRules rules = guard.rules();
        Object version = rules.version();
        if (token == null || (version == checkedWith && guard.clock.millis() <= untilMs)) {
            return false;
        }
        try {
            if (!rules.bearerOf(token, guard.clock.instant()).who().equals(who)) {
                return true;
            }
            checkedWith = version;
            return false;
        } catch (AccessRefusedException e) {
            return true;
        }
    }

    /** The log is ignored for rights that are not about one. */
    public boolean may(Permission right, String log) {
        if (right == Permission.ADMIN) {
            return guard.allowsEverything(who) && (who.role() == Principal.Role.ADMIN || who.equals(Principal.ANYONE));
        }
        return guard.allowsEverything(who)
                || (who.role() == Principal.Role.PEER && right == Permission.STATUS)
                || guard.rules().allows(who, right, log);
    }

    public void require(Permission right, String log) throws AccessRefusedException {
        if (!may(right, log)) {
            throw lacks(right, log);
        }
    }

    public void requireSomeLog() throws AccessRefusedException {
        if (visible("").isEmpty()) {
            throw lacks(Permission.STATUS, "");
        }
    }

    private AccessRefusedException lacks(Permission right, String log) {
        if (who.equals(Principal.ANYONE)) {
            return new AccessRefusedException(
                    "found neither a client certificate nor an access token, expected one of them");
        }
        if (right == Permission.ADMIN) {
            return new AccessRefusedException(
                    who, who + " lacks the role admin; use the certificate or token of an admin");
        }
        if (who.role() == Principal.Role.PEER) {
            return new AccessRefusedException(who, who + " is a node; use the certificate of a client or an admin");
        }
        return new AccessRefusedException(
                who,
                who
                        + switch (right) {
                            case STATUS -> " has no right on any log";
                            case DESCRIBE -> " has no right";
                            default -> " lacks the right '" + right + "'";
                        }
                        + (right.isOnLogs() ? " on log " + AccessRefusedException.quoted(log) : "")
                        + "; an operator grants rights in the access file");
    }

    /** Returns the logs below a prefix that this caller may see, in the order of their names. */
    public List<Scope> visible(String prefix) {
        return Scope.below(
                prefix,
                guard.allowsEverything(who)
                        ? Stream.of(Scope.ALL)
                        : guard.rules().visibleTo(who));
    }
}
