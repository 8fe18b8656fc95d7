package io.walnut.node.service.call;

import io.walnut.node.security.Permission;
import io.walnut.node.security.Scope;

/** The operations of the service layer: which permission each needs, and whether the audit log records it. */
public enum ServiceOperation {
    APPEND(Permission.APPEND, false),
    READ(Permission.READ, false),
    DESCRIBE(Permission.DESCRIBE, false),
    /** Needs this permission on at least one log, because an empty list would hide a mistake in the access file. */
    LIST(Permission.DESCRIBE, false),
    CREATE(Permission.CREATE, true),
    ALTER(Permission.ALTER, true),
    SEAL(Permission.ALTER, true),
    COMPACT(Permission.ALTER, true),
    FENCE(Permission.APPEND, true),
    TRIM(Permission.TRIM, true),
    DELETE(Permission.DELETE, true),
    UNDELETE(Permission.DELETE, true),
    PURGE(Permission.DELETE, true),
    MOVE_CURSOR(Permission.CONSUME, false),
    LEASE_CURSOR(Permission.CONSUME, false),
    REMOVE_CURSOR(Permission.CONSUME, true),
    /** Creates a queue, or changes its settings. */
    CONFIGURE_QUEUE(Permission.CONSUME, true),
    /** Moves the cursors of a group. */
    SEEK_GROUP(Permission.CONSUME, true),
    /** Has records delivered to a group again. */
    REDELIVER(Permission.CONSUME, true),
    /** Deletes a Kafka group, or some of its offsets. */
    DELETE_GROUP(Permission.DELETE_GROUP, true),
    OPEN_PRODUCER(Permission.APPEND, false),
    RESOLVE_PRODUCER(Permission.APPEND, false),
    REMOVE_PRODUCER(Permission.APPEND, true),
    /** Uses a transactional id. The name that is checked stands for the id, and is not that of a log. */
    TRANSACT(Permission.APPEND, false),
    STATUS(Permission.STATUS, false),
    METRICS(Permission.METRICS, false),
    /** Changes the settings of Kafka's brokers, or of a group. */
    CONFIGURE(Permission.CONFIGURE, true),
    /** Lists users, ACLs, or the sizes of all partitions. */
    INSPECT(Permission.INSPECT, false),
    /** Changes users or ACLs. */
    CHANGE_ACCESS(Permission.MANAGE_ACCESS, true),
    /** A call for operators that changes nothing. */
    INSPECT_CLUSTER(Permission.ADMIN, false),
    /** Any other call for operators. */
    CHANGE_CLUSTER(Permission.ADMIN, true);

    /** The logs below this prefix hold the state of the Kafka port. */
    public static final String INTERNAL_PREFIX = Scope.INTERNAL;

    final Permission permission;
    final boolean audited;

    ServiceOperation(Permission permission, boolean audited) {
        this.permission = permission;
        this.audited = audited;
    }

    /** Returns the permission that this operation needs on a log. Only admins may change internal logs. */
    Permission permissionOn(String log) {
        return switch (permission) {
            case APPEND, WEBHOOK, CREATE, ALTER, TRIM, DELETE ->
                this != TRANSACT && log.startsWith(INTERNAL_PREFIX) ? Permission.ADMIN : permission;
            case READ, CONSUME, DESCRIBE, METRICS, STATUS, ADMIN, DELETE_GROUP, CONFIGURE, INSPECT, MANAGE_ACCESS ->
                permission;
        };
    }
}
