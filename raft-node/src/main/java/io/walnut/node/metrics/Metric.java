package io.walnut.node.metrics;

import static io.walnut.node.metrics.Metric.Group.ALARMS;
import static io.walnut.node.metrics.Metric.Group.APPENDS;
import static io.walnut.node.metrics.Metric.Group.CLIENTS;
import static io.walnut.node.metrics.Metric.Group.CLUSTER;
import static io.walnut.node.metrics.Metric.Group.CURSORS;
import static io.walnut.node.metrics.Metric.Group.SECURITY;
import static io.walnut.node.metrics.Metric.Group.STORAGE;
import static io.walnut.node.metrics.Metric.Group.UNUSED;
import static io.walnut.node.metrics.Metric.Group.WAL;
import static io.walnut.node.metrics.Metric.Type.COUNTER;
import static io.walnut.node.metrics.Metric.Type.GAUGE;
import static io.walnut.node.metrics.Metric.Type.HISTOGRAM;
import static io.walnut.node.metrics.Metric.Type.SUMMARY;

import com.google.common.collect.ImmutableList;
import java.util.List;
import java.util.Locale;

/**
 * Every metric of a node, except for those of the JVM. The name of a constant in lower case is the name in a scrape; it uses the
 * words of the glossary and ends with the base unit. The tables of {@code docs/reference/metrics.md} are generated from this class.
 */
public enum Metric {
    WALNUT_HAS_LEADER(CLUSTER, GAUGE, "1 while the node knows a leader. Without one, appends fail."),
    WALNUT_IS_LEADER(CLUSTER, GAUGE, "1 while this node leads."),
    WALNUT_READY(CLUSTER, GAUGE, "1 while /readyz answers 200."),
    WALNUT_LEADER_CHANGES_TOTAL(
            CLUSTER, COUNTER, "Terms in which this node has seen a leader, including the first one after its start."),
    WALNUT_MEMBERS(CLUSTER, GAUGE, "Members that this node knows. The role is voter or learner.", "role"),
    WALNUT_FOLLOWER_LAG_ENTRIES(
            CLUSTER,
            GAUGE,
            "Committed entries that a follower or learner is not known to have. Only the leader reports it.",
            "member"),
    WALNUT_FOLLOWER_LAG_SECONDS(
            CLUSTER,
            GAUGE,
            "Age of the oldest committed entry that a follower or learner is not known to have. Only the leader reports it.",
            "member"),
    WALNUT_FOLLOWER_STANDBY(
            CLUSTER, GAUGE, "1 if a follower or learner is a standby. Only the leader reports it.", "member"),
    WALNUT_FOLLOWER_ANSWERING(
            CLUSTER, GAUGE, "1 while a follower or learner answers heartbeats. Only the leader reports it.", "member"),
    WALNUT_RAFT_TERM(CLUSTER, GAUGE, "Current Raft term."),
    WALNUT_RAFT_COMMIT_INDEX(CLUSTER, GAUGE, "Last entry that this node knows to be committed."),
    WALNUT_RAFT_APPLIED_INDEX(CLUSTER, GAUGE, "Last entry that this node has applied."),
    WALNUT_LOGS(CLUSTER, GAUGE, "Named logs."),
    WALNUT_STATE_ITEMS(
            CLUSTER,
            GAUGE,
            "Logs, cursors, unfinished jobs, producers, compacted ranges, batches and transactional ids that are in the heap.",
            "kind"),
    WALNUT_STATE_HEAP_BYTES(CLUSTER, GAUGE, "Estimate of the heap that these items take.", "kind"),
    WALNUT_STATE_HEAP_LIMIT_BYTES(CLUSTER, GAUGE, "Heap that these items may take together on this node."),
    WALNUT_STATE_HEAP_REFUSED_TOTAL(CLUSTER, COUNTER, "Requests and compactions refused with HEAP_FULL."),
    WALNUT_STATE_BROKEN_INVARIANTS(
            CLUSTER, GAUGE, "Invariants of the state that this node has found broken since it loaded the state."),
    WALNUT_PAUSED_SECONDS(CLUSTER, GAUGE, "Sum of the pauses of a second or more in which the process did not run."),
    WALNUT_MEMBER_INFO(CLUSTER, GAUGE, "1, with the id of this node.", "member"),
    WALNUT_BUILD_INFO(CLUSTER, GAUGE, "1, with the versions of Walnut and Java.", "java", "version"),

    WALNUT_ALARM_ACTIVE(ALARMS, GAUGE, "1 while a member has an alarm that is not cleared.", "alarm", "member"),
    WALNUT_ALARMS_NO_SPACE(ALARMS, GAUGE, "Members with the alarm no-space."),
    WALNUT_ALARMS_DAMAGE(ALARMS, GAUGE, "Members with the alarm damage."),
    WALNUT_ALARMS_LOST_RECORDS(ALARMS, GAUGE, "Members with the alarm lost-records."),
    WALNUT_ALARMS_SLOW_DISK(ALARMS, GAUGE, "Members with the alarm slow-disk."),
    WALNUT_ALARMS_CLOCK(ALARMS, GAUGE, "Members with the alarm clock."),
    WALNUT_ALARMS_LAGGING(ALARMS, GAUGE, "Members with the alarm lagging."),
    WALNUT_ALARMS_UNREACHABLE(ALARMS, GAUGE, "Members with the alarm unreachable."),
    WALNUT_ALARMS_SECURITY(ALARMS, GAUGE, "Members with the alarm security."),
    WALNUT_ALARMS_FUTURE_TIME(ALARMS, GAUGE, "Members with the alarm future-time."),
    WALNUT_ALARMS_ARCHIVE(ALARMS, GAUGE, "Members with the alarm archive."),
    WALNUT_ALARMS_ARCHIVE_DAMAGE(ALARMS, GAUGE, "Members with the alarm archive-damage."),
    WALNUT_ALARMS_ARCHIVE_SHARED(ALARMS, GAUGE, "Members with the alarm archive-shared."),
    WALNUT_ALARMS_ERASURE(ALARMS, GAUGE, "Members with the alarm erasure."),
    WALNUT_ALARMS_SHARED_MACHINE(ALARMS, GAUGE, "Members with the alarm shared-machine."),
    WALNUT_ALARMS_SHARED_ZONE(ALARMS, GAUGE, "Members with the alarm shared-zone."),
    WALNUT_ALARMS_MAY_BOOTSTRAP(ALARMS, GAUGE, "Members with the alarm may-bootstrap."),
    WALNUT_ALARMS_HEAP(ALARMS, GAUGE, "Members with the alarm heap."),

    WALNUT_APPEND_DURATION_SECONDS(APPENDS, HISTOGRAM, "Time from the arrival of an append to its answer."),
    WALNUT_APPEND_SECONDS(APPENDS, SUMMARY, "Time from the arrival of an append to its answer."),
    WALNUT_APPEND_ENTRY_DURATION_SECONDS(
            APPENDS, HISTOGRAM, "Time from submitting a shared entry to Raft until it is applied."),
    WALNUT_APPEND_ENTRY_SECONDS(APPENDS, SUMMARY, "Time from submitting a shared entry to Raft until it is applied."),
    WALNUT_APPEND_ENTRY_BATCHES(APPENDS, SUMMARY, "Batches per shared entry."),
    WALNUT_APPEND_ENTRY_BYTES(APPENDS, SUMMARY, "Bytes per shared entry."),
    WALNUT_APPEND_RECORDS_TOTAL(APPENDS, COUNTER, "Records of acknowledged appends."),
    WALNUT_APPEND_BYTES_TOTAL(APPENDS, COUNTER, "Bytes of acknowledged appends."),
    WALNUT_APPEND_ERRORS_TOTAL(APPENDS, COUNTER, "Failed appends, including those whose condition did not hold."),
    WALNUT_APPEND_REFUSED_TOTAL(APPENDS, COUNTER, "Appends refused because of overload or lack of time."),
    WALNUT_APPEND_IN_FLIGHT_BYTES(APPENDS, GAUGE, "Bytes of appends that are accepted and not yet answered."),

    WALNUT_READ_RECORDS_TOTAL(CLIENTS, COUNTER, "Records sent to clients by reads, tails, fetches, takes and gets."),
    WALNUT_READ_BYTES_TOTAL(CLIENTS, COUNTER, "Bytes of those records."),
    WALNUT_CURSOR_LAG_RECORDS(
            CURSORS,
            GAUGE,
            "Records that the cursor has not passed; for a queue, its unfinished jobs that are due.",
            "cursor",
            "log"),
    WALNUT_CURSOR_LAG_SECONDS(
            CURSORS,
            GAUGE,
            "Time since the oldest of those records was appended, or the oldest of those jobs became due; 0 if there is none.",
            "cursor",
            "log"),
    WALNUT_CURSOR_STALLED_SECONDS(
            CURSORS,
            GAUGE,
            "Time for which the cursor has not moved although there was a record to read.",
            "cursor",
            "log"),
    WALNUT_WORKER_FAILING_OFFSET(
            CURSORS,
            GAUGE,
            "Offset of the record that a worker has told this node that it cannot get past. The series without names is always -1.",
            "cursor",
            "error_type",
            "log"),
    WALNUT_CURSOR_MEASUREMENT_AGE_SECONDS(CURSORS, GAUGE, "Time since this node measured the lag of cursors."),
    WALNUT_QUEUE_LOCKED_JOBS(CURSORS, GAUGE, "Jobs that consumers are working on.", "cursor", "log"),
    WALNUT_QUEUE_DELAYED_JOBS(
            CURSORS,
            GAUGE,
            "Jobs that are not due yet, because of their due time, the queue's delay or a pause after an attempt.",
            "cursor",
            "log"),
    WALNUT_QUEUE_RETRYING_JOBS(CURSORS, GAUGE, "Jobs that wait for a further attempt.", "cursor", "log"),
    WALNUT_QUEUE_KEPT_RECORDS(
            CURSORS,
            GAUGE,
            "Records beyond the limits of their log that retention keeps for this queue.",
            "cursor",
            "log"),
    WALNUT_QUEUE_PAUSED(CURSORS, GAUGE, "1 while the queue is paused.", "cursor", "log"),
    WALNUT_QUEUE_DEAD_PENDING_JOBS(
            CURSORS, GAUGE, "Failed jobs whose dead letters are not written yet.", "cursor", "log"),
    WALNUT_QUEUE_REDELIVERIES_TOTAL(CURSORS, COUNTER, "Deliveries of jobs after their first attempt.", "cursor", "log"),
    WALNUT_QUEUE_DEAD_LETTERS_TOTAL(
            CURSORS, COUNTER, "Jobs that have become dead letters, or were dropped instead.", "cursor", "log"),
    WALNUT_QUEUE_TRIMMED_JOBS_TOTAL(
            CURSORS, COUNTER, "Unfinished jobs that a trim or retention has removed.", "cursor", "log"),
    WALNUT_WORKER_DEAD_LETTERS_TOTAL(
            CURSORS, COUNTER, "Dead letters that workers have appended while this node led.", "cursor", "log"),
    WALNUT_TAILS_OPEN(CLIENTS, GAUGE, "Open tail calls."),
    WALNUT_CONNECTIONS_OPEN(CLIENTS, GAUGE, "Connections to the client port."),
    WALNUT_CONNECTIONS_HELD_BYTES(CLIENTS, GAUGE, "Memory held by waiting requests and unread answers."),
    WALNUT_REST_CONNECTIONS_OPEN(CLIENTS, GAUGE, "Connections to the REST port."),
    WALNUT_REST_HELD_BYTES(CLIENTS, GAUGE, "Memory held by large REST requests and unread responses."),
    WALNUT_REST_REQUESTS_TOTAL(CLIENTS, COUNTER, "Requests to the REST port."),
    WALNUT_REST_FORWARDED_TOTAL(CLIENTS, COUNTER, "Attempts to forward a REST request to the leader."),
    WALNUT_REST_DISCONNECTS_TOTAL(CLIENTS, COUNTER, "REST connections closed because of a stalled transfer."),
    WALNUT_WEBHOOK_REQUESTS_TOTAL(
            CLIENTS,
            COUNTER,
            "Requests of web hooks that this node has answered. The label is basic for those with a password, and other for the rest.",
            "auth"),
    WALNUT_WEBHOOK_REFUSED_TOTAL(CLIENTS, COUNTER, "Requests of web hooks that got an error from this node.", "reason"),
    WALNUT_KAFKA_CONNECTIONS_OPEN(CLIENTS, GAUGE, "Connections to the Kafka ports."),
    WALNUT_KAFKA_HELD_BYTES(CLIENTS, GAUGE, "Memory held by large Kafka requests and unread answers."),
    WALNUT_KAFKA_GROUPS_HEAP_BYTES(
            CLIENTS, GAUGE, "Estimate of the heap that consumer groups and their offsets take on the leader."),
    WALNUT_KAFKA_GROUPS_HEAP_LIMIT_BYTES(
            CLIENTS, GAUGE, "Heap at which the leader refuses new consumer groups and offsets."),
    WALNUT_KAFKA_REQUESTS_TOTAL(CLIENTS, COUNTER, "Requests to the Kafka ports."),
    WALNUT_KAFKA_DISCONNECTS_TOTAL(
            CLIENTS, COUNTER, "Kafka connections closed because of a bad request or a stalled transfer."),
    WALNUT_QUOTA_DELAYED_TOTAL(CLIENTS, COUNTER, "Requests, and messages of reads, that waited because of a quota."),
    WALNUT_QUOTA_REFUSED_TOTAL(CLIENTS, COUNTER, "Requests refused because of a quota."),

    WALNUT_ACCESS_REFUSED_TOTAL(
            SECURITY,
            COUNTER,
            "Calls and connections refused for their credentials, their permissions or a limit of the port."),
    WALNUT_AUDIT_DROPPED_TOTAL(SECURITY, COUNTER, "Events that are missing in the audit log."),
    WALNUT_TLS_EXPIRY_TIMESTAMP_SECONDS(
            SECURITY,
            GAUGE,
            "When the node's certificate or that of its CA expires, whichever is first, in Unix time; 0 without TLS."),
    WALNUT_RELOAD_FAILED(
            SECURITY,
            GAUGE,
            "1 while changed certificates or a changed access file are invalid, or the keys for JWTs cannot be fetched. The previous ones stay in force."),
    WALNUT_ACCESS_FILE_DIFFERS(SECURITY, GAUGE, "1 while another member has a different access file in force."),

    WALNUT_DISK_SIZE_BYTES(STORAGE, GAUGE, "Size of the file system of the data directory."),
    WALNUT_DISK_FREE_BYTES(STORAGE, GAUGE, "Free space on the file system of the data directory."),
    WALNUT_STORAGE_FULL(STORAGE, GAUGE, "1 while the disk has no free space for the next segment."),
    WALNUT_STORAGE_SLOW(
            STORAGE,
            GAUGE,
            "1 while the disk hangs or is much slower than those of the other nodes, or the node has stalled."),
    WALNUT_RAFT_SNAPSHOT_INDEX(STORAGE, GAUGE, "Last entry in the latest snapshot, or -1."),
    WALNUT_SNAPSHOT_AGE_SECONDS(
            STORAGE, GAUGE, "Time since the latest snapshot was taken or received. Absent until there is one."),
    WALNUT_SNAPSHOT_PAUSE_SECONDS(
            STORAGE,
            GAUGE,
            "Time for which the last snapshot held up applying. Absent until this process has taken one."),
    WALNUT_TIER_PACKS(
            STORAGE, GAUGE, "Objects with archived records, including unused ones that wait for their deletion."),
    WALNUT_TIER_SIZE_BYTES(STORAGE, GAUGE, "Size of those objects."),
    WALNUT_TIER_INHERITED_PACKS(
            STORAGE, GAUGE, "Needed objects that still belong to the cluster from which this one took over."),
    WALNUT_TIER_BACKLOG_BYTES(
            STORAGE, GAUGE, "Estimate of the local bytes that are due to be archived; 0 on followers."),
    WALNUT_TIER_UPLOADED_BYTES_TOTAL(STORAGE, COUNTER, "Bytes written to the archive."),
    WALNUT_TIER_FETCHED_BYTES_TOTAL(STORAGE, COUNTER, "Bytes downloaded from the archive for reads and searches."),
    WALNUT_INDEX_FILES(STORAGE, GAUGE, "Files of the index of batches, without their copies."),
    WALNUT_INDEX_REPAIRED_FILES(STORAGE, GAUGE, "Index files repaired or rebuilt since the last snapshot was loaded."),
    WALNUT_STATE_VERSION(STORAGE, GAUGE, "Version of the replicated state that this node has applied."),
    WALNUT_INDEX_SIZE_BYTES(STORAGE, GAUGE, "Size of the index files and their copies."),
    WALNUT_SNAPSHOT_SIZE_BYTES(
            STORAGE,
            GAUGE,
            "Size of the latest snapshot, including the segments that it shares with the WAL. Absent until there is one."),
    WALNUT_WAL_DAMAGED_PLACES(
            STORAGE, GAUGE, "Places of the log, and index files, that are damaged and not yet repaired."),
    WALNUT_WAL_LOST_RANGES(STORAGE, GAUGE, "Ranges of entries that no member has."),
    WALNUT_WAL_LIVE_BYTES(STORAGE, GAUGE, "Estimated size of the live records in sealed segments, with their headers."),
    WALNUT_WAL_DEAD_BYTES(STORAGE, GAUGE, "Estimated size of the dead records and entries in sealed segments."),
    WALNUT_WAL_PADDING_BYTES(STORAGE, GAUGE, "Estimated padding in sealed segments."),
    WALNUT_WAL_REWRITTEN_BYTES_TOTAL(STORAGE, COUNTER, "Size of the segments that the cleaner has written."),
    WALNUT_WAL_REPAIRED_ENTRIES(STORAGE, GAUGE, "Entries fetched from other members for repairs since the start."),
    WALNUT_WAL_CORRUPT_RANGES_TOTAL(STORAGE, COUNTER, "Reads that found damaged bytes."),
    WALNUT_WAL_POISONINGS_TOTAL(STORAGE, COUNTER, "Failed writes or syncs, after which the WAL accepts no writes."),

    WALNUT_WAL_SYNC_DURATION_SECONDS(WAL, HISTOGRAM, "Time of durable writes and syncs."),
    WALNUT_WAL_SYNC_SECONDS(WAL, SUMMARY, "Time of durable writes and syncs."),
    WALNUT_WAL_WRITE_DURATION_SECONDS(WAL, HISTOGRAM, "Time of writes without a sync."),
    WALNUT_WAL_WRITE_SECONDS(WAL, SUMMARY, "Time of writes without a sync."),
    WALNUT_WAL_APPEND_QUEUE_DURATION_SECONDS(
            WAL, HISTOGRAM, "Time from the first batch of a group to the start of its write."),
    WALNUT_WAL_APPEND_QUEUE_SECONDS(WAL, SUMMARY, "Time from the first batch of a group to the start of its write."),
    WALNUT_WAL_ROLL_WAIT_DURATION_SECONDS(WAL, HISTOGRAM, "Time that appends waited for a new segment."),
    WALNUT_WAL_ROLL_WAIT_SECONDS(WAL, SUMMARY, "Time that appends waited for a new segment."),
    WALNUT_WAL_APPEND_HELD_BACK_DURATION_SECONDS(WAL, HISTOGRAM, "Time that appends waited for memory."),
    WALNUT_WAL_APPEND_HELD_BACK_SECONDS(WAL, SUMMARY, "Time that appends waited for memory."),
    WALNUT_WAL_APPENDED_RECORDS_TOTAL(WAL, COUNTER, "Records given to the WAL."),
    WALNUT_WAL_APPENDED_BATCHES_TOTAL(WAL, COUNTER, "Batches given to the WAL."),
    WALNUT_WAL_WRITTEN_BYTES_TOTAL(WAL, COUNTER, "Bytes written, including padding."),
    WALNUT_WAL_START_LSN(WAL, GAUGE, "First LSN of the WAL."),
    WALNUT_WAL_DURABLE_LSN(WAL, GAUGE, "End of the durable LSNs."),
    WALNUT_WAL_END_LSN(WAL, GAUGE, "Next LSN."),
    WALNUT_WAL_SEGMENTS(WAL, GAUGE, "Segment files."),
    WALNUT_WAL_OPEN_SEGMENTS(WAL, GAUGE, "Sealed segments that are open, each with one file descriptor."),
    WALNUT_WAL_SEGMENTS_BEGUN_TOTAL(WAL, COUNTER, "New segments."),
    WALNUT_WAL_DISK_BYTES(WAL, GAUGE, "Bytes of all segments."),
    WALNUT_WAL_ACTIVE_SEGMENT_BYTES(WAL, GAUGE, "Bytes of the active segment."),
    WALNUT_WAL_WAITING_BYTES(WAL, GAUGE, "Bytes in memory that wait for the disk."),
    WALNUT_WAL_WRITES_IN_FLIGHT(WAL, GAUGE, "Writes in progress."),
    WALNUT_WAL_CONTENDED_APPENDS_TOTAL(WAL, COUNTER, "Appends that waited for the WAL's lock."),
    WALNUT_WAL_LOCK_CONTENTION_RATIO(WAL, GAUGE, "Share of appends since the start that waited for the WAL's lock."),
    WALNUT_WAL_BUFFERS_REUSED_TOTAL(WAL, COUNTER, "Buffers taken from the pool."),
    WALNUT_WAL_BUFFERS_ALLOCATED_TOTAL(WAL, COUNTER, "Buffers allocated because the pool had none."),
    WALNUT_WAL_BUFFER_POOL_HIT_RATIO(WAL, GAUGE, "Share of buffers since the start that were taken from the pool."),
    WALNUT_WAL_BACKEND_IO_URING(WAL, GAUGE, "1 if the WAL writes through io_uring; 0 on nodes."),
    WALNUT_WAL_RECOVERY_SECONDS(WAL, GAUGE, "Duration of the last open."),

    WALNUT_WAL_APPEND_SECONDS(UNUSED, SUMMARY, "Time of appends to the WAL that wait for the disk."),
    WALNUT_WAL_APPEND_ENCODE_SECONDS(UNUSED, SUMMARY, "The part of that time until the batch is in memory."),
    WALNUT_WAL_SCRUBBED_BYTES_TOTAL(UNUSED, COUNTER, "Bytes verified by the WAL's own scrub."),
    WALNUT_WAL_SCRUB_PASSES_TOTAL(UNUSED, COUNTER, "Completed passes of that scrub."),
    WALNUT_WAL_SCRUB_FINDINGS_TOTAL(UNUSED, COUNTER, "Damaged frames found by that scrub."),
    WALNUT_WAL_SCRUB_LSN(UNUSED, GAUGE, "Progress of its current pass."),
    WALNUT_WAL_SCRUB_LAST_PASS_SECONDS(UNUSED, GAUGE, "Duration of its last pass."),
    WALNUT_WAL_SCRUB_SINCE_LAST_PASS_SECONDS(UNUSED, GAUGE, "Time since its last pass ended.");

    /** The sections of the page. */
    public enum Group {
        CLUSTER,
        ALARMS,
        APPENDS,
        CLIENTS,
        CURSORS,
        SECURITY,
        STORAGE,
        WAL,
        UNUSED
    }

    /** The types of Prometheus. */
    public enum Type {
        COUNTER,
        GAUGE,
        HISTOGRAM,
        SUMMARY
    }

    private final Group group;
    private final Type type;
    private final String help;
    private final ImmutableList<String> labels;

    Metric(Group group, Type type, String help, String... labels) {
        this.group = group;
        this.type = type;
        this.help = help;
        this.labels = ImmutableList.copyOf(labels);
    }

    public Group group() {
        return group;
    }

    public Type type() {
        return type;
    }

    public String help() {
        return help;
    }

    public List<String> labels() {
        return labels;
    }

    /** Returns the name in a scrape. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Returns the name without the suffix that Prometheus's library adds itself. */
    String baseName() {
        return toString().replaceFirst("_(total|info)$", "");
    }
}
