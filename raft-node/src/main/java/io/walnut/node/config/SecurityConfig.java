package io.walnut.node.config;

import io.walnut.pem.Pem;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Who gets into a node, and how many.
 *
 * @param tls empty for plaintext
 * @param exposed whether the node listens in plaintext on an address other than loopback
 * @param connections most connections of clients
 * @param connectionCalls most open calls of one connection
 */
public record SecurityConfig(
        Optional<TlsFiles> tls,
        boolean exposed,
        Optional<Path> accessFile,
        Optional<Path> auditFile,
        int connections,
        int connectionCalls) {
    /** PEM files. */
    public record TlsFiles(Path ca, Path certificate, Path key) {}

    static SecurityConfig of(Map<String, Found> values) throws ConfigException {
        Optional<TlsFiles> tls = tls(values);
        Optional<Path> access = NodeConfig.get(values, Settings.ACCESS_FILE);
        if (access.isPresent() && tls.isEmpty()) {
            throw new ConfigException(
                    "access.file is set, but without TLS anyone could read tokens or pose as a node; set tls.dir, too");
        }
        String host = NodeConfig.get(values, Settings.BIND_HOST);
        boolean exposed = tls.isEmpty() && isBeyondLoopback(host);
        boolean allowed = NodeConfig.get(values, Settings.ALLOW_PLAINTEXT);
        if (isNew(values) && exposed && !allowed) {
            throw new ConfigException(
                    "node.bind-host is " + host
                            + " and TLS is off, so anyone who reaches a port could read, change or delete any log;"
                            + " set tls.dir (see docs/operate/security.md), node.bind-host: 127.0.0.1, or tls.allow-plaintext: true");
        }
        Optional<Path> audit = NodeConfig.get(values, Settings.AUDIT_FILE);
        if (audit.equals(Optional.of(Path.of("auto")))) {
            audit = tls.isEmpty()
                    ? Optional.empty()
                    : Optional.of(NodeConfig.get(values, Settings.DATA_DIR).resolve("audit.log"));
        }
        return new SecurityConfig(
                tls,
                exposed,
                access,
                audit,
                NodeConfig.get(values, Settings.CONNECTIONS),
                NodeConfig.get(values, Settings.CONNECTION_CALLS));
    }

    private static boolean isNew(Map<String, Found> values) throws ConfigException {
        return NodeConfig.get(values, Settings.VERSION) > 1
                || Settings.ADDED_LATER.stream().map(Setting::key).anyMatch(values::containsKey);
    }

    private static Optional<TlsFiles> tls(Map<String, Found> values) throws ConfigException {
        for (var setting : List.of(Settings.TLS_DIR, Settings.TLS_CA, Settings.TLS_CERT, Settings.TLS_KEY)) {
            if (NodeConfig.get(values, setting).isPresent()) {
                return Optional.of(new TlsFiles(
                        file(values, Settings.TLS_CA, Pem.CA_FILE),
                        file(values, Settings.TLS_CERT, Pem.CERTIFICATE_FILE),
                        file(values, Settings.TLS_KEY, Pem.KEY_FILE)));
            }
        }
        return Optional.empty();
    }

    private static Path file(Map<String, Found> values, Setting<Optional<Path>> setting, String name)
            throws ConfigException {
        Optional<Path> directory = NodeConfig.get(values, Settings.TLS_DIR);
        Path file = NodeConfig.get(values, setting)
                .or(() -> directory.map(path -> path.resolve(name)))
                .orElseThrow(() -> new ConfigException(
                        setting.key() + " is missing; TLS needs tls.dir, or all of tls.ca, tls.cert and tls.key"));
        if (file.toString().contains("-----BEGIN")) { // later messages would quote it
            throw new ConfigException(setting.key() + ": found the contents of a PEM file, expected its path");
        }
        return file;
    }

    private static boolean isBeyondLoopback(String host) {
        try {
            return !InetAddress.getByName(host).isLoopbackAddress();
        } catch (UnknownHostException e) {
            return true;
        }
    }
}
