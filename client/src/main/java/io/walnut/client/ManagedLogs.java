package io.walnut.client;

import io.walnut.protocol.v1.OpenProducerResponse;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The methods of {@link Walnut} that manage logs and describe the cluster. */
abstract class ManagedLogs {

    final AdminCalls admin;

    final AsyncCalls async;

    ManagedLogs(ClusterAccess cluster) {
        this.async = new AsyncCalls(cluster);
        this.admin = new AdminCalls(cluster);
    }

    /**
     * Creates a log. On return, a majority of the nodes has stored it.
     *
     * @param log name of the log: 1 to 255 letters, digits, {@code '.'}, {@code '_'}, {@code '-'} and {@code '/'}
     * @throws WalnutException.LogExists if a log of that name exists. If {@link WalnutException#mayHaveBeenApplied} is true, this
     *     call may have created it itself, in an attempt whose answer was lost
     * @throws WalnutException.InvalidRequest if the name is not allowed
     */
    public LogInfo createLog(String log) {
        return createLog(log, LogSettings.KEEP_ALL);
    }

    /** Creates a log with settings, like {@link #createLog(String)}. */
    public LogInfo createLog(String log, LogSettings settings) {
        return admin.create(log, settings, false);
    }

    /** Creates a log without blocking; see {@link #createLog(String)}. */
    public CompletableFuture<LogInfo> createLogAsync(String log) {
        return async.supply(() -> createLog(log));
    }

    /** Creates a log with settings, without blocking; see {@link #createLog(String, LogSettings)}. */
    public CompletableFuture<LogInfo> createLogAsync(String log, LogSettings settings) {
        return async.supply(() -> createLog(log, settings));
    }

    /**
     * Creates a log unless one of that name exists. On return, a majority of the nodes has stored it.
     *
     * @param log name of the log, as in {@link #createLog(String)}
     * @return the new or the existing log
     * @throws WalnutException.InvalidRequest if the name is not allowed
     */
    public LogInfo createLogIfAbsent(String log) {
        return createLogIfAbsent(log, LogSettings.KEEP_ALL);
    }

    /** Creates a log with settings unless one of that name exists, which keeps its own. See {@link #createLogIfAbsent(String)}. */
    public LogInfo createLogIfAbsent(String log, LogSettings settings) {
        return admin.create(log, settings, true);
    }

    /** Creates a log unless it exists, without blocking; see {@link #createLogIfAbsent(String)}. */
    public CompletableFuture<LogInfo> createLogIfAbsentAsync(String log) {
        return async.supply(() -> createLogIfAbsent(log));
    }

    /** Creates a log unless it exists, without blocking; see {@link #createLogIfAbsent(String, LogSettings)}. */
    public CompletableFuture<LogInfo> createLogIfAbsentAsync(String log, LogSettings settings) {
        return async.supply(() -> createLogIfAbsent(log, settings));
    }

    /**
     * Describes a log as it is now. Every append that was acknowledged before this call is included.
     *
     * @throws WalnutException.LogNotFound if the log does not exist
     */
    public LogInfo describe(String log) {
        return admin.describe(log);
    }

    /** Describes a log without blocking; see {@link #describe(String)}. */
    public CompletableFuture<LogInfo> describeAsync(String log) {
        return async.supply(() -> describe(log));
    }

    /**
     * Describes a log as one node has it, however old that is. The node is asked only once. It answers without a majority of the
     * cluster, unless it does not know the log.
     *
     * @param endpoint the node, as {@code host:port}
     * @throws WalnutException.LogNotFound if the log does not exist
     */
    public LogInfo describe(String log, String endpoint) {
        return admin.describeAt(log, endpoint);
    }

    /** Describes a log as one node has it, without blocking; see {@link #describe(String, String)}. */
    public CompletableFuture<LogInfo> describeAsync(String log, String endpoint) {
        return async.supply(() -> describe(log, endpoint));
    }

    /**
     * Returns the settings, the size, the writer epoch and the cursors of a log, besides what {@link #describe(String)} returns.
     *
     * @throws WalnutException.LogNotFound if the log does not exist
     */
    public LogDetails details(String log) {
        return admin.details(log);
    }

    /** Returns the details of a log without blocking; see {@link #details}. */
    public CompletableFuture<LogDetails> detailsAsync(String log) {
        return async.supply(() -> details(log));
    }

    /**
     * Changes the settings of a log. Records that they no longer allow are deleted within seconds.
     *
     * @param settings the limits to change; start from {@link LogSettings#UNCHANGED} to keep the others
     * @return the log after the change
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public LogDetails alter(String log, LogSettings settings) {
        return admin.alter(log, settings);
    }

    /** Changes the settings of a log without blocking; see {@link #alter}. */
    public CompletableFuture<LogDetails> alterAsync(String log, LogSettings settings) {
        return async.supply(() -> alter(log, settings));
    }

    /**
     * Compacts a log by key now, and waits until that is done.
     *
     * @return the log after the compaction
     * @throws WalnutException.InvalidRequest if the settings of the log do not ask for compaction by key
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public LogDetails compact(String log) {
        return admin.compact(log);
    }

    /** Compacts a log without blocking; see {@link #compact}. */
    public CompletableFuture<LogDetails> compactAsync(String log) {
        return async.supply(() -> compact(log));
    }

    /**
     * Takes over a log from other writers: from now on it refuses appends with a lower writer epoch, or with none, and their
     * callers get {@link WalnutException.Fenced}. Append with {@link AppendCondition#writerEpoch}.
     *
     * @param writerEpoch 1 or more, and not lower than that of the log
     * @throws WalnutException.Fenced if the log has a higher epoch already
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public LogInfo fence(String log, long writerEpoch) {
        return admin.fence(log, writerEpoch);
    }

    /** Takes over a log without blocking; see {@link #fence}. */
    public CompletableFuture<LogInfo> fenceAsync(String log, long writerEpoch) {
        return async.supply(() -> fence(log, writerEpoch));
    }

    /**
     * Lets a log forget a producer that was opened with {@link Walnut#resume}. Its appender is fenced, and the next one of
     * that name begins at 0.
     *
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public void removeProducer(String log, String producer) {
        OpenProducerResponse unused = admin.openProducer(log, Producer.idOf(producer), 0, true);
    }

    /** Removes a producer without blocking; see {@link #removeProducer(String, String)}. */
    public CompletableFuture<Void> removeProducerAsync(String log, String producer) {
        return async.run(() -> removeProducer(log, producer));
    }

    /**
     * Finds a record by time.
     *
     * @return the offset of the first record that was appended at that time or later, or the end of the log if there is none
     * @throws WalnutException.LogNotFound if the log does not exist
     */
    public long offsetAt(String log, Instant time) {
        return admin.offsetAt(log, time);
    }

    /** Finds a record by time without blocking; see {@link #offsetAt}. */
    public CompletableFuture<Long> offsetAtAsync(String log, Instant time) {
        return async.supply(() -> offsetAt(log, time));
    }

    /**
     * Returns all logs, sorted by name.
     */
    public List<LogInfo> list() {
        return list("");
    }

    /**
     * Returns the logs whose names begin with a prefix, sorted by name. They are fetched in pages of 1,000, so logs that are
     * created or deleted during the call may be missing or included.
     */
    public List<LogInfo> list(String prefix) {
        return admin.list(prefix);
    }

    /** Lists logs without blocking; see {@link #list(String)}. */
    public CompletableFuture<List<LogInfo>> listAsync(String prefix) {
        return async.supply(() -> list(prefix));
    }

    /**
     * Seals a log: from now on it accepts no appends, but can still be read, trimmed and deleted. Sealing a sealed log has no
     * effect. On return, a majority of the nodes has stored the change.
     *
     * @return the sealed log with its final end offset
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public LogInfo seal(String log) {
        return admin.seal(log);
    }

    /** Seals a log without blocking; see {@link #seal}. */
    public CompletableFuture<LogInfo> sealAsync(String log) {
        return async.supply(() -> seal(log));
    }

    /**
     * Removes all records of a log below an offset. Has no effect if the log already starts at or after that offset. On return, a
     * majority of the nodes has stored the change.
     *
     * @param beforeOffset offset of the first record to keep; the end of the log to keep none
     * @throws WalnutException.OffsetBeyondEnd if the log ends before the offset
     * @throws WalnutException.LogNotFound if the log does not exist, or is deleted during the call
     */
    public LogInfo trim(String log, long beforeOffset) {
        return admin.trim(log, beforeOffset);
    }

    /** Trims a log without blocking; see {@link #trim}. */
    public CompletableFuture<LogInfo> trimAsync(String log, long beforeOffset) {
        return async.supply(() -> trim(log, beforeOffset));
    }

    /**
     * Deletes a log and its records. On return, a majority of the nodes has stored the change. The name can then be used for a
     * new log.
     *
     * @throws WalnutException.LogNotFound if the log does not exist
     */
    public void delete(String log) {
        admin.delete(log);
    }

    /** Deletes a log without blocking; see {@link #delete}. */
    public CompletableFuture<Void> deleteAsync(String log) {
        return async.run(() -> delete(log));
    }

    /**
     * Returns the state of the cluster as one of its nodes sees it; that is the leader if this client knows it.
     */
    public ClusterStatus status() {
        return admin.status();
    }

    /** Returns the state of the cluster without blocking; see {@link #status()}. */
    public CompletableFuture<ClusterStatus> statusAsync() {
        return async.supply(() -> status());
    }

    /**
     * Returns the state of the cluster as the given node sees it. The node is asked only once.
     *
     * @param endpoint the node, as {@code host:port}
     */
    public ClusterStatus status(String endpoint) {
        return admin.statusOf(endpoint);
    }

    /** Returns the state of the cluster as one node sees it, without blocking; see {@link #status(String)}. */
    public CompletableFuture<ClusterStatus> statusAsync(String endpoint) {
        return async.supply(() -> status(endpoint));
    }
}
