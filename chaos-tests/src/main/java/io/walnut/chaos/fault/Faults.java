package io.walnut.chaos.fault;

import io.walnut.chaos.fault.disk.DiskFullFault;
import io.walnut.chaos.fault.disk.DiskLostFault;
import io.walnut.chaos.fault.disk.DiskUsedUpFault;
import io.walnut.chaos.fault.disk.FileFault;
import io.walnut.chaos.fault.disk.FrozenDiskFault;
import io.walnut.chaos.fault.disk.LyingDiskFault;
import io.walnut.chaos.fault.disk.RewriteFault;
import io.walnut.chaos.fault.disk.StallAndPowerCutFault;
import io.walnut.chaos.fault.disk.SystemCallFault;
import io.walnut.chaos.fault.disk.TornWriteFault;
import io.walnut.chaos.fault.store.ArchiveFault;
import java.util.List;
import java.util.stream.Stream;

/** Lists all faults and finds them by name. */
public final class Faults {
    private Faults() {}

    /**
     * Returns new instances of all faults, for one run, because some remember what they have hit. The order is part of what a
     * seed means: a run draws from this list.
     */
    public static List<Fault> all() {
        return Stream.of(
                        StopFault.kills(),
                        LeaderStormFault.all(),
                        PauseFault.all(),
                        StopFault.terminations(),
                        RollingRestartFault.all(),
                        SnapshotInstallFault.all(),
                        PartitionFault.all(),
                        LinkFault.all(),
                        MessageFault.all(),
                        DiskFullFault.all(),
                        DiskUsedUpFault.all(),
                        FrozenDiskFault.all(),
                        StopFault.powerCuts(),
                        PowerCutAtElectionFault.all(),
                        TornWriteFault.all(),
                        LyingDiskFault.all(),
                        DiskLostFault.all(),
                        FileFault.all(),
                        RewriteFault.all(),
                        SystemCallFault.all(),
                        LimitFault.all(),
                        TrafficFault.all(),
                        ClockFault.all(),
                        MembershipFault.all(),
                        UpgradeFault.all(),
                        ArchiveFault.all(),
                        StallAndPowerCutFault.all())
                .flatMap(List::stream)
                .toList();
    }

    /**
     * Returns the faults with these names. A name also stands for all faults that begin with it and a dash, such as {@code kill}.
     *
     * @throws IllegalArgumentException if a name stands for no fault
     */
    public static List<Fault> named(List<String> names) {
        List<Fault> all = all();
        return names.stream()
                .flatMap(name -> matching(all, name).stream())
                .distinct()
                .toList();
    }

    /** Returns whether the name, as in {@link #named}, stands for this fault. */
    public static boolean isNamed(String fault, String name) {
        return fault.equals(name) || fault.startsWith(name + "-");
    }

    private static List<Fault> matching(List<Fault> all, String name) {
        List<Fault> found =
                all.stream().filter(fault -> isNamed(fault.name(), name)).toList();
        if (found.isEmpty()) {
            throw new IllegalArgumentException("no fault '" + name + "'; there are "
                    + all.stream().map(Fault::name).toList());
        }
        return found;
    }
}
