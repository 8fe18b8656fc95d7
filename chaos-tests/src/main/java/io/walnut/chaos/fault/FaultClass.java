package io.walnut.chaos.fault;

import java.util.Locale;

/**
 * The kinds of things that can happen to a cluster. The scorecard has a row for each, even if no fault covers it yet, so none may
 * be removed.
 */
public enum FaultClass {
    KILL_ONE("one node is killed"),
    KILL_LEADER_STORM("each new leader is killed soon after its election"),
    KILL_MAJORITY("a majority of the nodes, or all, are killed at once"),
    PAUSE("a process is suspended and later continues"),
    PARTITION("the cluster splits into parts that cannot reach each other"),
    PARTITION_LEADER("the leader cannot reach anybody"),
    PARTITION_OVERLAPPING("each node reaches a majority, but not the same one: ring, bridge"),
    PARTITION_ONE_WAY("a link fails in one direction"),
    PARTITION_CLIENTS("clients reach a node that its peers cannot reach, or the reverse"),
    LOSS("packets are lost"),
    DELAY("packets arrive late or out of order"),
    BANDWIDTH("a link is slow"),
    DUPLICATION("messages arrive twice"),
    WIRE_CORRUPTION("bytes change on the way"),
    RESET("connections are reset"),
    CLOCK_JUMP("a wall clock jumps"),
    CLOCK_SKEW("wall clocks run at different rates"),
    DISK_FULL("a disk is full"),
    WRITE_ERROR("a write fails"),
    READ_ERROR("a read fails"),
    SYNC_ERROR("a sync fails once, and the next one succeeds"),
    SLOW_DISK("syncs take long"),
    HUNG_DISK("a sync does not return for a long time"),
    LYING_DISK("syncs succeed without doing anything, and then the power is cut"),
    POWER_CUT_ONE("one node loses its power"),
    POWER_CUT_ALL("a majority of the nodes, or all, lose their power at once"),
    TORN_WRITE("a power cut leaves half of the last write"),
    BIT_ROT_LOG("a bit flips in a log segment"),
    BIT_ROT_VOTE("a bit flips in the file with term and vote"),
    BIT_ROT_SNAPSHOT("a bit flips in a snapshot"),
    BIT_ROT_METADATA("a bit flips in a manifest or another small file"),
    FILE_TRUNCATED("the end of a file is missing"),
    FILE_LOST("a file is missing"),
    FILE_SWAPPED("two files are swapped, or an older version returns"),
    DISK_LOST("a node loses its whole disk"),
    MEMBERSHIP("nodes join and leave the cluster"),
    LEADERSHIP("leadership is transferred again and again"),
    SNAPSHOT_INSTALL("a node returns after the log entries that it needs are gone"),
    ROLLING_RESTART("the nodes are restarted one after another"),
    UPGRADE("nodes of two versions run together"),
    MEMORY("a process runs out of memory"),
    DESCRIPTORS("a process runs out of file descriptors"),
    CONNECTIONS("a node is flooded with connections"),
    MALFORMED("a node receives bytes that are not a request"),
    REFUSED_CLIENTS("clients connect that are not allowed to"),
    TERMINATION("a process is stopped in the middle of its work"),
    OBJECT_STORE("the object store is slow, fails, or answers wrongly"),
    ARCHIVING_LEADER("the leader is killed or deposed between two steps of archiving");

    private final String text;

    FaultClass(String text) {
        this.text = text;
    }

    /** Returns the name that stands for this class in lists, ledgers and other files. */
    public String id() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Returns a description. */
    public String text() {
        return text;
    }
}
