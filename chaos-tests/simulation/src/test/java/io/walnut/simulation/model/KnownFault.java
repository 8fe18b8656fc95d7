package io.walnut.simulation.model;

import com.google.common.base.Splitter;
import java.util.List;
import java.util.stream.Stream;

/** A fault of the product that a rule would find. Whoever fixes it deletes its constant, which switches the rule on. */
public enum KnownFault {
    /** The cleaner drops entries without records, which a restore to a point between two backups needs. */
    QUEUE_TRAFFIC_DEFEATS_RESTORE_LOG;

    /** Returns false, unless {@code -Dwalnut.fixed} lists this fault. */
    public boolean isFixed() {
        return listed().contains(name());
    }

    /** Throws if {@code -Dwalnut.fixed} has a name that is not that of a fault. */
    public static void checkListed() {
        List<String> names = Stream.of(values()).map(Enum::name).toList();
        for (String name : listed()) {
            if (!names.contains(name)) {
                throw new IllegalArgumentException("walnut.fixed has '" + name + "', expected some of " + names);
            }
        }
    }

    private static List<String> listed() {
        return Splitter.on(',').omitEmptyStrings().splitToList(System.getProperty("walnut.fixed", ""));
    }
}
