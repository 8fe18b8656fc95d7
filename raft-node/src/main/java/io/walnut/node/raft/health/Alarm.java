package io.walnut.node.raft.health;

import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A problem of one member that is reported to the whole cluster.
 *
 * @param cleared whether an operator has silenced it
 */
public record Alarm(String node, Kind kind, long sinceMs, boolean cleared) {
    /** The positions are part of the peer protocol: add only at the end. */
    public enum Kind {
        NO_SPACE("the disk is full; add disk space, or trim or remove logs"),
        DAMAGE(
                "the log has damaged or missing entries that are not repaired; keep all members running, and see 'walnut cluster damage'"),
        LOST_RECORDS("no member has a good copy of some records; restore a backup, or accept the loss"),
        SLOW_DISK("the disk hangs or is much slower than the others; check the device"),
        CLOCK("the clock differs from the others by more than 5 s; check time synchronisation"),
        LAGGING("the member is more than 10 s behind; run 'walnut explain why-lagging'"),
        UNREACHABLE(
                "the member does not answer the leader; start it, or check its disk and the network to its peer port"),
        SECURITY(
                "the access file differs from another member's, credentials cannot be reloaded, or a certificate is expiring; see the member's log"),
        FUTURE_TIME(
                "the time of the logs is more than a minute ahead of the clocks, so records do not age; start and upgrade all members, and check their clocks"),
        HEAP(
                "logs, cursors and producers take over 80 % of their share of the heap, and more will be refused; delete unused ones, or raise WALNUT_HEAP"),
        ARCHIVE(
                "the store at tier.location fails, does not answer or is not configured, so records stay on the disks and archived ones cannot be read, or its packs are not erased in time; see the member's log"),
        ARCHIVE_DAMAGE("the store at tier.location lacks a pack or returns wrong bytes; see 'walnut cluster damage'"),
        ARCHIVE_SHARED(
                "another copy of the cluster's data directories has used tier.location, so no pack is deleted; see 'walnut cluster archive'"),
        ERASURE(
                "removed records may stay in the member's files for longer than storage.erase-within allows; see the member's log"),
        SHARED_MACHINE(
                "so many voters run on the member's machine that its failure would stop the cluster; move one of them"),
        SHARED_ZONE(
                "so many voters run in the member's zone that its failure would stop the cluster; spread them over three zones"),
        MAY_BOOTSTRAP(
                "with an empty disk, the member could help to bootstrap a new, empty cluster; set cluster.join to always, and restart it");

        private final String advice;

        Kind(String advice) {
            this.advice = advice;
        }

        public String advice() {
            return advice;
        }

        @SuppressWarnings("EnumOrdinal")
        public int bit() {
            return 1 << ordinal();
        }

        public static Optional<Kind> named(String name) {
            return Stream.of(values())
                    .filter(kind -> kind.toString().equalsIgnoreCase(name))
                    .findFirst();
        }

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    public boolean is(String otherNode, Kind otherKind) {
        return kind == otherKind && node.equals(otherNode);
    }
}
