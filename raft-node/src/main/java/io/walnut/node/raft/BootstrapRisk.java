package io.walnut.node.raft;

import com.google.common.net.InetAddresses;
import java.nio.file.Files;
import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * Tells whether this member is configured so that, with an empty disk, it would help to bootstrap a new cluster in place of the running one.
 * Only a member that was started with data can know that: the configuration of the first start must allow a bootstrap, and may have been
 * changed since. Thread-safe.
 */
final class BootstrapRisk {
    /** Keeps the alarm from stopping a rolling restart that waits for all alarms to end. */
    private static final Duration GRACE = Duration.ofHours(1);

    private final boolean misconfigured;
    private final LongSupplier nanoTime;
    private final long startNanos;

    /** Must be called before the member creates its directory. */
    BootstrapRisk(RaftOptions options, LongSupplier nanoTime) {
        this.misconfigured = !options.seeds().joins()
                && options.peers().size() > 1
                && options.peers().stream().anyMatch(peer -> peer.id().equals(options.nodeId()))
                && !options.peers().stream().allMatch(peer -> isLoopback(peer.host()))
                && Files.isDirectory(options.groupDirectory());
        this.nanoTime = nanoTime;
        this.startNanos = nanoTime.getAsLong();
    }

    private static boolean isLoopback(String host) {
        return host.equals("localhost")
                || (InetAddresses.isInetAddress(host)
                        && InetAddresses.forString(host).isLoopbackAddress());
    }

    boolean exists() {
        return misconfigured && nanoTime.getAsLong() - startNanos >= GRACE.toNanos();
    }
}
