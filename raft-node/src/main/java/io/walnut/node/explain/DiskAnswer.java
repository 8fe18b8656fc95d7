package io.walnut.node.explain;

import io.walnut.client.ClusterStatus;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** Says what takes the members' disks, and when that space is freed. */
final class DiskAnswer {
    private DiskAnswer() {}

    static Answer of(ClusterView now) {
        List<String> reasons = new ArrayList<>();
        now.ids().forEach(id -> reasons.addAll(now.diskProblems(id)));
        List<String> failing =
                now.ids().stream().filter(id -> !now.diskProblems(id).isEmpty()).toList();
        now.answers()
                .forEach((id, member) -> reasons.add(member.disk()
                        .map(disk -> use(id, disk))
                        .orElse(id
                                + " does not report the use of its disk; it is starting, or runs an older version")));
        now.answers().values().stream()
                .max(Comparator.comparingLong(ClusterStatus::appliedIndex))
                .flatMap(ClusterStatus::disk)
                .ifPresent(disk -> addLogs(disk, reasons));
        return new Answer(
                failing.isEmpty(),
                failing.isEmpty()
                        ? "all disks work and have free space"
                        : "needs attention: " + String.join(", ", failing),
                reasons);
    }

    private static String use(String id, ClusterStatus.Disk disk) {
        var text = new StringBuilder(
                id + " has " + size(disk.walBytes()) + " in segments and " + size(disk.freeBytes()) + " free");
        ClusterStatus.Contents sealed = disk.contents();
        long measured = sealed.liveBytes() + sealed.deadBytes() + sealed.paddingBytes();
        if (measured > 0) {
            text.append(
                    "; about %s are live, %s dead and %s padding, and %s are new or in the active segment, beside which an empty one is kept ready"
                            .formatted(
                                    size(sealed.liveBytes()),
                                    size(sealed.deadBytes()),
                                    size(sealed.paddingBytes()),
                                    size(Math.max(0, disk.walBytes() - disk.unneededBytes() - measured))));
        }
        if (disk.unneededBytes() > 0) {
            text.append("; no log needs " + size(disk.unneededBytes()) + ", which later snapshots release");
        }
        if (sealed.dueBytes() > 0) {
            text.append("; the cleaner begins to free " + size(sealed.dueBytes()) + " within a minute");
        }
        if (sealed.reclaimableBytes() > sealed.dueBytes()) {
            text.append("; " + size(sealed.reclaimableBytes() - sealed.dueBytes())
                    + " are freed when more has collected, or by 'walnut cluster clean'");
        }
        if (sealed.recovery().backupBytes() > 0) {
            text.append("; " + size(sealed.recovery().backupBytes())
                    + " stay whole for the next backup, unless space runs short");
        }
        return text.toString();
    }

    private static void addLogs(ClusterStatus.Disk disk, List<String> reasons) {
        if (!disk.contents().largestLogs().isEmpty()) {
            reasons.add(disk.contents().largestLogs().stream()
                    .map(log -> "'" + log.name() + "' " + size(log.bytes()))
                    .collect(Collectors.joining(", ", "the largest logs, without archived records: ", "")));
        }
        ClusterStatus.ForRecovery kept = disk.contents().recovery();
        if (kept.deletedLogs() > 0) {
            reasons.add("deleted logs and topics that can be brought back: " + kept.deletedLogs() + ", with "
                    + size(kept.deletedBytes())
                    + "; 'walnut log ls --deleted' lists them, and 'walnut log purge' frees their space now");
        }
        reasons.add(
                disk.oldestLog().isEmpty()
                        ? "no log has records, or the log with the oldest one is deleted, or is hidden from you by your permissions or http.console"
                        : "log '" + disk.oldestLog()
                                + "' keeps the oldest segment that is needed, and the cleaner shrinks a segment once a third of it is dead or padding; to free more space, trim logs or limit them with 'walnut log alter'");
    }

    private static String size(long bytes) {
        int unit = bytes >= 1L << 30 ? 3 : bytes >= 1L << 20 ? 2 : 1;
        return String.format(Locale.ROOT, "%.1f %ciB", bytes / Math.pow(1024, unit), " KMG".charAt(unit));
    }
}
