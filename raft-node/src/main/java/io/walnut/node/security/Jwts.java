package io.walnut.node.security;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JOSEObjectType;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.source.ImmutableJWKSet;
import com.nimbusds.jose.proc.BadJOSEException;
import com.nimbusds.jose.proc.DefaultJOSEObjectTypeVerifier;
import com.nimbusds.jose.proc.JWSVerificationKeySelector;
import com.nimbusds.jose.proc.SecurityContext;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import com.nimbusds.jwt.proc.DefaultJWTProcessor;
import io.walnut.pem.Pem;
import java.io.IOException;
import java.nio.file.Path;
import java.text.ParseException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Verifies JSON Web Tokens with the RSA and EC keys of a local key set. Thread-safe. */
final class Jwts {
    private static final String ROLE_CLAIM = "walnut_role";
    /** How far the issuer's clock may differ. */
    private static final Duration SKEW = Duration.ofSeconds(30);

    private static final Instant LATEST_EXPIRY = Instant.parse("9999-12-31T23:59:59Z");
    private static final int MOST_REMEMBERED = 1024;

    private final DefaultJWTProcessor<SecurityContext> signatures = new DefaultJWTProcessor<>();
    /** Why the keys are not those in the file; empty if they are. */
    final String flaw;

    private final Path keyFile;
    private final JWKSet keys;
    private final String issuer;
    private final String audience;
    /** By the hash of the token; empty if the signature is wrong. Every call brings its token, and a signature takes long to verify. */
    private final SequencedMap<String, Optional<JWTClaimsSet>> remembered = new LinkedHashMap<>(16, 0.75f, true);

    /** @param previous the rules in force, if any. A wrong key set must not hold up a revocation, so their keys then stay */
    Jwts(Path keyFile, String issuer, String audience, @Nullable AccessRules previous) throws IOException {
        this.issuer = issuer;
        this.audience = audience;
        this.keyFile = keyFile;
        JWKSet found;
        String problem = "";
        try {
            found = read(keyFile);
        } catch (IOException e) {
            if (previous == null) {
                throw e;
            }
            Jwts old = previous.jwts();
            found = old != null && old.keyFile.equals(keyFile) ? old.keys : new JWKSet();
            problem = "its rules apply, but no new keys for JWTs: " + e.getMessage();
        }
        this.keys = found;
        this.flaw = problem;
        Set<JWSAlgorithm> algorithms = new HashSet<>(JWSAlgorithm.Family.RSA);
        algorithms.addAll(JWSAlgorithm.Family.EC);
        signatures.setJWSKeySelector(new JWSVerificationKeySelector<>(algorithms, new ImmutableJWKSet<>(keys)));
        signatures.setJWSTypeVerifier(
                new DefaultJOSEObjectTypeVerifier<>(JOSEObjectType.JWT, new JOSEObjectType("at+jwt"), null));
        signatures.setJWTClaimsSetVerifier(null); // done below, for each call
    }

    private static JWKSet read(Path keyFile) throws IOException {
        JWKSet keys;
        try {
            keys = JWKSet.parse(Pem.text(keyFile));
        } catch (ParseException | RuntimeException e) {
            throw new IOException(
                    keyFile + " is not a JSON Web Key Set; expected {\"keys\": [...]}, as the issuer publishes it", e);
        }
        // An empty set withdraws the last key.
        if (!keys.isEmpty()
                && keys.getKeys().stream()
                        .noneMatch(key ->
                                List.of("RSA", "EC").contains(key.getKeyType().getValue()))) {
            throw new IOException(keyFile + " has no RSA or EC key; other kinds are not supported");
        }
        return keys.toPublicJWKSet();
    }

    /** Returns a line for each key. */
    Stream<String> lines() {
        return keys.getKeys().stream()
                .map(key -> "JWTs of %s for %s may be signed with the key %s (%s)"
                        .formatted(
                                issuer,
                                audience,
                                Objects.requireNonNullElse(key.getKeyID(), "without an id"),
                                AccessRules.fingerprint(new TreeMap<>(key.getRequiredParams()).toString())));
    }

    AccessRules.Bearer verify(String token, String hash, Instant now) throws RefusedException {
        JWTClaimsSet claims = claims(token, hash).orElseThrow(() -> unverified(token));
        if (!issuer.equals(claims.getIssuer())) {
            throw wrong("iss", claims.getIssuer(), issuer);
        }
        if (!claims.getAudience().contains(audience)) {
            throw wrong("aud", claims.getAudience(), audience);
        }
        if (claims.getExpirationTime() == null) {
            throw wrong("exp", null, "the time at which it expires");
        }
        Instant expires = claims.getExpirationTime().toInstant();
        if (expires.isAfter(LATEST_EXPIRY)) {
            throw wrong("exp", expires.getEpochSecond(), "seconds since 1970, not milliseconds");
        }
        if (now.minus(SKEW).isAfter(expires)) {
            throw new RefusedException("the JWT expired at " + expires + "; get a new one");
        }
        if (claims.getNotBeforeTime() != null
                && now.plus(SKEW).isBefore(claims.getNotBeforeTime().toInstant())) {
            throw new RefusedException(
                    "the JWT is not valid before " + claims.getNotBeforeTime().toInstant() + "; check the clocks");
        }
        Object role = Objects.requireNonNullElse(claims.getClaim(ROLE_CLAIM), "client");
        if (!role.equals("client") && !role.equals("admin")) {
            throw wrong(ROLE_CLAIM, role, "client or admin");
        }
        Principal who = Principal.parse(role + ":" + Objects.requireNonNullElse(claims.getSubject(), ""))
                .orElseThrow(() -> wrong("sub", claims.getSubject(), Principal.EXPECTED_NAME));
        if (Principal.parse(who.name()).isPresent()) {
            throw wrong("sub", who.name(), "a name without a role; the claim " + ROLE_CLAIM + " gives the role");
        }
        return new AccessRules.Bearer(who, expires.toEpochMilli());
    }

    private Optional<JWTClaimsSet> claims(String token, String hash) {
        synchronized (remembered) {
            if (remembered.containsKey(hash)) {
                return remembered.get(hash);
            }
        }
        Optional<JWTClaimsSet> claims;
        try {
            claims = Optional.of(signatures.process(SignedJWT.parse(token), null));
        } catch (ParseException | BadJOSEException | JOSEException | RuntimeException e) {
            claims = Optional.empty(); // without the reason, which may quote the token
        }
        synchronized (remembered) {
            remembered.put(hash, claims);
            if (remembered.size() > MOST_REMEMBERED) {
                remembered.pollFirstEntry();
            }
        }
        return claims;
    }

    private RefusedException unverified(String token) {
        try {
            String id = SignedJWT.parse(token).getHeader().getKeyID();
            return id == null || keys.getKeyByKeyId(id) != null
                    ? AccessRules.unknownToken()
                    : new RefusedException("the JWT names the key " + RefusedException.quoted(id)
                            + ", which this node does not have; update the file of jwt.keys");
        } catch (ParseException | RuntimeException e) {
            return AccessRules.unknownToken();
        }
    }

    private static RefusedException wrong(String claim, @Nullable Object found, String expected) {
        return new RefusedException("the JWT's claim " + claim + " is "
                + (found == null ? "missing" : RefusedException.quoted(found)) + ", expected " + expected);
    }
}
