package io.walnut.node.security;

import com.codahale.metrics.Counter;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.PeerConfig;
import io.walnut.node.config.SecurityConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.task.PeriodicTask;
import io.walnut.reload.Reloading;
import io.walnut.wal.logs.AccessTable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/** Decides who a caller is, and keeps the certificates and the access file up to date. Without TLS, everybody may do everything. Thread-safe. */
public final class AccessControl implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AccessControl.class);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);
    private static final String BEARER = "Bearer ";
    private static final String BASIC = "Basic ";

    final InstantSource clock;
    private final String nodeId;
    private volatile Supplier<List<String>> members;
    private volatile Predicate<String> joining = _ -> false;
    volatile TopicView topics = TopicView.NONE;
    final StoredAccess stored = new StoredAccess(System::nanoTime);
    private final @Nullable Reloading<Certificates> certificates;
    private final @Nullable Reloading<AccessRules> rules;
    private final AccessCopies copies;
    private final AuditLog audit;
    private final Counter refusals;
    private final List<Runnable> pollListeners = new CopyOnWriteArrayList<>();
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("access-control").factory());
    /** Apart from the timer, so that a slow issuer does not hold up a revocation. */
    private final ExecutorService keyFetches = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("jwt-keys").factory());

    // Guarded by this.
    private List<String> loggedExpiries = List.of();
    private Instant nextExpiryReminder = Instant.MIN;

    AccessControl(
            String nodeId,
            List<String> members,
            @Nullable Reloading<Certificates> certificates,
            @Nullable Reloading<AccessRules> rules,
            AuditLog audit,
            Counter refusals,
            InstantSource clock) {
        this.nodeId = nodeId;
        this.members = () -> members;
        this.certificates = certificates;
        this.rules = rules;
        this.audit = audit;
        this.refusals = refusals;
        this.clock = clock;
        this.copies = new AccessCopies(nodeId, this::rules);
    }

    /** Returns an instance without TLS and audit log, which need not be closed. */
    public static AccessControl plaintext(String nodeId) {
        return new AccessControl(nodeId, List.of(), null, null, AuditLog.NONE, new Counter(), InstantSource.system());
    }

    /** Reads the files and starts to watch them. An exception names the file that is missing or wrong. */
    public static AccessControl start(NodeConfig config, NodeMetrics metrics, InstantSource clock) throws IOException {
        SecurityConfig security = config.security();
        String id = config.nodeId();
        var rulesInForce = new AtomicReference<@Nullable Reloading<AccessRules>>();
        Reloading<Certificates> certificates = security.tls().isEmpty()
                ? null
                : new Reloading<>(
                        (watch, previous) -> {
                            Certificates read = Certificates.read(config, watch, previous, clock.instant());
                            Reloading<AccessRules> inForce = rulesInForce.get();
                            if (inForce != null) {
                                read.requireSharedNotRevoked(
                                        inForce.get().revokedSerials(),
                                        security.accessFile().orElseThrow());
                            }
                            return read;
                        },
                        _ -> "");
        Reloading<AccessRules> rules = security.accessFile().isEmpty()
                ? null
                : new Reloading<>(
                        (watch, previous) -> {
                            Path file = security.accessFile().orElseThrow();
                            AccessRules read = AccessFile.read(file, watch, previous);
                            if (certificates != null) {
                                certificates.get().requireSharedNotRevoked(read.revokedSerials(), file);
                            }
                            return read;
                        },
                        AccessRules::warning);
        rulesInForce.set(rules);
        AuditLog audit = security.auditFile().isEmpty()
                ? AuditLog.NONE
                : AuditLog.start(security.auditFile().get(), id, metrics.auditDropped);
        AccessControl access = new AccessControl(
                id,
                config.peers().stream().map(PeerConfig::id).toList(),
                certificates,
                rules,
                audit,
                metrics.refusals,
                clock);
        metrics.gauge(
                "walnut_tls_expiry_timestamp_seconds",
                () -> certificates == null ? 0 : certificates.get().validUntil().getEpochSecond());
        metrics.gauge(
                "walnut_reload_failed", () -> access.failedReloads().findAny().isPresent() ? 1 : 0);
        metrics.gauge(
                "walnut_access_file_differs", () -> access.copies.difference().isPresent() ? 1 : 0);
        if (certificates != null) {
            new PeriodicTask("check certificates and permissions", access::poll)
                    .schedule(access.timer, Duration.ZERO, POLL_INTERVAL);
        }
        if (certificates != null && rules == null) {
            LOG.info(
                    "node={}: access.file is not set, so every client of the CA may do everything here, unless the cluster has ACLs",
                    id);
        }
        if (security.exposed()) {
            LOG.warn(
                    "node={}: listens on {} without TLS, so anyone who reaches a port can read, change or delete any log; see docs/operate/security.md",
                    id,
                    config.bindHost());
        }
        return access;
    }

    /** Reloads what has changed, and then checks the open connections. */
    synchronized void poll() {
        try {
            reload(Objects.requireNonNull(certificates), "certificates");
            if (rules != null) {
                reload(rules, "access file");
            }
            RemoteKeySet remoteKeys = rules().remoteKeys();
            if (remoteKeys != null) {
                var _ = remoteKeys.refreshIfDue(clock, keyFetches, audit);
            }
            pollListeners.forEach(Runnable::run);
            logExpiries();
        } catch (RejectedExecutionException e) {
            LOG.debug("node={}: closed during a check of certificates and permissions", nodeId, e);
        } catch (RuntimeException e) { // it would end the timer's task
            LOG.error("node={}: cannot check certificates and permissions", nodeId, e);
        }
    }

    /** Reads changed files only when they are the same in two consecutive checks, so that none is read while half written. */
    private void reload(Reloading<?> files, String what) {
        if (files.detectChange()) {
            return;
        }
        files.reloadIfDue((result, problem) -> {
            if (result == Reloading.Result.LOADED) {
                LOG.info("reloaded the {}", what);
                audit.reloaded(what, "ok");
            } else {
                String text = result == Reloading.Result.REJECTED
                        ? "the previous version stays in force: " + problem
                        : problem;
                LOG.error("cannot reload the {}; {}", what, text);
                audit.reloaded(what, text);
            }
        });
    }

    /** Logs the certificates that have expired or soon will: when that list changes, and then daily. */
    private synchronized void logExpiries() {
        Instant now = now();
        List<CertificateExpiry> expiries = certificates().expiries();
        List<String> warnings = expiries.stream()
                .flatMap(expiry -> expiry.warning(now).stream())
                .toList();
        if (warnings.equals(loggedExpiries) && now.isBefore(nextExpiryReminder)) {
            return;
        }
        loggedExpiries = warnings;
        nextExpiryReminder = now.plus(Duration.ofDays(1));
        for (CertificateExpiry expiry : expiries) {
            Level level = now.isAfter(expiry.time()) && expiry.isUrgent(now) ? Level.ERROR : Level.WARN;
            expiry.warning(now).ifPresent(warning -> LOG.atLevel(level).log("node={}: {}", nodeId, warning));
        }
    }

    /** Returns why clients should avoid this node: its certificate has expired or is revoked, or a majority has another access file. */
    public Optional<String> whyNotReady() {
        return expired().or(this::revoked).or(copies::whyNotReady);
    }

    private Optional<String> revoked() {
        try {
            if (usesTls()) {
                requireNotRevoked(
                        new Principal(Principal.Role.PEER, nodeId),
                        certificates().chain());
            }
            return Optional.empty();
        } catch (AccessRefusedException e) {
            return Optional.of("the other members refuse this node: " + e.getMessage());
        }
    }

    private void requireNotRevoked(Principal who, List<X509Certificate> chain) throws AccessRefusedException {
        rules().requireNotRevoked(who);
        for (X509Certificate each : chain) {
            if (rules().revokedSerials().contains(each.getSerialNumber())) {
                throw new AccessRefusedException(Certificates.named(each)
                        + " is revoked in the access file by its serial number; get a new one");
            }
        }
    }

    /** Returns what an operator should correct, even if the node is ready. */
    public List<String> warnings() {
        return Stream.of(failedReloads(), copies.difference().stream(), urgentExpiries())
                .flatMap(each -> each)
                .toList();
    }

    private Stream<String> urgentExpiries() {
        Instant now = now();
        return usesTls()
                ? certificates().expiries().stream()
                        .filter(expiry -> expiry.isUrgent(now))
                        .flatMap(expiry -> expiry.warning(now).stream())
                : Stream.empty();
    }

    private Stream<String> failedReloads() {
        return Stream.concat(
                Stream.concat(warningIfStale(certificates, "certificates"), warningIfStale(rules, "access file")),
                Stream.ofNullable(rules().remoteKeys()).flatMap(keys -> keys.warning().stream()));
    }

    /** Leaves out the reason, because it may quote the files. */
    private static Stream<String> warningIfStale(@Nullable Reloading<?> files, String what) {
        return files != null && files.isStale()
                ? Stream.of("this node cannot reload its " + what + "; its log says why")
                : Stream.empty();
    }

    private Optional<String> expired() {
        Instant expiry = usesTls() ? Certificates.expiry(certificates().chain()) : Instant.MAX;
        return now().isAfter(expiry)
                ? Optional.of("this node's own certificate expired at " + expiry + "; renew it")
                : Optional.empty();
    }

    public AccessCopies copies() {
        return copies;
    }

    public Instant now() {
        return clock.instant();
    }

    /** Runs a task each time the files have been polled. */
    public void afterEachPoll(Runnable task) {
        pollListeners.add(task);
    }

    public boolean usesTls() {
        return certificates != null;
    }

    /** Returns the same object until the files change. Needs TLS. */
    public Certificates certificates() {
        return Objects.requireNonNull(certificates).get();
    }

    AccessRules rules() {
        return rules == null ? AccessRules.EMPTY : rules.get();
    }

    /** ACLs stay in force if the access file is taken away. */
    boolean allowsEverything(Principal who) {
        return !usesTls()
                || who.role() == Principal.Role.ADMIN
                || (rules == null
                        && who.role() == Principal.Role.CLIENT
                        && !who.equals(Principal.ANYONE)
                        && !stored.hasAcls());
    }

    public boolean hasAccessFile() {
        return rules != null;
    }

    /** Returns whether a client may do only what a rule allows. */
    public boolean checksPermissions() {
        return usesTls() && (rules != null || stored.hasAcls());
    }

    /** A certificate that the other end of a connection has shown, and whose key it has. */
    public final class Proof {
        private final List<X509Certificate> chain;
        private final Instant expiry;
        private final Principal who;
        private volatile Certificates checkedWith = certificates();

        private Proof(List<X509Certificate> chain) throws AccessRefusedException {
            this.chain = chain;
            this.expiry = Certificates.expiry(chain);
            this.who = checkedWith.verify(chain, clock.instant());
            check();
        }

        public Principal who() {
            return who;
        }

        /** Throws if the certificate has expired, is revoked, or its CA is no longer trusted. */
        public void check() throws AccessRefusedException {
            Certificates current = certificates();
            if (!current.equals(checkedWith) || clock.instant().isAfter(expiry)) {
                var _ = current.verify(chain, clock.instant());
                checkedWith = current;
            }
            Optional<String> expired = expired();
            if (expired.isPresent()) { // or it would go on leading over connections made with an earlier one
                throw new AccessRefusedException(expired.get());
            }
            requireNotRevoked(who, chain);
        }
    }

    public Proof verify(List<X509Certificate> chain) throws AccessRefusedException {
        return new Proof(chain);
    }

    /**
     * Returns who makes a call. A token takes precedence over the connection's certificate.
     *
     * @param authorization the header of that name
     */
    public Caller identify(Principal certified, @Nullable String authorization) throws AccessRefusedException {
        if (authorization == null || !usesTls()) {
            return new Caller(this, certified, null);
        }
        if (authorization.regionMatches(true, 0, BASIC, 0, BASIC.length())) {
            return identifyBasic(authorization.substring(BASIC.length()).strip());
        }
        if (!authorization.regionMatches(true, 0, BEARER, 0, BEARER.length())) {
            throw new AccessRefusedException(
                    "the authorization header has another scheme; expected 'Bearer TOKEN' or 'Basic' with a user and a password");
        }
        return new Caller(
                this, certified, authorization.substring(BEARER.length()).strip());
    }

    private Caller identifyBasic(String encoded) throws AccessRefusedException {
        String[] pair;
        try {
            pair = new String(Base64.getDecoder().decode(encoded), StandardCharsets.UTF_8).split(":", 2);
        } catch (IllegalArgumentException e) {
            pair = new String[0];
        }
        if (pair.length != 2) {
            throw new AccessRefusedException(
                    "the authorization header is malformed; expected 'Basic' and USER:PASSWORD in Base64");
        }
        return identifyUser(pair[0], pair[1]);
    }

    /** Checks a user's password, and returns the authenticated caller. */
    public Caller identifyUser(String user, String password) throws AccessRefusedException {
        return identifyUser(stored.check(user, password));
    }

    /** Returns the caller to whom a stored password belongs. The protocol must already have verified that the client knows the password. */
    public Caller identifyUser(StoredPassword proved) throws AccessRefusedException {
        return new Caller(this, proved);
    }

    /** Returns the passwords of a user, as this node has applied them. */
    public List<StoredPassword> passwordsOf(String user) {
        return stored.passwordsOf(user);
    }

    /** Returns the refusal for an unknown user, which is the same as for a wrong password. */
    public static AccessRefusedException wrongPassword(String user) {
        return StoredAccess.wrongPassword(user);
    }

    /**
     * Takes the ids of the members from the running Raft group instead of the configuration.
     *
     * @param mayHaveJoined accepts further nodes that may connect with their certificate. The group must check their requests
     */
    public void admit(Supplier<List<String>> current, Predicate<String> mayHaveJoined) {
        members = current;
        joining = mayHaveJoined;
    }

    /** From now on, a permission on a topic covers its partitions. */
    public void useTopics(TopicView view) {
        topics = view;
    }

    /** From now on, the users and ACLs of the cluster count. A snapshot may replace the table. */
    public void useStored(Supplier<AccessTable> table) {
        stored.use(table);
    }

    /** Throws unless the owner of a certificate is the member with this id. */
    public void requireMember(Principal certified, String id) throws AccessRefusedException {
        if (usesTls()) {
            Certificates.requireNode(certified, id);
            rules().requireNotRevoked(new Principal(Principal.Role.PEER, id));
            if (!members.get().contains(id) && !joining.test(id)) {
                throw notAMember(id);
            }
        }
    }

    /** Returns the refusal of a node that has proved its id. */
    public AccessRefusedException notAMember(String id) {
        return new AccessRefusedException(
                new Principal(Principal.Role.PEER, id),
                AccessRefusedException.quoted(id) + " is not a member; expected one of " + members.get());
    }

    /** Records a refusal, and returns the message for the caller. */
    public String refused(String from, String call, AccessRefusedException refusal) {
        refusals.inc();
        audit.refused(from, call, refusal);
        return "node " + nodeId + " refused " + call + ": " + refusal.getMessage();
    }

    /** Records that a connection is closed because its credentials no longer count. That is normal after a renewal. */
    public void dismissed(Principal who, String from, String connection, String reason) {
        LOG.info(
                "node={}: closed {} of {}, which may connect again with its current credentials",
                nodeId,
                connection,
                who);
        audit.dismissed(who, from, reason);
    }

    public AuditLog audit() {
        return audit;
    }

    @Override
    public void close() {
        timer.shutdown();
        keyFetches.shutdownNow();
        audit.close();
    }
}
