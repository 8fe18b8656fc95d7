package io.walnut.node.service.call;

import io.walnut.node.metrics.Load;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.AuditLog;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Permission;
import io.walnut.node.security.Principal;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.task.Environment;
import java.time.Duration;
import java.util.Locale;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The caller and the deadline of one call, which may be a stream of many requests. It checks the caller's permissions and writes its
 * changes to the audit log. Thread-safe.
 */
public final class CallContext {
    /** Not audited: these failures change nothing, and a flood of them would push real changes out of the files. */
    private static final Set<Code> NOT_ATTEMPTED = Set.of(Code.NOT_LEADER, Code.INVALID_ARGUMENT, Code.OVERLOADED);

    private static final int MAX_ID_LENGTH = 64;
    private static final Pattern CLIENT_ID = Pattern.compile("[A-Za-z0-9._-]{1,64}");

    private final Environment environment;
    private final String name;
    private final Caller caller;
    private final Source source;
    private final OptionalLong deadlineNanos;
    private final Supplier<String> request;
    private final Mode mode;
    private final RequestMemory.@Nullable Share memory;

    /** The caller's stored permissions when they were first checked. Shared by all copies. */
    private final AtomicReference<@Nullable Object> permissions;

    private enum Mode {
        USUAL,
        WEB_HOOK,
        AUTHORIZED
    }

    /** Computed on first use. Several threads may compute it, with the same result. */
    private @Nullable String quotaName;

    private @Nullable String clientName;

    /** Where a call comes from. */
    public interface Source {
        /** Returns the IP address of the caller, for the audit log. */
        String address();

        /** Returns the name under which quotas count a caller that has neither a principal nor a client id. */
        default String connection() {
            return address();
        }

        /** Returns the id that the client has chosen for itself, if any. It is not authenticated. */
        @Nullable
        String clientId();

        /** Records that a call was refused, and returns the message for the caller. */
        String refused(String call, AccessRefusedException reason);
    }

    /**
     * Creates the context of a call.
     *
     * @param name the protocol's name for the call, which appears in refusals and in the audit log
     * @param deadlineNanos when the caller stops waiting, as a value of {@link System#nanoTime}
     */
    public CallContext(String name, Caller caller, Source source, OptionalLong deadlineNanos, Environment environment) {
        this(name, caller, source, deadlineNanos, () -> "", Mode.USUAL, null, new AtomicReference<>(), environment);
    }

    private CallContext(
            String name,
            Caller caller,
            Source source,
            OptionalLong deadlineNanos,
            Supplier<String> request,
            Mode mode,
            RequestMemory.@Nullable Share memory,
            AtomicReference<@Nullable Object> permissions,
            Environment environment) {
        this.permissions = permissions;
        this.environment = environment;
        this.name = name;
        this.caller = caller;
        this.source = source;
        this.deadlineNanos = deadlineNanos;
        this.request = request;
        this.mode = mode;
        this.memory = memory;
    }

    /** Returns a copy that has a description of the request for the audit log. The text must not contain records. */
    public CallContext withRequest(Supplier<String> description) {
        return new CallContext(
                name, caller, source, deadlineNanos, description, mode, memory, permissions, environment);
    }

    /** Returns a copy for which the permission {@code webhook} is enough to append. */
    public CallContext asWebHook() {
        return new CallContext(
                name, caller, source, deadlineNanos, request, Mode.WEB_HOOK, memory, permissions, environment);
    }

    /**
     * Checks a permission, and returns a copy of this context that needs no further permission on logs. Use the copy for the changes to
     * logs that implement the operation, and never with names that the caller has chosen.
     */
    public CallContext authorizedFor(ServiceOperation operation, String resource) throws ServiceException {
        authorize(operation, resource);
        return new CallContext(
                name, caller, source, deadlineNanos, request, Mode.AUTHORIZED, memory, permissions, environment);
    }

    /**
     * Returns a copy for logs that do not have their names at the moment. It judges numbered logs as partitions, or as plain logs, whichever logs
     * exist now.
     */
    public CallContext assumingPartitions(boolean partitions) {
        Caller assuming = caller.assumingPartitions(partitions);
        return new CallContext(name, assuming, source, deadlineNanos, request, mode, memory, permissions, environment);
    }

    /** Returns a copy whose deadline is at most this far away, for a protocol whose requests have none. */
    public CallContext withTimeout(Duration timeout) {
        return new CallContext(
                name,
                caller,
                source,
                OptionalLong.of(environment.nanoTime() + Math.min(timeout.toNanos(), remainingNanos())),
                request,
                mode,
                memory,
                permissions,
                environment);
    }

    /** Returns a copy whose memory counts against the node's budget. A protocol with limits of its own need not use this. */
    public CallContext withMemory(RequestMemory.Share share) {
        return new CallContext(name, caller, source, deadlineNanos, request, mode, share, permissions, environment);
    }

    /** Reserves heap for this call until it ends. {@code bytes} is the call's total, not an increment. May block briefly. */
    public void reserve(long bytes) throws ServiceException {
        if (memory != null) {
            memory.reserve(bytes, remainingNanos());
        }
    }

    /** Like {@link #reserve}, for a call that is going to wait for records in the given number of partitions. Does not block. */
    public void reserveForWaiting(int partitions) throws ServiceException {
        if (memory != null) {
            memory.reserveForWaiting((long) RequestMemory.PARTITION_BYTES * partitions);
        }
    }

    public Caller caller() {
        return caller;
    }

    /** Returns the time until the deadline, or {@link Long#MAX_VALUE} if there is none. */
    public long remainingNanos() {
        return deadlineNanos.isPresent() ? deadlineNanos.getAsLong() - environment.nanoTime() : Long.MAX_VALUE;
    }

    /** Returns the name under which quotas count this caller. An authenticated client cannot choose another one. */
    String quotaName() {
        String known = quotaName;
        if (known == null) {
            String id = source.clientId();
            if (!caller.who().equals(Principal.ANYONE)) {
                known = caller.who().toString();
            } else {
                known = id != null && CLIENT_ID.matcher(id).matches() ? id : source.connection();
            }
            quotaName = known;
        }
        return known;
    }

    /** Counts a batch in the load of this node. It must have a valid log name. */
    public void countAppend(Load load, String log, long records, long bytes) {
        load.appended(clientName(), name, log, records, bytes);
    }

    /** Counts delivered records in the load of this node. */
    public void countRead(Load load, String log, long records, long bytes) {
        if (records > 0) {
            load.read(clientName(), name, log, records, bytes);
        }
    }

    void countRequest(Load load) {
        load.requested(clientName(), name);
    }

    /**
     * Returns a name made of the principal, the client id and the address, omitting missing parts. All connections of a client have the
     * same name.
     */
    private String clientName() {
        String known = clientName;
        if (known == null) {
            String id = Objects.requireNonNullElse(source.clientId(), "");
            known = (caller.who().equals(Principal.ANYONE) ? "" : caller.who() + " ")
                    + (id.isEmpty() ? "" : id.substring(0, Math.min(id.length(), MAX_ID_LENGTH)) + "@")
                    + source.address();
            clientName = known;
        }
        return known;
    }

    /** Unlike {@link #quotaName}, this stays the same for an application that gives each of its clients another id. */
    public String principalOrAddress() {
        return caller.who().equals(Principal.ANYONE)
                ? source.address()
                : caller.who().toString();
    }

    public String address() {
        return source.address();
    }

    /** Returns whether {@link #authorize} would find the permission. Records no refusal. */
    public boolean may(ServiceOperation operation, String log) {
        return operation == ServiceOperation.LIST ? caller.seesSomeLog() : caller.may(permission(operation, log), log);
    }

    private Permission permission(ServiceOperation operation, String log) {
        Permission usual = operation.permissionOn(log);
        if (mode == Mode.AUTHORIZED) {
            return Permission.STATUS;
        }
        return mode == Mode.WEB_HOOK && usual == Permission.APPEND && !caller.may(usual, log)
                ? Permission.WEBHOOK
                : usual;
    }

    /**
     * Throws unless the caller may perform an operation now. The operations of this package call this themselves. A protocol calls it
     * for its other calls, or to refuse a request before it spends resources on it.
     *
     * @param log ignored for operations that are not about one log
     */
    public void authorize(ServiceOperation operation, String log) throws ServiceException {
        requireValidToken();
        notePermissions();
        try {
            if (operation == ServiceOperation.LIST) {
                caller.requireSomeLog();
            } else {
                caller.require(permission(operation, log), log);
            }
        } catch (AccessRefusedException e) {
            throw ServiceException.accessRefused(e, source.refused(name, e));
        }
    }

    void notePermissions() {
        if (permissions.get() == null) {
            permissions.compareAndSet(null, caller.storedPermissions());
        }
    }

    /** Returns whether the caller's stored permissions have changed since they were last recorded, and records the current ones. */
    boolean permissionsHaveChanged() {
        Object now = caller.storedPermissions();
        return !now.equals(permissions.getAndSet(now));
    }

    /** Throws if the caller's access token has expired or was withdrawn since the call began. */
    public void requireValidToken() throws ServiceException {
        if (caller.hasLapsed()) {
            throw ServiceException.unavailable(
                    "the access token or user with which this call began is no longer valid; call again with the current one");
        }
    }

    /**
     * Writes the outcome of an authorized operation to the audit log, if such operations are recorded.
     *
     * @param failure null if the operation has succeeded
     */
    public void audit(ServiceOperation operation, String log, @Nullable Code failure) {
        AuditLog audit = caller.auditLog();
        if (operation.audited && audit.isOn() && (failure == null || !NOT_ATTEMPTED.contains(failure))) {
            String outcome = failure == null ? "ok" : failure.name().toLowerCase(Locale.ROOT);
            audit.changed(caller.who(), source.address(), name, log, request.get(), outcome);
        }
    }
}
