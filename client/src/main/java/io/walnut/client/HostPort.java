package io.walnut.client;

import java.net.IDN;
import java.net.InetAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.UnknownHostException;
import java.util.OptionalInt;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A network address, written as {@code host:port}. Clients and nodes parse all addresses with this class.
 *
 * <p>The host is a name, an IPv4 address, or an IPv6 address in brackets, with or without a zone ({@code [fe80::1%eth0]}). A name
 * may end with a dot. A name with letters outside ASCII is converted to its form in DNS ({@code xn--…}). If the port may be
 * omitted, an IPv6 address without a port needs no brackets.
 *
 * @param host the host; an IPv6 address is in brackets
 * @param port the port, 1 to 65535
 */
public record HostPort(String host, int port) {
    private static final int MAX_PORT = 65_535;
    private static final Pattern PORT = Pattern.compile("[0-9]{1,5}");
    private static final Pattern ZONE = Pattern.compile("[A-Za-z0-9._]+");
    private static final Pattern NUMERIC = Pattern.compile("[0-9.]+");
    private static final Pattern SCHEME = Pattern.compile("([A-Za-z][A-Za-z0-9+.-]*://).*");

    /**
     * Parses an address with a port.
     *
     * @throws IllegalArgumentException if the text is not an address, with a message that says what was expected
     */
    public static HostPort parse(String text) {
        return parse(text, OptionalInt.empty());
    }

    /**
     * Parses an address whose port may be omitted.
     *
     * @param defaultPort port of an address without one
     * @throws IllegalArgumentException if the text is not an address, with a message that says what was expected
     */
    public static HostPort parse(String text, int defaultPort) {
        return parse(text, OptionalInt.of(defaultPort));
    }

    private static HostPort parse(String text, OptionalInt defaultPort) {
        String address = text.strip();
        var scheme = SCHEME.matcher(address);
        if (scheme.matches()) {
            throw new IllegalArgumentException("expected host:port, without '" + scheme.group(1) + "'");
        }
        if (address.indexOf('/') >= 0) {
            throw new IllegalArgumentException(
                    "expected host:port, without '" + address.substring(address.indexOf('/')) + "'");
        }
        boolean bracketed = address.startsWith("[");
        if (!bracketed && address.indexOf(':') != address.lastIndexOf(':')) {
            return withoutBrackets(address, defaultPort);
        }
        int afterHost = bracketed ? address.indexOf(']') + 1 : address.indexOf(':');
        String host = afterHost < 0 || (bracketed && afterHost == 0) ? address : address.substring(0, afterHost);
        String rest = address.substring(host.length());
        if (host.isEmpty() || (!rest.isEmpty() && !rest.startsWith(":")) || (rest.isEmpty() && defaultPort.isEmpty())) {
            throw new IllegalArgumentException("expected host:port");
        }
        return new HostPort(
                bracketed ? ipv6(host) : name(host), rest.isEmpty() ? defaultPort.getAsInt() : port(rest.substring(1)));
    }

    /**
     * Parses an IPv6 address without brackets and port. Refuses one like {@code ::1:7420}: it is a valid address without a port,
     * but is more likely meant as port 7420 of {@code ::1}.
     */
    private static HostPort withoutBrackets(String address, OptionalInt defaultPort) {
        int last = address.lastIndexOf(':');
        boolean mayHavePort = isIpv6(address.substring(0, last))
                && PORT.matcher(address.substring(last + 1)).matches();
        if (defaultPort.isEmpty() || mayHavePort) {
            throw new IllegalArgumentException(
                    "expected host:port; an IPv6 address is written in brackets: [address]:port");
        }
        return new HostPort(ipv6("[" + address + "]"), defaultPort.getAsInt());
    }

    private static int port(String text) {
        int port = PORT.matcher(text).matches() ? Integer.parseInt(text) : 0;
        if (port < 1 || port > MAX_PORT) {
            throw new IllegalArgumentException("expected host:port with a port from 1 to " + MAX_PORT);
        }
        return port;
    }

    private static String ipv6(String host) {
        int zone = host.indexOf('%');
        // Checked without the zone, because its network interface may not exist on this machine.
        if (!isIpv6(host.substring(1, zone < 0 ? host.length() - 1 : zone))) {
            throw new IllegalArgumentException("'" + host + "' is not an IPv6 address in brackets");
        }
        if (zone > 0
                && !ZONE.matcher(host.substring(zone + 1, host.length() - 1)).matches()) {
            throw new IllegalArgumentException("'" + host
                    + "' has a zone that cannot be used; expected one like %eth0, or the interface's number, like %2");
        }
        return host;
    }

    private static boolean isIpv6(String text) {
        try {
            // Text in brackets is never looked up in DNS.
            InetAddress unused = InetAddress.getByName("[" + text + "]");
            return true;
        } catch (UnknownHostException e) {
            return false;
        }
    }

    /** Returns the ASCII form of a name. Refuses names that are no hosts by RFC 2396, because gRPC does not resolve them. */
    private static String name(String host) {
        try {
            // IDN would load its Unicode tables.
            String ascii = NUMERIC.matcher(host).matches() ? host : IDN.toASCII(host);
            if (new URI("//" + ascii).getHost() != null) {
                return ascii;
            }
        } catch (IllegalArgumentException | URISyntaxException e) {
            throw notAHost(host, e);
        }
        throw notAHost(host, null);
    }

    private static IllegalArgumentException notAHost(String host, @Nullable Throwable cause) {
        if (NUMERIC.matcher(host).matches()) {
            return new IllegalArgumentException("'" + host + "' is not an IPv4 address, like 192.0.2.1", cause);
        }
        return new IllegalArgumentException(
                "'" + host
                        + "' is not a host name; expected letters, digits, dashes and dots (no underscores), where the"
                        + " last part begins with a letter",
                cause);
    }

    /** Returns the address as {@code host:port}. */
    @Override
    public String toString() {
        return host + ":" + port;
    }
}
