package io.walnut.node.security;

import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The contents of an access file.
 *
 * @param tokens the owners of static tokens, by the SHA-256 of the token in lower-case hexadecimal
 */
record AccessRules(
        Map<Principal, List<Grant>> grants,
        Map<String, Principal> tokens,
        @Nullable Jwts jwts,
        Set<Principal> revoked,
        Set<BigInteger> revokedSerials) {
    static final AccessRules EMPTY = new AccessRules(Map.of(), Map.of(), null, Set.of(), Set.of());

    /** @param permissions including those that come with others */
    record Grant(Scope logs, Set<Permission> permissions) {}

    /** The owner of a token, and until when. */
    record Bearer(Principal who, long untilMs) {}

    boolean allows(Principal who, Permission permission, String log) {
        for (Grant grant : grants.getOrDefault(who, List.of())) {
            if (grant.permissions.contains(permission) && (!permission.isOnLogs() || grant.logs.contains(log))) {
                return true;
            }
        }
        return !who.equals(Principal.ANYONE) && allows(Principal.ANYONE, permission, log);
    }

    boolean allowsOnlyWebHooks(Principal who) {
        List<Grant> given = grants.getOrDefault(who, List.of());
        return !given.isEmpty()
                && given.stream().allMatch(grant -> grant.permissions.equals(Set.of(Permission.WEBHOOK)));
    }

    Stream<Scope> visibleTo(Principal who) {
        return Stream.of(who, Principal.ANYONE)
                .flatMap(each -> grants.getOrDefault(each, List.of()).stream())
                .filter(grant -> grant.permissions.contains(Permission.DESCRIBE))
                .map(Grant::logs);
    }

    Bearer bearerOf(String token, Instant now) throws AccessRefusedException {
        String hash = sha256(token); // so the time of the lookup says nothing about a token
        Principal owner = tokens.get(hash);
        if (owner == null && jwts == null) {
            throw unknownToken();
        }
        Bearer bearer = owner != null
                ? new Bearer(owner, Long.MAX_VALUE)
                : Objects.requireNonNull(jwts).verify(token, hash, now);
        requireNotRevoked(bearer.who);
        return bearer;
    }

    static AccessRefusedException unknownToken() {
        return new AccessRefusedException(
                "the access token is unknown; expected one that the access file lists, or a JWT signed with one of its keys");
    }

    void requireNotRevoked(Principal who) throws AccessRefusedException {
        if (revoked.contains(who)) {
            throw new AccessRefusedException(who + " is revoked in the access file");
        }
    }

    /** Returns the key set for JWTs if it comes from a URL. */
    @Nullable
    RemoteKeySet remoteKeys() {
        return jwts == null ? null : jwts.remote;
    }

    /** Returns an object that is replaced whenever the rules are reloaded or other keys are fetched. */
    Object version() {
        return jwts == null ? this : jwts.verifier();
    }

    String warning() {
        return jwts == null ? "" : jwts.warning;
    }

    /** Returns the rules in words. Nodes compare a hash of these, so other words would look like other rules during an upgrade. */
    NavigableSet<String> lines() {
        NavigableSet<String> lines = new TreeSet<>();
        grants.forEach((who, given) -> given.forEach(grant -> lines.add(who + " has "
                + grant.permissions.stream().map(Permission::toString).sorted().toList() + " on " + grant.logs.name()
                + (grant.logs.isPrefix() ? "*" : ""))));
        tokens.forEach((hash, who) -> lines.add(who + " has a token with the SHA-256 " + hash));
        revoked.forEach(who -> lines.add(who + " is revoked"));
        revokedSerials.forEach(serial -> lines.add("serial:%X is revoked".formatted(serial)));
        if (jwts != null) {
            jwts.lines().forEach(lines::add);
        }
        return lines;
    }

    /** Is the same for files that differ only in layout, comments and order. */
    String fingerprint() {
        return fingerprint(String.join("\n", lines()));
    }

    static String fingerprint(String text) {
        return sha256(text).substring(0, 12);
    }

    static String sha256(String token) {
        try {
            return HexFormat.of()
                    .formatHex(MessageDigest.getInstance("SHA-256").digest(token.getBytes(StandardCharsets.UTF_8)));
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("every JDK has SHA-256", e);
        }
    }
}
