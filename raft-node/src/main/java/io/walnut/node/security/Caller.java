package io.walnut.node.security;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The identity behind one call. Its permissions are looked up each time, so that a change of the access file reaches open streams. Thread-safe. */
public final class Caller {
    private final AccessControl access;
    private final Principal who;
    private final @Nullable String token;
    private final long untilMs;
    /** The version of the rules that last accepted the token. */
    private volatile Object checkedWith;

    Caller(AccessControl access, Principal certified, @Nullable String token) throws AccessRefusedException {
        this.access = access;
        this.token = token;
        AccessRules rules = access.rules();
        this.checkedWith = rules.version();
        AccessRules.Bearer bearer = token == null
                ? new AccessRules.Bearer(certified, Long.MAX_VALUE)
                : rules.bearerOf(token, access.clock.instant());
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
        return access.audit();
    }

    public Principal who() {
        return who;
    }

    /** Returns the time until the call's token expires, if it has one that does. */
    public Optional<Duration> tokenLifetime() {
        return untilMs == Long.MAX_VALUE
                ? Optional.empty()
                : Optional.of(Duration.ofMillis(untilMs - access.clock.millis()));
    }

    /** Whether the call's token has expired or was withdrawn since it began. With certificates, the connection is closed instead. */
    @SuppressWarnings("ReferenceEquality") // each reload makes a new object
    public boolean hasLapsed() {
        AccessRules rules = access.rules();
        Object version = rules.version();
        if (token == null || (version == checkedWith && access.clock.millis() <= untilMs)) {
            return false;
        }
        try {
            if (!rules.bearerOf(token, access.clock.instant()).who().equals(who)) {
                return true;
            }
            checkedWith = version;
            return false;
        } catch (AccessRefusedException e) {
            return true;
        }
    }

    /** The log is ignored for permissions that are not about one. */
    public boolean may(Permission permission, String log) {
        if (permission == Permission.ADMIN) {
            return access.allowsEverything(who) && (who.role() == Principal.Role.ADMIN || who.equals(Principal.ANYONE));
        }
        return access.allowsEverything(who)
                || (who.role() == Principal.Role.PEER && permission == Permission.STATUS)
                || access.rules().allows(who, permission, log)
                || (permission.isOnLogs() && mayThroughTopic(permission, log));
    }

    /** A rule for partition 0 lets a caller use the topic's name. The operation then checks each partition that it touches. */
    private boolean mayThroughTopic(Permission permission, String name) {
        AccessRules rules = access.rules();
        return (permission != Permission.CREATE
                        && rules.allows(who, permission, name + "/0")
                        && access.topics.partitions(name) > 0)
                || access.topics
                        .governingTopic(name)
                        .filter(topic -> rules.allows(who, permission, topic))
                        .isPresent();
    }

    /** Returns whether the caller may deliver web hooks, and do nothing that a caller without credentials may not. */
    public boolean isWebHookSender() {
        return !access.allowsEverything(who) && access.rules().allowsOnlyWebHooks(who);
    }

    public boolean seesSomeLog() {
        return access.allowsEverything(who)
                || access.rules().visibleTo(who).findAny().isPresent();
    }

    public void require(Permission permission, String log) throws AccessRefusedException {
        if (!may(permission, log)) {
            throw lacks(permission, log);
        }
    }

    public void requireSomeLog() throws AccessRefusedException {
        if (!seesSomeLog()) {
            throw lacks(Permission.STATUS, "");
        }
    }

    private AccessRefusedException lacks(Permission permission, String log) {
        if (who.equals(Principal.ANYONE)) {
            return new AccessRefusedException(
                    "found neither a client certificate nor an access token, expected one of them");
        }
        if (permission == Permission.ADMIN) {
            return new AccessRefusedException(
                    who, who + " lacks the role admin; use the certificate or token of an admin");
        }
        if (who.role() == Principal.Role.PEER) {
            return new AccessRefusedException(who, who + " is a node; use the certificate of a client or an admin");
        }
        return new AccessRefusedException(
                who,
                who
                        + switch (permission) {
                            case STATUS -> " has no permission on any log";
                            case DESCRIBE -> " has no permission";
                            default -> " lacks the permission '" + permission + "'";
                        }
                        + (permission.isOnLogs() ? " on log " + AccessRefusedException.quoted(log) : "")
                        + "; an operator grants permissions in the access file");
    }

    /** Returns the logs below a prefix that this caller may see, in the order of their names. */
    public List<Scope> visible(String prefix) {
        return Scope.below(
                prefix,
                access.allowsEverything(who)
                        ? Stream.of(Scope.ALL)
                        : access.rules().visibleTo(who).flatMap(this::withPartitions));
    }

    private Stream<Scope> withPartitions(Scope scope) {
        int partitions = scope.isPrefix() ? 0 : access.topics.partitions(scope.name());
        return partitions == 0
                ? Stream.of(scope)
                : IntStream.range(0, partitions).mapToObj(number -> new Scope(scope.name() + "/" + number, false));
    }
}
