package io.walnut.node.security;

import com.nimbusds.jose.JOSEException;
import com.nimbusds.jose.JOSEObjectType;
import com.nimbusds.jose.JWSAlgorithm;
import com.nimbusds.jose.JWSHeader;
import com.nimbusds.jose.jwk.JWKSet;
import com.nimbusds.jose.jwk.source.ImmutableJWKSet;
import com.nimbusds.jose.proc.BadJOSEException;
import com.nimbusds.jose.proc.JWSVerificationKeySelector;
import com.nimbusds.jose.proc.SecurityContext;
import com.nimbusds.jwt.JWTClaimsSet;
import com.nimbusds.jwt.SignedJWT;
import com.nimbusds.jwt.proc.DefaultJWTProcessor;
import io.walnut.pem.Pem;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.text.ParseException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Verifies JSON Web Tokens with the RSA and EC keys of a key set, which comes from a file or a URL. Thread-safe. */
final class Jwts {
    private static final String ROLE_CLAIM = "walnut_role";
    /** How far the issuer's clock may differ. */
    private static final Duration SKEW = Duration.ofSeconds(30);

    private static final Instant LATEST_EXPIRY = Instant.parse("9999-12-31T23:59:59Z");
    private static final int MOST_REMEMBERED = 1024;

    /** The values of the header typ, in lower case and without the optional prefix "application/". */
    private static final Set<String> TYPES = Set.of("jwt", "at+jwt");

    /** Why the keys are not those that the access file names; empty if they are. */
    final String warning;
    /** Null if the keys are from a file. */
    final @Nullable RemoteKeySet remote;

    private final String location;
    private final String issuer;
    private final String audience;
    private volatile Verifier verifier;

    private Jwts(
            String location,
            JWKSet keys,
            @Nullable RemoteKeySet remote,
            String issuer,
            String audience,
            String warning) {
        this.location = location;
        this.verifier = new Verifier(keys);
        this.remote = remote;
        this.issuer = issuer;
        this.audience = audience;
        this.warning = warning;
    }

    /** @param previous the rules in force, if any. A wrong key set must not hold up a revocation, so their keys then stay */
    static Jwts fromFile(Path keyFile, String issuer, String audience, @Nullable AccessRules previous)
            throws IOException {
        String location = keyFile.toString();
        try {
            return new Jwts(location, parseKeys(Pem.text(keyFile), location), null, issuer, audience, "");
        } catch (IOException e) {
            return withPreviousKeys(location, issuer, audience, previous, e);
        }
    }

    /** Fetches nothing yet. The keys that the previous rules have from the same URL stay until a fetch succeeds. */
    static Jwts fromUrl(URI url, @Nullable Path caFile, String issuer, String audience, @Nullable AccessRules previous)
            throws IOException {
        String location = url.toString();
        RemoteKeySet.Source source;
        try {
            source = new RemoteKeySet.Source(url, caFile == null ? List.of() : Pem.certificates(caFile));
        } catch (IOException e) {
            return withPreviousKeys(location, issuer, audience, previous, e);
        }
        RemoteKeySet remote = previous == null ? null : previous.remoteKeys();
        if (remote == null || !remote.source.equals(source)) {
            remote = new RemoteKeySet(
                    source, remote != null && remote.source.url().equals(url) ? remote.keys() : new JWKSet());
        }
        return new Jwts(location, remote.keys(), remote, issuer, audience, "");
    }

    private static Jwts withPreviousKeys(
            String location, String issuer, String audience, @Nullable AccessRules previous, IOException problem)
            throws IOException {
        if (previous == null) {
            throw problem;
        }
        String warning = "its rules apply, but no new keys for JWTs: " + problem.getMessage();
        Jwts old = previous.jwts();
        return old != null && old.location.equals(location)
                ? new Jwts(location, old.verifier().keys, old.remote, issuer, audience, warning)
                : new Jwts(location, new JWKSet(), null, issuer, audience, warning);
    }

    /** @param origin names the text in messages */
    static JWKSet parseKeys(String json, String origin) throws IOException {
        JWKSet keys;
        try {
            keys = JWKSet.parse(json);
        } catch (ParseException | RuntimeException e) {
            throw new IOException(
                    origin + " is not a JSON Web Key Set; expected {\"keys\": [...]}, as the issuer publishes it", e);
        }
        // An empty set withdraws the last key.
        if (!keys.isEmpty()
                && keys.getKeys().stream()
                        .noneMatch(key ->
                                List.of("RSA", "EC").contains(key.getKeyType().getValue()))) {
            throw new IOException(origin + " has no RSA or EC key; other kinds are not supported");
        }
        return keys.toPublicJWKSet();
    }

    /** Returns the same object until the keys change. */
    @SuppressWarnings(
            "ReferenceEquality") // other keys are another object, and comparing keys for each call would be slow
    Verifier verifier() {
        Verifier current = verifier;
        JWKSet keys = remote == null ? current.keys : remote.keys();
        if (keys != current.keys) {
            current = new Verifier(keys);
            verifier = current;
        }
        return current;
    }

    /** Returns a line for each key of a file. Fetched keys are left out, because nodes fetch them at different times. */
    Stream<String> lines() {
        if (remote != null) {
            return Stream.of(
                    "JWTs of %s for %s may be signed with the keys at %s".formatted(issuer, audience, location));
        }
        return verifier.keys.getKeys().stream()
                .map(key -> "JWTs of %s for %s may be signed with the key %s (%s)"
                        .formatted(
                                issuer,
                                audience,
                                Objects.requireNonNullElse(key.getKeyID(), "without an id"),
                                AccessRules.fingerprint(new TreeMap<>(key.getRequiredParams()).toString())));
    }

    AccessRules.Bearer verify(String token, String hash, Instant now) throws AccessRefusedException {
        Verifier used = verifier();
        JWTClaimsSet claims = used.claims(token, hash).orElseThrow(() -> unverified(token, used));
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
            throw new AccessRefusedException("the JWT expired at " + expires + "; get a new one");
        }
        if (claims.getNotBeforeTime() != null
                && now.plus(SKEW).isBefore(claims.getNotBeforeTime().toInstant())) {
            throw new AccessRefusedException(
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

    private AccessRefusedException unverified(String token, Verifier used) {
        JWSHeader header;
        try {
            header = SignedJWT.parse(token).getHeader();
        } catch (ParseException | RuntimeException e) {
            return AccessRules.unknownToken();
        }
        if (!isAccepted(header.getType())) {
            return new AccessRefusedException(
                    "the JWT's header typ is " + AccessRefusedException.quoted(header.getType())
                            + ", expected JWT or at+jwt; send an access token");
        }
        String id = header.getKeyID();
        String unknownId = id == null || used.keys.getKeyByKeyId(id) != null ? null : id;
        if (remote != null) {
            remote.requestRefresh(); // even for a known id: some issuers keep it when they replace the key
            if (remote.mayBeOutdated(unknownId) || !verifier().equals(used)) {
                return AccessRefusedException.temporary(
                        "this node has not yet fetched the issuer's current keys, which it needs to verify the JWT; try again");
            }
        }
        return unknownId == null
                ? AccessRules.unknownToken()
                : new AccessRefusedException("the JWT names the key " + AccessRefusedException.quoted(unknownId)
                        + (remote == null
                                ? ", which this node does not have; update the file of jwt.keys"
                                : ", which the issuer does not publish at the URL in jwt.keys; get a new token"));
    }

    private static boolean isAccepted(@Nullable JOSEObjectType type) {
        return type == null
                || TYPES.contains(type.getType().toLowerCase(Locale.ROOT).replaceFirst("^application/", ""));
    }

    private static AccessRefusedException wrong(String claim, @Nullable Object found, String expected) {
        return new AccessRefusedException("the JWT's claim " + claim + " is "
                + (found == null ? "missing" : AccessRefusedException.quoted(found)) + ", expected " + expected);
    }

    /** Checks signatures against one version of the keys. */
    static final class Verifier {
        private final JWKSet keys;
        private final DefaultJWTProcessor<SecurityContext> signatures = new DefaultJWTProcessor<>();
        /** By the hash of the token; empty if the signature is wrong. Every call brings its token, and a signature takes long to verify. */
        private final SequencedMap<String, Optional<JWTClaimsSet>> remembered = new LinkedHashMap<>(16, 0.75f, true);

        private Verifier(JWKSet keys) {
            this.keys = keys;
            Set<JWSAlgorithm> algorithms = new HashSet<>(JWSAlgorithm.Family.RSA);
            algorithms.addAll(JWSAlgorithm.Family.EC);
            var selector = new JWSVerificationKeySelector<>(algorithms, new ImmutableJWKSet<>(keys));
            // Given the whole header, Nimbus would skip keys that do not repeat its optional certificate thumbprint.
            signatures.setJWSKeySelector((header, context) -> selector.selectJWSKeys(
                    new JWSHeader.Builder(header.getAlgorithm())
                            .keyID(header.getKeyID())
                            .build(),
                    context));
            signatures.setJWSTypeVerifier((type, _) -> {
                if (!isAccepted(type)) {
                    throw new BadJOSEException("wrong type");
                }
            });
            signatures.setJWTClaimsSetVerifier(null); // the claims are checked for each call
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
    }
}
