package io.walnut.cli.credentials;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.client.Walnut;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The file with the names of clusters. People edit it too, so changes keep its comments and its order. Mistakes in the file and in
 * arguments are thrown as {@link IllegalArgumentException}.
 *
 * <pre>
 * staging = host1:7420,host2:7420   # a comment
 * staging:tls-dir = /etc/walnut/alice
 * current = staging
 * </pre>
 */
public final class Contexts {
    private static final String CURRENT = "current";
    private static final Pattern NAME = Pattern.compile("[\\p{L}\\p{N}][\\p{L}\\p{N}._-]{0,63}");
    private static final Pattern ENTRY = Pattern.compile(
            "(" + NAME + "(?::(?:" + String.join("|", CredentialOptions.PATHS) + "))?)\\s*=\\s*([\"']?)(.*)\\2");
    private static final int MAX_BYTES = 1 << 20;

    private final Path file;
    private final List<Line> lines = new ArrayList<>();

    /** A blank line or a comment has an empty name. */
    private record Line(String name, String value, String text) {}

    private Contexts(Path file) {
        this.file = file;
    }

    public static Path usualFile() {
        String config = System.getenv().getOrDefault("XDG_CONFIG_HOME", "");
        String home = System.getenv().getOrDefault("HOME", System.getProperty("user.home"));
        return (config.isEmpty() ? Path.of(home, ".config") : Path.of(config)).resolve("walnut/contexts");
    }

    /** Reads the file. One that is missing has no contexts. */
    public static Contexts read(Path file) throws IOException {
        Contexts contexts = new Contexts(file);
        if (Files.exists(file)) {
            if (!Files.isRegularFile(file) || Files.size(file) > MAX_BYTES) {
                throw new IllegalArgumentException(file + " is not a text file of at most 1 MiB; move it away");
            }
            decode(Files.readAllBytes(file)).lines().forEach(contexts::parse);
        }
        return contexts;
    }

    /** Reads UTF-8 and what editors on Windows write instead. */
    private static String decode(byte[] bytes) {
        if (bytes.length > 1 && ((bytes[0] == -1 && bytes[1] == -2) || (bytes[0] == -2 && bytes[1] == -1))) {
            return new String(bytes, StandardCharsets.UTF_16);
        }
        String text = new String(bytes, UTF_8);
        return text.contains("\uFFFD")
                ? new String(bytes, Charset.forName("windows-1252"))
                : text.replace("\uFEFF", "");
    }

    private void parse(String text) {
        String content = text.split("#", 2)[0].replaceAll("\\h", " ").strip();
        if (content.isEmpty()) {
            lines.add(new Line("", "", text));
            return;
        }
        try {
            Matcher entry = ENTRY.matcher(content);
            if (!entry.matches() && content.matches(NAME + ":.*=.*")) { // not quoted, because it may be a token
                throw new IllegalArgumentException(
                        "unknown setting of a context; expected one of " + String.join(", ", CredentialOptions.PATHS));
            }
            if (!entry.matches()) {
                throw new IllegalArgumentException("found '" + content.replaceAll("\\p{Cntrl}", "?")
                        + "', expected NAME = HOST:PORT,... or current = NAME");
            }
            String name = entry.group(1).equalsIgnoreCase(CURRENT) ? CURRENT : entry.group(1);
            if (find(name).isPresent()) {
                throw new IllegalArgumentException("'" + name + "' is set twice; remove one of the lines");
            }
            lines.add(new Line(
                    name, name.equals(CURRENT) || name.contains(":") ? entry.group(3) : checked(entry.group(3)), text));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(file + ", line " + (lines.size() + 1) + ": " + e.getMessage(), e);
        }
    }

    private static String checked(String endpoints) {
        var _ = Walnut.builder().endpoints(endpoints);
        return endpoints.replaceAll("\\s", "");
    }

    private Optional<Line> find(String name) {
        return lines.stream().filter(line -> line.name.equals(name)).findFirst();
    }

    /** Returns the endpoints of each context, in the order of the file. */
    public Map<String, String> all() {
        Map<String, String> all = new LinkedHashMap<>();
        lines.forEach(line -> all.put(line.name, line.value));
        all.remove("");
        all.remove(CURRENT);
        all.keySet().removeIf(name -> name.contains(":"));
        return all;
    }

    public String endpoints(String name) {
        Map<String, String> all = all();
        String endpoints = all.get(name);
        if (endpoints == null) {
            throw new IllegalArgumentException("no context '" + name + "' in " + file
                    + (all.isEmpty() ? "" : ", which has " + String.join(", ", all.keySet()))
                    + "; add it with 'walnut context set'");
        }
        return endpoints;
    }

    public Optional<String> current() {
        return find(CURRENT).map(Line::value).filter(name -> !name.isEmpty());
    }

    public void set(String name, String endpoints) {
        if (!NAME.matcher(name).matches() || name.equalsIgnoreCase(CURRENT)) {
            throw new IllegalArgumentException(
                    "'" + name
                            + "' cannot name a context; expected 1 to 64 letters, digits, '.', '_' and '-', other than 'current'");
        }
        put(name, checked(endpoints));
    }

    /** Returns the paths of a context's credentials. Relative ones begin at the directory of the file. */
    public Map<String, String> credentials(String name) {
        Map<String, String> paths = new LinkedHashMap<>();
        for (String setting : CredentialOptions.PATHS) {
            find(name + ":" + setting)
                    .ifPresent(line -> paths.put(setting, absolute(file.resolveSibling(""), setting, line.value)));
        }
        return paths;
    }

    /** Replaces all credentials of a context. */
    public void setCredentials(String name, Map<String, String> paths) {
        lines.removeIf(line -> line.name.startsWith(name + ":"));
        paths.forEach((setting, given) -> {
            String path = absolute(Path.of(""), setting, given);
            if (path.matches("(?s).*([#\\v\\h&&[^ ]].*| )")) {
                throw new IllegalArgumentException("a context cannot hold the path '" + path
                        + "'; expected no '#', and no white space but spaces inside it");
            }
            put(name + ":" + setting, path);
        });
    }

    private static String absolute(Path base, String setting, String path) {
        return setting.equals("tls-ca") && path.equals("system")
                ? path
                : base.resolve(path).toAbsolutePath().toString();
    }

    public void use(String name) {
        String _ = endpoints(name);
        put(CURRENT, name);
    }

    public void useNone() {
        find(CURRENT).ifPresent(lines::remove);
    }

    public void remove(String name) {
        String _ = endpoints(name);
        lines.removeIf(line -> line.name.equals(name) || line.name.startsWith(name + ":"));
        if (current().equals(Optional.of(name))) {
            useNone();
        }
    }

    private void put(String name, String value) {
        Optional<Line> old = find(name);
        String comment = old.map(Line::text)
                .filter(text -> text.contains("#"))
                .map(text -> "  " + text.substring(text.indexOf('#')))
                .orElse("");
        Line line = new Line(name, value, name + " = " + value + comment);
        old.ifPresentOrElse(found -> lines.set(lines.indexOf(found), line), () -> lines.add(line));
    }

    /** Replaces the file atomically, or the file that it links to. Like every temporary file, it gets mode 0600. */
    public void save() throws IOException {
        Path target = Files.exists(file) ? file.toRealPath() : file.toAbsolutePath();
        Path fresh = Files.createTempFile(
                Files.createDirectories(Objects.requireNonNull(target.getParent())), "contexts", ".new");
        try {
            Files.write(
                    fresh, lines.stream().map(Line::text).toList(), StandardOpenOption.WRITE, StandardOpenOption.SYNC);
            Files.move(fresh, target, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(fresh);
        }
    }
}
