package io.walnut.node.security;

import com.google.common.base.Suppliers;
import io.walnut.node.rate.RateLimiter;
import io.walnut.wal.logs.AccessTable;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The users and ACLs that this node has applied. The entries of a client are parsed when it first needs them after a change, so a
 * change costs nothing for the others. Thread-safe.
 */
final class StoredAccess {

    private static final int CACHED_CLIENTS = 20_000;

    // Checking a password takes milliseconds in the thread of a socket.
    private static final int FAILURES_OF_USER_PER_SECOND = 5;
    private static final int FAILURES_PER_SECOND = 20;

    private volatile Supplier<AccessTable> table = Suppliers.ofInstance(new AccessTable());
    private volatile Parsed parsed = new Parsed(new Object(), false, new ConcurrentHashMap<>());

    /** Guarded by itself. */
    private final RateLimiter failures = new RateLimiter(System::nanoTime);

    private record Parsed(Object version, boolean hasAcls, Map<String, StoredClient> clients) {}

    /** @param accepted the hash of the password, once it has been checked */
    private record StoredClient(ClientAcls acls, List<StoredPassword> passwords, AtomicReference<String> accepted) {}

    void use(Supplier<AccessTable> current) {
        table = current;
    }

    private Parsed current() {
        AccessTable now = table.get();
        Parsed known = parsed;
        Object version = now.version();
        if (!known.version.equals(version) || known.clients.size() > CACHED_CLIENTS) {
            known = new Parsed(version, now.hasPrefix(Acl.KEY_PREFIX), new ConcurrentHashMap<>());
            parsed = known;
        }
        return known;
    }

    private StoredClient client(String name) {
        Map<String, StoredClient> clients = current().clients;
        StoredClient known = clients.get(name);
        return known != null ? known : clients.computeIfAbsent(name, this::parse);
    }

    private StoredClient parse(String name) {
        AccessTable now = table.get();
        List<Acl> acls = Stream.of(Acl.ALL_USERS, Acl.USER + name, Acl.USER + Acl.COMMON_NAME + name)
                .flatMap(principal -> now.startingWith(Acl.keyPrefix(principal)).keySet().stream())
                .map(Acl::fromKey)
                // These belong to the client x, and not to one whose own name is CN=x.
                .filter(acl ->
                        !name.startsWith(Acl.COMMON_NAME) || !acl.principal().equals(Acl.USER + name))
                .toList();
        return new StoredClient(
                new ClientAcls(acls),
                StoredPassword.startingWith(now, StoredPassword.keyPrefix(name)),
                new AtomicReference<>(""));
    }

    boolean hasAcls() {
        return current().hasAcls;
    }

    /** ACLs apply only to clients with credentials. */
    ClientAcls aclsOf(Principal who) {
        return who.role() != Principal.Role.CLIENT || who.equals(Principal.ANYONE) || !hasAcls()
                ? ClientAcls.NONE
                : client(who.name()).acls;
    }

    List<StoredPassword> passwordsOf(String user) {
        return Principal.of(Principal.Role.CLIENT, user).isEmpty() ? List.of() : client(user).passwords;
    }

    /** Returns whether a password has not been deleted. It may have been changed. */
    boolean stillHas(StoredPassword password) {
        return passwordsOf(password.user).stream().anyMatch(each -> each.id == password.id);
    }

    /** Returns the stored form of a password that the user has sent as it is. */
    StoredPassword check(String user, String password) throws AccessRefusedException {
        if (passwordsOf(user).isEmpty()) {
            throw wrongPassword(password.isEmpty() ? "" : user); // some programs send a token as the name
        }
        StoredClient client = client(user);
        for (StoredPassword stored : client.passwords) {
            if (hash(stored, password).equals(client.accepted.get())) {
                return stored;
            }
        }
        synchronized (failures) {
            if (failures.waitNanos(user, FAILURES_OF_USER_PER_SECOND) > 0
                    || failures.waitNanos(this, FAILURES_PER_SECOND) > 0) {
                throw AccessRefusedException.temporary("too many wrong passwords were tried; try again later");
            }
        }
        for (StoredPassword stored : client.passwords) {
            if (stored.matches(password)) {
                client.accepted.set(hash(stored, password));
                return stored;
            }
        }
        synchronized (failures) {
            failures.spend(user, FAILURES_OF_USER_PER_SECOND, 1);
            failures.spend(this, FAILURES_PER_SECOND, 1);
        }
        throw wrongPassword(user);
    }

    /** The id is secret, so the time of a comparison says nothing about the password. */
    private static String hash(StoredPassword stored, String password) {
        return AccessRules.sha256(stored.id + " " + password);
    }

    static AccessRefusedException wrongPassword(String user) {
        return new AccessRefusedException("found the user " + AccessRefusedException.quoted(user)
                + ", but the user or the password is wrong; expected a user that 'walnut user ls' lists");
    }
}
