package io.walnut.cli;

import java.security.Security;

/** The cache for the addresses of host names in this process. */
final class AddressCache {
    private AddressCache() {}

    /**
     * Limits the cache to one second, and disables it for names that do not resolve. A restarted pod has another address, and the
     * name of a new pod often resolves only after others have asked for it. Names are looked up only when a connection is opened,
     * so this costs little. Has no effect after the first lookup of the process.
     */
    static void shorten() {
        // The system properties sun.net.inetaddr.* do not work, because the JDK's java.security file sets the negative
        // one and takes precedence.
        Security.setProperty("networkaddress.cache.ttl", "1");
        Security.setProperty("networkaddress.cache.negative.ttl", "0");
        // While lookups fail, members still reach each other at their last addresses.
        Security.setProperty("networkaddress.cache.stale.ttl", "3600");
    }
}
