package io.walnut.node.security;

import io.walnut.wal.logs.LogName;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The identity behind one call. Its permissions are looked up each time, so that a change of the access file reaches open streams. Thread-safe. */
public final class Caller {
    private static final List<Permission> ON_PARTITIONS = List.of(
            Permission.READ,
            Permission.APPEND,
            Permission.CONSUME,
            Permission.ALTER,
            Permission.TRIM,
            Permission.DELETE,
            Permission.WEBHOOK,
            Permission.DESCRIBE);

    /**
     * The user names that are safe to put into a suggested command. Other names, such as {@code *} or {@code CN=alice}, would have a
     * different meaning if an operator copied the command.
     */
    private static final Pattern PLAIN_NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._@/+-]*");

    private final AccessControl access;
    private final Principal who;
    private final @Nullable String token;
    private final @Nullable StoredPassword password;
    private final long untilMs;
    /** Takes the place of the topics that exist now. */
    private final @Nullable TopicView assumedTopics;
    /** The version of the rules that last accepted the token. */
    private volatile Object checkedWith;

    Caller(AccessControl access, Principal certified, @Nullable String token) throws AccessRefusedException {
        this.access = access;
        this.token = token;
        this.password = null;
        this.assumedTopics = null;
        AccessRules rules = access.rules();
        this.checkedWith = rules.version();
        AccessRules.Bearer bearer = token == null
                ? new AccessRules.Bearer(certified, Long.MAX_VALUE)
                : rules.bearerOf(token, access.clock.instant());
        this.who = bearer.who();
        this.untilMs = bearer.untilMs();
    }

    Caller(AccessControl access, StoredPassword password) throws AccessRefusedException {
        this.access = access;
        this.token = null;
        this.password = password;
        this.assumedTopics = null;
        this.who = new Principal(Principal.Role.CLIENT, password.user);
        this.untilMs = Long.MAX_VALUE;
        this.checkedWith = access.rules().version();
        access.rules().requireNotRevoked(who);
    }

    private Caller(Caller original, TopicView assumedTopics) {
        this.access = original.access;
        this.who = original.who;
        this.token = original.token;
        this.password = original.password;
        this.untilMs = original.untilMs;
        this.checkedWith = original.checkedWith;
        this.assumedTopics = assumedTopics;
    }

    /** Returns a copy that judges numbered logs as partitions, or as plain logs, whichever logs exist now. */
    public Caller assumingPartitions(boolean partitions) {
        return new Caller(this, partitions ? TopicView.ALL_NUMBERED : TopicView.NONE);
    }

    private TopicView topics() {
        return assumedTopics == null ? access.topics : assumedTopics;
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

    /** Returns the {@code AccessControl} that authenticated this caller. */
    public AccessControl access() {
        return access;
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

    /**
     * Returns whether the call's token or user has expired or been revoked since the call began. If the caller uses a certificate, its
     * connection is closed instead.
     */
    @SuppressWarnings("ReferenceEquality") // each reload makes a new object
    public boolean hasLapsed() {
        AccessRules rules = access.rules();
        if (password != null) {
            return rules.revoked().contains(who) || !access.stored.stillHas(password);
        }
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
        if (isOnRestore(permission, log)) {
            return may(Permission.ADMIN, "");
        }
        if (access.allowsEverything(who)) {
            return permission.inFile() != Permission.ADMIN
                    || who.role() == Principal.Role.ADMIN
                    || who.equals(Principal.ANYONE);
        }
        if (permission == Permission.STATUS) {
            return who.role() == Principal.Role.PEER || access.rules().allows(who, permission, log) || isStoredClient();
        }
        return allows(verdict(permission, log), permission, log);
    }

    /** The rules for the source and for the target of a restore do not cover the logs that it fills, so only admins may use those. */
    private static boolean isOnRestore(Permission permission, String log) {
        return permission.isOnLogs() && LogName.isOfRestore(log);
    }

    /** Returns whether the caller could create this log without an ACL on the cluster. */
    public boolean mayCreateByName(String log) {
        String topic = topics().governingTopic(log).orElse(log);
        return access.allowsEverything(who)
                || allows(
                        access.stored.aclsOf(who).decideByName(Permission.CREATE, log, topic), Permission.CREATE, log);
    }

    private boolean allows(ClientAcls.Verdict verdict, Permission permission, String log) {
        return switch (verdict) {
            case ALLOWED -> true;
            case DENIED -> false;
            case NONE ->
                access.rules().allows(who, permission.inFile(), log)
                        || (permission.inFile().isOnLogs() && mayThroughTopic(permission.inFile(), log));
        };
    }

    /** Returns a value that changes, as compared by {@code equals}, if a change of the cluster's users or ACLs affects this caller. */
    public Object storedPermissions() {
        return List.of(
                access.allowsEverything(who),
                access.stored.aclsOf(who).all,
                password == null || access.stored.stillHas(password));
    }

    private ClientAcls.Verdict verdict(Permission permission, String log) {
        return access.stored.aclsOf(who).decide(permission, log, topics());
    }

    /** As in Kafka, a user can connect before it has any ACL. */
    private boolean isStoredClient() {
        return who.role() == Principal.Role.CLIENT
                && (access.stored.aclsOf(who).allowsAnything()
                        || !access.stored.passwordsOf(who.name()).isEmpty());
    }

    /** A rule or an ACL for partition 0 lets a caller use the topic's name. The operation then checks each partition that it touches. */
    private boolean mayThroughTopic(Permission permission, String name) {
        AccessRules rules = access.rules();
        String first = name + "/0";
        return (permission != Permission.CREATE
                        && !name.startsWith(Scope.INTERNAL)
                        && (rules.allows(who, permission, first)
                                || verdict(permission, first) == ClientAcls.Verdict.ALLOWED)
                        && topics().partitions(name) > 0)
                || topics().governingTopic(name)
                        .filter(topic -> rules.allows(who, permission, topic))
                        .isPresent();
    }

    /** Returns a permission on a log that the caller would gain if that log became a partition of the topic. */
    public Optional<Permission> gainedAsPartition(String topic, String log) {
        ClientAcls acls = access.stored.aclsOf(who);
        return ON_PARTITIONS.stream()
                .filter(permission -> access.rules().allows(who, permission, topic)
                        || acls.decideByName(permission, topic, topic) == ClientAcls.Verdict.ALLOWED)
                .filter(permission -> !may(permission, log) && verdict(permission, log) != ClientAcls.Verdict.DENIED)
                .findFirst();
    }

    /** Returns whether the caller may deliver web hooks, and has no other permission. Permissions granted to all clients are ignored. */
    public boolean isWebHookSender() {
        return !access.allowsEverything(who)
                && access.rules().allowsOnlyWebHooks(who)
                && !access.stored.aclsOf(who).hasOwnPermission();
    }

    public boolean seesSomeLog() {
        return access.allowsEverything(who)
                || access.rules().visibleTo(who).findAny().isPresent()
                || isStoredClient();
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
                    "found neither a client certificate nor an access token, expected one of them or a password");
        }
        if (isOnRestore(permission, log)) {
            return new AccessRefusedException(
                    who,
                    who + " lacks the role admin, and the name " + AccessRefusedException.quoted(log)
                            + " is reserved for an unfinished restore; use the certificate or token of an admin");
        }
        if (verdict(permission, log) == ClientAcls.Verdict.DENIED) {
            return new AccessRefusedException(
                    who,
                    "an ACL denies " + who + " the permission '" + permission.inFile() + "'"
                            + (log.isEmpty() ? "" : " on " + AccessRefusedException.quoted(log))
                            + "; 'walnut acl ls' lists the ACLs");
        }
        if (isWebHookSender()) { // with an ACL of its own, its token would no longer be accepted in URLs
            return new AccessRefusedException(
                    who,
                    who + " lacks the permission '" + permission.inFile() + "'"
                            + (permission.isOnLogs() ? " on log " + AccessRefusedException.quoted(log) : "")
                            + "; it may only deliver web hooks, so check the URL, or add the log to its rule in the access file");
        }
        String orAcl = ClientAcls.arguments(permission, log, topics())
                .map(arguments -> " 'walnut acl add "
                        + (PLAIN_NAME.matcher(who.name()).matches() ? who.name() : "USER") + " " + arguments + "'")
                .orElse("");
        if (permission.inFile() == Permission.ADMIN) {
            return new AccessRefusedException(
                    who,
                    who + " lacks the role admin; use the certificate or token of an admin"
                            + (orAcl.isEmpty() ? "" : ", or have an operator run" + orAcl));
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
                            default -> " lacks the permission '" + permission.inFile() + "'";
                        }
                        + (permission.isOnLogs() ? " on log " + AccessRefusedException.quoted(log) : "")
                        + "; an operator grants permissions in the access file or with"
                        + (orAcl.isEmpty() ? " 'walnut acl add'" : orAcl));
    }

    /**
     * Returns the scopes below a prefix in which this caller may see logs, sorted by name. An ACL may still deny individual logs, so check
     * each one with {@link #may}.
     */
    public List<Scope> visible(String prefix) {
        return Scope.below(
                prefix,
                access.allowsEverything(who)
                        ? Stream.of(Scope.ALL)
                        : Stream.concat(access.rules().visibleTo(who), access.stored.aclsOf(who).visible().stream())
                                .flatMap(this::withPartitions));
    }

    private Stream<Scope> withPartitions(Scope scope) {
        int partitions = scope.isPrefix() ? 0 : topics().partitions(scope.name());
        return partitions == 0
                ? Stream.of(scope)
                : IntStream.range(0, partitions).mapToObj(number -> new Scope(scope.name() + "/" + number, false));
    }
}
