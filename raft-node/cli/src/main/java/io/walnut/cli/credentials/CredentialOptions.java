package io.walnut.cli.credentials;

import io.walnut.client.Tls;
import io.walnut.client.Walnut;
import io.walnut.pem.Pem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that name certificates and tokens. They take only paths, because other users can see the arguments of a process. */
public final class CredentialOptions {
    private static final String DIR = "tls-dir";
    private static final String CA = "tls-ca";
    private static final String CERT = "tls-cert";
    private static final String KEY = "tls-key";
    private static final String TOKEN_FILE = "access-token-file";
    private static final String TOKEN = "access-token";
    private static final String LOGIN_FILE = "login-file";

    /** The settings that a context can have. */
    static final List<String> PATHS = List.of(DIR, CA, CERT, KEY, TOKEN_FILE, LOGIN_FILE);

    private static final Map<String, String> VARIABLES = Map.of(
            DIR,
            "WALNUT_CLIENT_TLS_DIR",
            CA,
            "WALNUT_CLIENT_TLS_CA",
            CERT,
            "WALNUT_CLIENT_TLS_CERT",
            KEY,
            "WALNUT_CLIENT_TLS_KEY",
            TOKEN_FILE,
            "WALNUT_ACCESS_TOKEN_FILE",
            TOKEN,
            "WALNUT_ACCESS_TOKEN",
            LOGIN_FILE,
            "WALNUT_LOGIN_FILE");

    @Option(
            names = "--" + DIR,
            paramLabel = "DIR",
            description = "Connect with TLS, using ca.crt and, if present, tls.crt and tls.key from here.")
    @Nullable
    String directory;

    @Option(
            names = "--" + CA,
            paramLabel = "FILE",
            description = "Connect with TLS and trust these CAs; 'system' for those of the JVM.")
    @Nullable
    String ca;

    @Option(names = "--" + CERT, paramLabel = "FILE", description = "Certificate to show to the nodes.")
    @Nullable
    String certificate;

    @Option(names = "--" + KEY, paramLabel = "FILE", description = "Key of that certificate.")
    @Nullable
    String key;

    @Option(names = "--" + TOKEN_FILE, paramLabel = "FILE", description = "File with an access token.")
    @Nullable
    String tokenFile;

    @Option(names = "--" + LOGIN_FILE, paramLabel = "FILE", description = "File with the line USER:PASSWORD.")
    @Nullable
    String loginFile;

    /** Returns the options that were given, by their names without dashes in front. */
    public Map<String, String> given() {
        List<@Nullable String> values = Arrays.asList(directory, ca, certificate, key, tokenFile, loginFile);
        Map<String, String> given = new LinkedHashMap<>();
        for (int i = 0; i < PATHS.size(); i++) {
            String value = values.get(i);
            if (value != null) {
                if (value.isBlank()) {
                    throw new IllegalArgumentException("--" + PATHS.get(i) + " is empty; expected a path");
                }
                given.put(PATHS.get(i), value);
            }
        }
        return given;
    }

    /** Returns the settings in the environment. An empty variable counts as unset. */
    public static Map<String, String> fromVariables(Map<String, String> environment) {
        Map<String, String> found = new HashMap<>();
        VARIABLES.forEach((setting, variable) -> found.put(setting, environment.getOrDefault(variable, "")));
        found.values().removeIf(String::isBlank);
        return found;
    }

    /**
     * Merges settings, of which earlier ones take precedence. A directory hides all later TLS settings. A token or a certificate hides
     * all later tokens, because a node would prefer them to the certificate.
     */
    public static Map<String, String> merge(List<Map<String, String>> sources) {
        Map<String, String> merged = new HashMap<>();
        for (Map<String, String> source : sources) {
            boolean hasTls = merged.containsKey(DIR);
            boolean hasIdentity = merged.containsKey(TOKEN)
                    || merged.containsKey(TOKEN_FILE)
                    || merged.containsKey(LOGIN_FILE)
                    || merged.containsKey(CERT)
                    || (hasTls && Files.exists(Path.of(merged.get(DIR), Pem.CERTIFICATE_FILE)));
            source.forEach((setting, value) -> {
                boolean isIdentity = setting.startsWith(TOKEN) || setting.equals(LOGIN_FILE);
                if (isIdentity ? !hasIdentity : !hasTls) {
                    merged.putIfAbsent(setting, value);
                }
            });
        }
        return merged;
    }

    /** Returns the settings as options. A token from the environment has none, and stays where it is. */
    public static List<String> asArguments(Map<String, String> settings) {
        return PATHS.stream()
                .filter(settings::containsKey)
                .map(setting -> "--" + setting + "=" + settings.get(setting))
                .toList();
    }

    /** Gives the settings to a client. Throws {@link IllegalArgumentException} if they do not fit together. */
    public static Walnut.Builder apply(Map<String, String> settings, Walnut.Builder client) {
        Optional<Tls> tls =
                Tls.fromSettings(settings.get(DIR), settings.get(CA), settings.get(CERT), settings.get(KEY));
        tls.ifPresent(client::tls);
        String token = settings.get(TOKEN);
        String file = settings.get(TOKEN_FILE);
        String login = settings.get(LOGIN_FILE);
        if (login != null) {
            if (token != null || file != null || tls.isEmpty()) {
                throw new IllegalArgumentException(
                        "a password needs TLS, and cannot be combined with an access token; give --login-file with --tls-ca or --tls-dir, and no token");
            }
            return logIn(Path.of(login), client);
        }
        if (token != null && file != null) {
            throw new IllegalArgumentException(
                    "WALNUT_ACCESS_TOKEN and WALNUT_ACCESS_TOKEN_FILE are both set; unset one");
        }
        if ((token != null || file != null) && tls.isEmpty()) {
            throw new IllegalArgumentException(
                    "an access token is never sent without TLS; add --tls-ca or --tls-dir, or "
                            + (token != null ? "unset WALNUT_ACCESS_TOKEN" : "name no token file"));
        }
        if (file != null) {
            return client.accessTokenFile(Path.of(file));
        }
        return token == null ? client : client.accessToken(() -> token);
    }

    private static Walnut.Builder logIn(Path file, Walnut.Builder client) {
        List<String> lines;
        try {
            lines = Pem.text(file).lines().filter(line -> !line.isBlank()).toList();
        } catch (IOException e) {
            throw new IllegalArgumentException(String.valueOf(e.getMessage()), e);
        }
        String[] pair = lines.size() == 1 ? lines.getFirst().split(":", 2) : new String[0];
        if (pair.length != 2) {
            throw new IllegalArgumentException(file + " does not hold a login; expected the one line USER:PASSWORD");
        }
        return client.password(pair[0].strip(), pair[1]);
    }
}
