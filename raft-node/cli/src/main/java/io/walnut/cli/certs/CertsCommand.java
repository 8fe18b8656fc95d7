package io.walnut.cli.certs;

import io.walnut.node.config.ConfigException;
import io.walnut.node.security.AccessFile;
import io.walnut.pem.Pem;
import io.walnut.text.Printable;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.bouncycastle.util.IPAddress;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut certs ...}. */
@Command(
        name = "certs",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        subcommands = {CertsCommand.Dev.class, CertsCommand.Token.class, CertsCommand.CheckAccess.class},
        description = "Make certificates for development and access tokens, and check access files.")
public final class CertsCommand implements Runnable {
    @Spec
    CommandSpec spec;

    @Override
    public void run() {
        throw new ParameterException(spec.commandLine(), "no command given; expected one of dev, token, check-access");
    }

    @Command(
            name = "dev",
            mixinStandardHelpOptions = true,
            description = {
                "Make a certificate authority for development, and certificates that last a year.",
                "Without options: for the nodes n1 to n3 and the admin 'admin'. Another run keeps the authority and renews what you name."
            })
    static final class Dev implements Callable<Integer> {
        /** Safe as the name of a directory, and short enough for a common name of 64 characters. */
        private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._@+-]{0,56}");

        private static final Pattern HOST =
                Pattern.compile("(\\*\\.)?([A-Za-z0-9-]{1,63}\\.)*(?!\\d+$)[A-Za-z0-9-]{1,63}");

        @Parameters(paramLabel = "DIR", description = "Gets ca.crt, ca.key and a directory for each name.")
        Path directory;

        @Option(
                names = "--node",
                paramLabel = "ID[=HOST,...]",
                description =
                        "A node, and the hosts by which clients reach it besides localhost (default: those that it had). '*' is for all nodes, in DIR/nodes.")
        List<String> nodes = new ArrayList<>();

        @Option(
                names = "--client",
                paramLabel = "NAME",
                description = "A client, which has the permissions that the access file gives it.")
        List<String> clients = new ArrayList<>();

        @Option(names = "--admin", paramLabel = "NAME", description = "An admin, who may do everything.")
        List<String> admins = new ArrayList<>();

        @Spec
        CommandSpec spec;

        private record Wanted(String who, List<String> hosts) {}

        @Override
        public Integer call() throws IOException {
            if (Files.exists(directory) && !Files.isDirectory(directory)) {
                throw wrong(directory + " is a file; expected a directory");
            }
            boolean usual = nodes.isEmpty() && clients.isEmpty() && admins.isEmpty();
            Map<Path, Wanted> all = new LinkedHashMap<>();
            for (String node : usual ? List.of("n1", "n2", "n3") : nodes) {
                String[] parts = node.split("=", 2);
                String name = parts[0].equals("*") ? "nodes" : parts[0];
                add(
                        all,
                        name,
                        new Wanted(
                                "peer:" + parts[0],
                                parts.length == 1 ? DevAuthority.hostsIn(directory.resolve(name)) : hosts(parts[1])));
            }
            for (String name : clients) {
                add(all, name, new Wanted("client:" + name, List.of()));
            }
            for (String name : usual ? List.of("admin") : admins) {
                add(all, name, new Wanted("admin:" + name, List.of()));
            }
            DevAuthority authority = DevAuthority.at(directory);
            PrintWriter out = spec.commandLine().getOut();
            for (var entry : all.entrySet()) {
                Wanted wanted = entry.getValue();
                out.println((authority.issue(entry.getKey(), wanted.who, wanted.hosts) + "  " + wanted.who + "  "
                                + String.join(",", wanted.hosts))
                        .stripTrailing());
            }
            out.println("Give each node its directory as tls.dir, and each client its directory as --tls-dir.");
            out.println("Keep " + directory.resolve("ca.key") + " to yourself: it can issue any certificate.");
            return 0;
        }

        private void add(Map<Path, Wanted> all, String name, Wanted wanted) throws IOException {
            if (List.of("ca.crt", "ca.key").contains(name)) {
                throw wrong("'" + name + "' is a file of the authority; choose another name");
            }
            if (!NAME.matcher(name).matches()) {
                throw wrong(
                        "'" + name
                                + "' cannot name a certificate; expected a name without its role: a letter or digit, then up to 56 of those or ._@+-");
            }
            if (all.put(directory.resolve(name), wanted) != null) {
                throw wrong("'" + name + "' is named twice; each certificate needs a name of its own");
            }
            // A service that reads this directory must not become an admin by accident.
            Path old = directory.resolve(name).resolve(Pem.CERTIFICATE_FILE);
            if (Files.exists(old)) {
                String subject = Pem.certificates(old)
                        .getFirst()
                        .getSubjectX500Principal()
                        .getName()
                        .replace("\\", "");
                if (!subject.equals("CN=" + wanted.who)) {
                    throw wrong(old + " is for " + subject + ", not for " + wanted.who
                            + "; choose another name, or delete it");
                }
            }
        }

        private List<String> hosts(String list) {
            List<String> hosts = Stream.concat(
                            Stream.of(list.split(",", -1)).map(String::strip), DevAuthority.LOOPBACK.stream())
                    .distinct()
                    .toList();
            for (String host : hosts) {
                if (!IPAddress.isValid(host) && !HOST.matcher(host).matches()) {
                    throw wrong(
                            "--node has the host '" + host + "'; expected a DNS name or an IP address, without a port");
                }
            }
            return hosts;
        }

        private ParameterException wrong(String message) {
            return new ParameterException(spec.commandLine(), message);
        }
    }

    @Command(
            name = "token",
            mixinStandardHelpOptions = true,
            description =
                    "Write a random access token to a new file, and print its line for 'tokens' in the access file.")
    static final class Token implements Callable<Integer> {
        private static final int RANDOM_BYTES = 32;

        @Parameters(index = "0", paramLabel = "WHO", description = "client:NAME or admin:NAME.")
        String who;

        @Parameters(index = "1", paramLabel = "FILE", description = "File for the token, readable only by you.")
        Path file;

        @Spec
        CommandSpec spec;

        @Override
        public Integer call() throws IOException, NoSuchAlgorithmException {
            if (!who.matches("(client|admin):[A-Za-z0-9*._@/:|+=-]{1,128}")) {
                throw new ParameterException(
                        spec.commandLine(), "WHO is '" + who + "'; expected client:NAME or admin:NAME");
            }
            if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
                throw new IOException(
                        file + " exists; write the token to a new file, and move it here once the nodes know it");
            }
            byte[] random = new byte[RANDOM_BYTES];
            new SecureRandom().nextBytes(random);
            String token = "walnut_" + HexFormat.of().formatHex(random);
            DevAuthority.replace(file, token + "\n");
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(token.getBytes(StandardCharsets.US_ASCII));
            spec.commandLine()
                    .getOut()
                    .printf(
                            "  - {who: \"%s\", sha256: \"%s\"}%n",
                            who, HexFormat.of().formatHex(hash));
            return 0;
        }
    }

    @Command(
            name = "check-access",
            mixinStandardHelpOptions = true,
            description = {
                "Check an access file and its key set, and print its rules and its fingerprint.",
                "Exit code 2: a node would not accept the file."
            })
    static final class CheckAccess implements Callable<Integer> {
        @Parameters(paramLabel = "FILE", description = "The access file.")
        Path file;

        @Spec
        CommandSpec spec;

        @Override
        public Integer call() {
            try {
                AccessFile.check(file).forEach(spec.commandLine().getOut()::println);
                return 0;
            } catch (ConfigException e) {
                spec.commandLine().getErr().println("walnut: " + Printable.of(String.valueOf(e.getMessage())));
                return spec.exitCodeOnInvalidInput();
            }
        }
    }
}
