package io.walnut.node.security;

import io.walnut.node.config.ConfigException;
import io.walnut.node.config.Found;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.YamlFile;
import io.walnut.text.Printable;
import io.walnut.wal.logs.LogName;
import java.io.IOException;
import java.math.BigInteger;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Parses the access file, which docs/operate/security.md describes. */
public final class AccessFile {
    /** An entry, and a field of it. A list of values may also be a single value. */
    private static final Pattern KEY =
            Pattern.compile("((?:rights|tokens|revoked)\\[\\d+]|jwt|revoked)(?:\\.([\\w-]+))?(?:\\[\\d+])?");

    private static final String SERIAL = "serial:";

    private final Map<Principal, List<AccessRules.Grant>> grants = new HashMap<>();
    private final Map<String, Principal> tokens = new HashMap<>();
    private final Set<Principal> revoked = new HashSet<>();
    private final Set<BigInteger> revokedSerials = new HashSet<>();

    private record Entry(String name, Found first, Map<String, List<Found>> fields) {
        Entry with(String... known) throws ConfigException {
            for (var field : fields.entrySet()) {
                if (!List.of(known).contains(field.getKey())) {
                    throw error(
                            field.getValue().getFirst(),
                            name + ": found "
                                    + (field.getKey().isEmpty() ? "a value" : "the key '" + field.getKey() + "'")
                                    + ", expected "
                                    + (known[0].isEmpty()
                                            ? "a list of values like \"admin:alice\""
                                            : "the keys " + String.join(", ", known)));
                }
            }
            return this;
        }

        List<Found> all(String field) throws ConfigException {
            List<Found> values = fields.get(field);
            if (values == null) {
                throw error(first, name + ": '" + field + "' is missing or empty");
            }
            return values;
        }

        Found one(String field) throws ConfigException {
            if (all(field).size() > 1) {
                throw error(first, name + "." + field + ": found a list, expected one value");
            }
            return all(field).getFirst();
        }
    }

    private AccessFile() {}

    /** Reads a file as a starting node does, and returns its rules in words, and then its fingerprint. */
    public static List<String> check(Path file) throws ConfigException {
        return check(file, null);
    }

    /** Checks a node's access file, also against its certificate. A fault of the certificate itself is left to {@link Certificates#check}. */
    public static List<String> check(NodeConfig config, Instant now) throws ConfigException {
        return check(config.security().accessFile().orElseThrow(), Certificates.ifValid(config, now));
    }

    private static List<String> check(Path file, @Nullable Certificates own) throws ConfigException {
        try {
            AccessRules rules = read(file, UnaryOperator.identity(), null);
            if (own != null) {
                own.requireSharedNotRevoked(rules.revokedSerials(), file);
            }
            return Stream.concat(rules.lines().stream(), Stream.of("fingerprint " + rules.fingerprint()))
                    .map(Printable::of)
                    .toList();
        } catch (IOException e) {
            throw new ConfigException(String.valueOf(e.getMessage()));
        }
    }

    /** See {@link io.walnut.reload.Reloading.Loader}. */
    static AccessRules read(Path file, UnaryOperator<Path> watch, @Nullable AccessRules previous) throws IOException {
        AccessFile parsed = new AccessFile();
        Jwts jwts = null;
        try {
            for (Entry entry : entries(YamlFile.readAccessFile(watch.apply(file)))) {
                if (entry.name.startsWith("rights")) {
                    parsed.grant(entry.with("who", "logs", "verbs"));
                } else if (entry.name.startsWith("tokens")) {
                    parsed.token(entry.with("who", "sha256"));
                } else if (entry.name.startsWith("revoked")) {
                    parsed.revoke(entry.with("").all(""));
                } else {
                    jwts = jwts(
                            entry.with("keys", "ca", "issuer", "audience"),
                            name -> watch.apply(file.resolveSibling(name)),
                            previous);
                }
            }
        } catch (ConfigException | InvalidPathException e) {
            throw new IOException(e.getMessage(), e);
        }
        return new AccessRules(parsed.grants, parsed.tokens, jwts, parsed.revoked, parsed.revokedSerials);
    }

    /** @param files resolves the name of a file, and watches it */
    private static Jwts jwts(Entry entry, Function<String, Path> files, @Nullable AccessRules previous)
            throws ConfigException, IOException {
        Found keys = entry.one("keys");
        String issuer = entry.one("issuer").text();
        String audience = entry.one("audience").text();
        Found ca = entry.fields.containsKey("ca") ? entry.one("ca") : null;
        if (keys.text().contains("://")) {
            return Jwts.fromUrl(httpsUrl(keys), ca == null ? null : files.apply(ca.text()), issuer, audience, previous);
        }
        if (ca != null) {
            throw error(ca, "jwt.ca is used only if jwt.keys is a URL; remove it");
        }
        return Jwts.fromFile(files.apply(keys.text()), issuer, audience, previous);
    }

    /** Does not quote the text, which may have a password. */
    private static URI httpsUrl(Found keys) throws ConfigException {
        String expected = ", expected an https:// URL with a host and without a user name, or the path of a file";
        try {
            URI url = new URI(keys.text());
            if (!"https".equalsIgnoreCase(url.getScheme()) || url.getHost() == null || url.getUserInfo() != null) {
                throw error(keys, "jwt.keys: found another kind of URL" + expected);
            }
            return url;
        } catch (URISyntaxException e) {
            throw error(keys, "jwt.keys: found a malformed URL" + expected);
        }
    }

    private static Collection<Entry> entries(Map<String, Found> values) throws ConfigException {
        Map<String, Entry> entries = new LinkedHashMap<>();
        for (var value : values.entrySet()) {
            Matcher key = KEY.matcher(value.getKey());
            if (!key.matches()) {
                throw error(
                        value.getValue(),
                        "unknown key " + AccessRefusedException.quoted(value.getKey())
                                + "; expected the lists rights, tokens and revoked, or the mapping jwt");
            }
            entries.computeIfAbsent(key.group(1), name -> new Entry(name, value.getValue(), new LinkedHashMap<>()))
                    .fields
                    .computeIfAbsent(Objects.requireNonNullElse(key.group(2), ""), _ -> new ArrayList<>())
                    .add(value.getValue());
        }
        return entries.values();
    }

    private void grant(Entry entry) throws ConfigException {
        Set<Permission> permissions = EnumSet.noneOf(Permission.class);
        Set<Permission> grantable = EnumSet.allOf(Permission.class);
        grantable.removeIf(permission -> permission == Permission.ADMIN || permission.inFile() != permission);
        for (Found granted : entry.all("verbs")) {
            permissions.add(grantable.stream()
                    .filter(permission -> permission.name().equalsIgnoreCase(granted.text()))
                    .findFirst()
                    .orElseThrow(() -> found(granted, "one of " + grantable)));
        }
        List<AccessRules.Grant> given = new ArrayList<>();
        if (permissions.stream().anyMatch(Permission::isOnLogs)) {
            if (!permissions.equals(Set.of(Permission.WEBHOOK))) {
                permissions.addAll(List.of(Permission.DESCRIBE, Permission.STATUS));
            }
            for (Found logs : entry.all("logs")) {
                given.add(new AccessRules.Grant(scope(logs), permissions));
            }
        } else {
            given.add(new AccessRules.Grant(Scope.ALL, permissions));
        }
        for (Found who : entry.all("who")) {
            Principal client = who.text().equals("anyone")
                    ? Principal.ANYONE
                    : principal(
                            who,
                            "client:NAME or anyone; admins have all permissions, and peers get none",
                            Principal.Role.CLIENT);
            grants.computeIfAbsent(client, _ -> new ArrayList<>()).addAll(given);
        }
    }

    private static Scope scope(Found logs) throws ConfigException {
        String text = logs.text();
        Scope scope =
                text.endsWith("*") ? new Scope(text.substring(0, text.length() - 1), true) : new Scope(text, false);
        boolean anyCharacters = text.startsWith(Scope.GROUPS) || text.startsWith(Scope.TRANSACTIONAL_IDS);
        if (!anyCharacters
                && LogName.problem(scope.isPrefix() ? scope.name() + "x" : text).isPresent()) {
            throw found(logs, "the name of a log, or a prefix that ends with *, such as orders/*");
        }
        return scope;
    }

    private void token(Entry entry) throws ConfigException {
        Found hash = entry.one("sha256");
        if (!hash.text().matches("\\p{XDigit}{64}")) { // not quoted, because it may be the token itself
            throw error(
                    hash,
                    "found " + hash.text().length()
                            + " characters, expected the 64 hexadecimal digits of the token's SHA-256, as 'walnut certs token' prints them");
        }
        Principal owner =
                principal(entry.one("who"), "client:NAME or admin:NAME", Principal.Role.CLIENT, Principal.Role.ADMIN);
        Principal other = tokens.put(hash.text().toLowerCase(Locale.ROOT), owner);
        if (other != null) {
            throw error(hash, "this token already belongs to " + other + "; list each token once");
        }
    }

    private void revoke(List<Found> list) throws ConfigException {
        for (Found one : list) {
            if (one.text().matches(SERIAL + "\\p{XDigit}[\\p{XDigit}:]{0,99}")) {
                revokedSerials.add(
                        new BigInteger(one.text().substring(SERIAL.length()).replace(":", ""), 16));
            } else {
                revoked.add(
                        principal(one, "client:NAME, admin:NAME, peer:NAME or serial:HEX", Principal.Role.values()));
            }
        }
    }

    /** Does not quote the text, because somebody may try to revoke a token by writing it here. */
    private static Principal principal(Found who, String expected, Principal.Role... roles) throws ConfigException {
        if (who.text().endsWith("*")) {
            throw found(who, "a whole name; there are no wildcards for names");
        }
        return Principal.parse(who.text())
                .filter(principal -> List.of(roles).contains(principal.role()))
                .orElseThrow(() -> error(who, "found a wrong role or name, expected " + expected));
    }

    private static ConfigException found(Found value, String expected) {
        return error(value, "found " + AccessRefusedException.quoted(value.text()) + ", expected " + expected);
    }

    private static ConfigException error(Found at, String message) {
        return new ConfigException(at.origin() + ": " + message);
    }
}
