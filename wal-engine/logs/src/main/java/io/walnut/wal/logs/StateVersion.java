package io.walnut.wal.logs;

import java.util.List;

/**
 * The version of the replicated state that each feature needs. Once a version is released, every command must have the same result in it
 * for ever, so a change of a result needs a constant with the next version.
 */
public final class StateVersion {
    /** Settings of logs, leases, named producers and atomic appends. */
    public static final int SETTINGS = 2;

    /** Batches may be in index files, and {@code Command.Retain} takes the place of {@code Command.Expire}. */
    public static final int INDEX_FILES = 3;

    /** Series of logs, which are Kafka's topics. */
    public static final int SERIES = 3;

    /** Transactions that span several commands. */
    public static final int TRANSACTIONS = 3;

    /** Idempotency keys, and conditions on keys. */
    public static final int KEY_CHECKS = 3;

    /** The index has the highest record time of each batch. */
    public static final int RECORD_TIMES = 3;

    /** Batches may be stored in Kafka's encoding. */
    public static final int KAFKA_BATCHES = 3;

    /** A log can be given the offsets of another one. */
    public static final int IMPORTS = 3;

    /** Records may be in an object store. */
    public static final int ARCHIVE = 3;

    /** A log may keep its newest records out of compactions. */
    public static final int COMPACTION_LAG = 3;

    /** Logs forget idle producers. */
    public static final int PRODUCER_EXPIRY = 3;

    /** Members may be standbys. A leader of an earlier release would turn a standby into a plain learner. */
    public static final int STANDBYS = 3;

    /** A program that is older than the state can neither open a member's directory nor connect to a member. */
    public static final int OLDER_RELEASES_REFUSED = 4;

    /** A compaction records how long readers may still need the deletes that it has passed. */
    public static final int DELETE_HOLDS = 4;

    /** A compaction is rejected if the compaction lag has been raised since it began. */
    public static final int LAG_CHECKS = 4;

    /** The attributes of a topic have more than Kafka's settings. Release 0.3.0 would refuse to alter such a topic. */
    public static final int TOPIC_DECLARATIONS = 4;

    /** Every leader records in the object store which pack ids it uses. */
    public static final int LINEAGE = 4;

    /** An expected offset and a first writer epoch take account of the records that a transaction hides. */
    public static final int HIDDEN_RECORDS = 4;

    /** A forgotten producer may continue its sequence, so logs need not keep the producers of finished transactions. */
    public static final int ANY_SEQUENCE = 4;

    /** A producer whose transaction has timed out may abort it, and ask for the next epoch. */
    public static final int TIMEOUT_RECOVERY = 4;

    /** A deleted log with archived records stays in the images for a while. */
    public static final int DELETED_LOGS = 4;

    /** Segments may have reduced entries, and segments and packs may have batches without their dead records. */
    public static final int REDUCED_ENTRIES = 4;

    /** Extents may be in pages instead of the heap. */
    public static final int ARCHIVE_PAGES = 4;

    /** Backups store packs whole. Until then, release 0.3.0 must be able to use the location after a rollback. */
    public static final int WHOLE_PACKS = 4;

    /** The attributes of a log may have its settings for web hooks, which a leader of release 0.3.0 would not apply. */
    public static final int WEB_HOOKS = 4;

    /** The state has users and ACLs. */
    public static final int ACCESS_TABLE = 4;

    /** The end of a transaction may begin the next epoch of its producer. */
    public static final int EPOCH_PER_TRANSACTION = 4;

    /** An entry may be larger than {@code limits.entry-size}. A follower of release 0.3.0 could not store it. */
    public static final int LARGE_BATCHES = 4;

    /** The leader applies the stored settings of Kafka's coordinators, which release 0.3.0 would ignore. */
    public static final int COORDINATOR_SETTINGS = 4;

    /** A cursor may be a queue. */
    public static final int QUEUES = 4;

    /** After an outage, the leader renews the locks of jobs, and their expiry uses no attempt. */
    public static final int LOCK_RENEWAL = 5;

    /** Web hooks may have a handshake, another response, and sources in the URL or a form, which release 0.4.0 would not apply. */
    public static final int WEB_HOOK_HANDSHAKES = 5;

    /** A transaction may be pinned to one connection of its producer. */
    public static final int PINNED_TRANSACTIONS = 5;

    /** A queue that allows one attempt delivers one job at a time, even to a take that was planned with other settings. */
    public static final int SINGLE_ATTEMPTS = 5;

    /** After the epoch of a producer was ended, a log does not forget that producer until the log has grown. */
    public static final int KEPT_RESOLVES = 5;

    /** Topics are stored, with their queues, cursors, keys and writer epoch. */
    public static final int STORED_TOPICS = 5;

    /** A topic remembers which values have been replaced by records that are gone. */
    public static final int SUPERSEDED_VALUES = 5;

    /** A deletion can be undone for a while. */
    public static final int SOFT_DELETES = 5;

    /** A restore keeps append times and the whole state of its logs, and publishes them with one command. */
    public static final int WHOLE_RESTORES = 5;

    /** The state knows the last backups, and members keep the entries since. */
    public static final int BACKUP_MARKS = 5;

    /** A log may index its keys without being compacted. Its archived batches then keep their place within their entry. */
    public static final int KEY_HISTORY = 5;

    /** A queue may be paused and may hold back retention, and a job may wait for its due time. */
    public static final int QUEUE_CONTROLS = 5;

    /** A restored topic cannot take the name of a partition, and no topic lacks a partition. */
    public static final int WHOLE_TOPICS = 6;

    /** A log stores where it ended when an undelete or a restore returned it. Under another name, its unnamed producers begin again. */
    public static final int RETURNED_LOGS = 6;

    /** An undelete renews the locks of jobs, and a lock that a restore has copied uses no attempt. */
    public static final int RETURNED_LOCKS = 6;

    /** Every member can skip an entry that the group has decided not to apply. */
    public static final int SKIPPED_ENTRIES = 6;

    /** A deletion stores whether its logs were partitions. */
    public static final int DELETED_PARTITIONS = 6;

    /** A topic keeps its cursors and queues when an existing log joins it. */
    public static final int KEPT_TOPIC_CURSORS = 6;

    /** A log that extends a declared topic gets the lowest writer epoch of its partitions. */
    public static final int JOINING_EPOCHS = 6;

    /** Every archived batch keeps its place within its entry, because its log may index its keys later. */
    public static final int ARCHIVED_SLOTS = 6;

    /** A log stores its {@link KeyMetadata}, and an append may have conditions on the versions of keys. */
    public static final int KEY_VERSIONS = 6;

    /** Each partition stores its {@link Boundaries}. */
    public static final int BOUNDARIES = 6;

    /** Records below a cursor or queue can be delivered to it again. */
    public static final int REDELIVERIES = 6;

    /** A change of the settings of a series has a timestamp. */
    public static final int TIMED_SETTINGS = 6;

    /** Members report the alarm may-bootstrap. An older leader would take them for unhealthy, and not hand over to them. */
    public static final int BOOTSTRAP_ALARM = 6;

    /** A lease can make its cursor one of the whole topic. */
    public static final int TOPIC_LEASES = 6;

    /** The queues of single numbered logs become those of their common name only at a growth or a declaration. */
    public static final int SEPARATE_QUEUES = 6;

    /** The keys of a batch can apply to its topic while its writer epoch applies only to its partition. */
    public static final int PARTITION_FENCES = 6;

    /** A log stores its {@link HistoryGaps}, and a removal tells when the leader has searched the keys of its records. */
    public static final int HISTORY_GAPS = 6;

    /** The first release that supports each version, from version 1 on. */
    private static final List<String> RELEASES = List.of("0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0");

    private StateVersion() {}

    /**
     * Returns the latest version that this program supports. A feature must use its own constant instead, because this value rises. This
     * is a method so that the architecture tests can see its callers.
     */
    public static int latest() {
        return RELEASES.size();
    }

    /** Names the releases that support a version, such as "release 0.3.0 or later". */
    public static String releases(long version) {
        return version <= latest()
                ? "release " + RELEASES.get((int) Math.max(1, version) - 1) + " or later"
                : "a release later than " + RELEASES.getLast();
    }
}
