package io.walnut.node.raft.transport;

import io.walnut.node.metrics.AppendTrace;
import io.walnut.node.raft.entry.Entry;
import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.node.raft.transport.wire.Loop;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.impl.LeaderSeam;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends a leader's entries to one follower, and records what the follower acknowledges. Until the follower has accepted a request, the stream
 * <i>probes</i>: it sends one entry at a time. Then many requests are in flight. After a refusal or a failure it goes back, ignores
 * the answers to what is in flight, and probes again. Owned by the sending loop, unless a method says otherwise.
 */
final class EntryStream {
    /** For Ratis's {@link CodeInjectionForTesting}: a request is about to be sent. */
    static final String BEFORE_SEND = "walnut.send-entries";

    private static final Logger LOG = LoggerFactory.getLogger(EntryStream.class);
    private static final int MAX_REQUESTS = 32;
    private static final long MAX_BYTES = 8 << 20;
    private static final Duration PAUSE = Duration.ofMillis(200);

    private final FollowerAppender appender;
    private final FollowerInfo follower;
    private final Loop loop;
    private final DiskReader disk;
    private final CommitNotices notices;
    private final AtomicBoolean woken = new AtomicBoolean();

    private volatile @Nullable TermIndex matched;
    /** The entry before the next one to send; null if it must be looked up. */
    private @Nullable TermIndex previous;
    /** Counts how often the stream has gone back. */
    private int attempt;

    private boolean probing = true;
    private boolean hasFailed;
    private boolean paused;
    private boolean reading;
    private int requests;
    private long bytes;
    private long bytesSinceHeartbeat;

    /** A request in flight, without its entries. */
    private record Sent(int attempt, long first, @Nullable TermIndex last, int bytes) {}

    EntryStream(FollowerAppender appender, Loop loop, DiskReader disk) {
        this.appender = appender;
        this.follower = appender.getFollower();
        this.loop = loop;
        this.disk = disk;
        this.notices =
                new CommitNotices(loop, this::sendNotice, appender::triggerHeartbeat, appender.heartbeats::hasReaders);
    }

    /** The last entry that the follower has acknowledged to this leader, or null if there is none. Thread-safe. */
    @Nullable
    TermIndex matched() {
        return matched;
    }

    /** Sends what is due, soon. Thread-safe. */
    void wake() {
        if (woken.compareAndSet(false, true)) {
            loop.execute(() -> {
                woken.set(false);
                step(() -> {});
            });
        }
    }

    /** Handles an event, and sends what is due then. */
    private void step(Runnable event) {
        try {
            if (appender.isRunning()) {
                event.run();
                sendDue();
                notices.committed(Math.min(appender.getRaftLog().getLastCommittedIndex(), follower.getMatchIndex()));
            }
        } catch (RuntimeException | Error e) {
            if (appender.isRunning()) {
                LOG.warn("{}: cannot send entries; retrying", appender, e);
                goBack(matched == null ? follower.getNextIndex() : follower.getMatchIndex() + 1);
                pause();
            }
        }
    }

    private void sendDue() {
        while (maySend()
                && (probing || follower.getNextIndex() < appender.getRaftLog().getNextIndex())) {
            long next = follower.getNextIndex();
            int maxEntries = probing ? 1 : Integer.MAX_VALUE;
            List<Entry> batch = previous == null ? List.of() : disk.cached(next, maxEntries);
            if (batch.isEmpty()) {
                read(next, maxEntries);
            } else {
                try {
                    send(batch);
                } finally {
                    batch.forEach(Entry::close);
                }
            }
        }
    }

    private boolean maySend() {
        return !paused
                && !reading
                && appender.heartbeats.supportsState()
                && (probing
                        ? requests == 0 && !appender.heartbeats.isFailing()
                        : requests < MAX_REQUESTS && bytes < MAX_BYTES);
    }

    private void read(long next, int maxEntries) {
        reading = true;
        int askedIn = attempt;
        TermIndex known = previous;
        var _ = CompletableFuture.supplyAsync(() -> disk.next(next, known, maxEntries), appender::withDisk)
                .whenComplete((result, failure) -> {
                    boolean offered = loop.offer(() -> {
                        step(() -> {
                            reading = false;
                            if (askedIn == attempt) {
                                take(result, failure);
                            }
                        });
                        release(result);
                    });
                    if (!offered) {
                        release(result);
                    }
                });
    }

    private static void release(DiskReader.@Nullable Next result) {
        if (result instanceof DiskReader.Entries entries) {
            entries.batch().forEach(Entry::close);
        }
    }

    private void take(DiskReader.@Nullable Next result, @Nullable Throwable failure) {
        switch (result) {
            case DiskReader.Entries entries -> {
                previous = entries.previous();
                send(entries.batch());
            }
            case DiskReader.Installed installed -> {
                follower.setSnapshotIndex(installed.last().getIndex());
                matched = installed.last();
                goBack(installed.last().getIndex() + 1);
            }
            case DiskReader.Unanswered sent -> goBack(sent.last().getIndex() + 1);
            case null -> {
                LOG.debug("{}: nothing can be sent now", appender, failure);
                pause();
            }
        }
    }

    /** Without entries, this asks whether the follower has the previous one. */
    private void send(List<Entry> batch) {
        AppendEntriesRequestProto request = appender.request(previous, batch.size(), probing, 0);
        long first = follower.getNextIndex();
        request = TraceFields.addTo(request, appender.log.traces().traceparents(first, first + batch.size() - 1));
        CodeInjectionForTesting.execute(BEFORE_SEND, appender.getServer().getId(), follower.getId(), request, batch);
        previous = batch.isEmpty() ? previous : batch.getLast().termIndex();
        Sent sent =
                new Sent(attempt, follower.getNextIndex(), previous, request.getSerializedSize() + Entry.size(batch));
        follower.increaseNextIndex(sent.first + batch.size());
        follower.updateLastRpcSendTime(false);
        notices.sent(request.getLeaderCommit(), requests > 0);
        requests++;
        bytesSinceHeartbeat += sent.bytes;
        // The answer to a heartbeat says whether the follower's disk is full. Under load, the regular ones are too rare
        // for that.
        if (bytesSinceHeartbeat > MAX_BYTES) {
            bytesSinceHeartbeat = 0;
            appender.triggerHeartbeat();
        }
        bytes += sent.bytes;
        var _ = appender.transport
                .call(follower.getId(), Lane.DATA, request, batch, AppendEntriesReplyProto.class)
                .whenComplete((reply, failure) -> step(() -> ended(sent, reply, failure)));
    }

    /** Sends a request without entries, unless it could wait behind others or be refused. Returns whether it has. */
    private boolean sendNotice() {
        TermIndex last = matched;
        if (last == null || !last.equals(previous) || probing || !maySend() || !appender.isRunning()) {
            return false;
        }
        try {
            var _ = appender.transport.call(
                    follower.getId(), Lane.DATA, appender.request(last, 0, false, 0), AppendEntriesReplyProto.class);
        } catch (IllegalStateException e) {
            return false; // the term has ended
        }
        appender.log.acknowledgedEntries().acknowledgedBy(follower.getId().toString(), last);
        return true;
    }

    private void ended(Sent sent, @Nullable AppendEntriesReplyProto reply, @Nullable Throwable failure) {
        if (sent.attempt != attempt) {
            return;
        }
        requests--;
        bytes -= sent.bytes;
        if (reply == null) {
            LOG.debug("{}: entries from {} on were not stored", appender, sent.first, failure);
            goBack(sent.first);
            pauseIfRepeated();
            return;
        }
        follower.updateLastRpcResponseTime();
        switch (reply.getResult()) {
            case SUCCESS -> accepted(Objects.requireNonNull(sent.last), reply);
            case INCONSISTENCY -> refused(sent.first, reply.getNextIndex());
            case NOT_LEADER, UNRECOGNIZED -> {
                appender.onFollowerTerm(reply.getTerm());
                goBack(sent.first);
                pause();
            }
        }
    }

    private void accepted(TermIndex last, AppendEntriesReplyProto reply) {
        // A follower answers a request without entries before it has synced. However, the entries that it has committed
        // are durable, once they include an entry of this term.
        if ((reply.getIsHearbeat()
                        ? Math.max(reply.getFollowerCommit(), follower.getMatchIndex())
                        : reply.getMatchIndex())
                < last.getIndex()) {
            goBack(last.getIndex());
            return;
        }
        probing = false;
        hasFailed = false;
        if (follower.updateMatchIndex(last.getIndex())) {
            matched = last;
        }
        appender.log.catchingUp().reached(follower.getId(), last.getIndex(), appender.log.getNextIndex());
        appender.log.traces().reached(AppendTrace.Step.FOLLOWER, last.getIndex());
        LeaderSeam.acknowledged(appender.getServer(), appender.getLeaderState(), follower);
    }

    /** The follower lacks the entry before {@code first}, or has committed {@code first} already. */
    private void refused(long first, long wanted) {
        forgetLost(wanted);
        long end = appender.getRaftLog().getNextIndex();
        goBack(Math.min(wanted, end));
        if (wanted >= first) {
            pauseIfRepeated(); // if the follower has committed what this leader lacks, no request can succeed
        }
    }

    private void pauseIfRepeated() {
        if (hasFailed) {
            pause();
        }
        hasFailed = true;
    }

    /** The follower has refused a heartbeat that named this entry. Thread-safe. */
    void lacks(@Nullable TermIndex entry, long wanted) {
        loop.execute(() -> step(() -> {
            // While a snapshot is installed, the follower drops the entry for a good reason.
            if (!reading && entry != null && entry.equals(matched) && forgetLost(wanted)) {
                goBack(wanted);
            }
        }));
    }

    /**
     * A follower that asks for an entry which it had acknowledged has lost part of its log. Nothing that it acknowledged counts any
     * more: if its disk has an older copy of the log, the last entries of that may have been replaced since.
     */
    private boolean forgetLost(long wanted) {
        if (wanted > follower.getMatchIndex()) {
            return false;
        }
        LOG.warn(
                "node={}: follower {} asks for entry {}, but had acknowledged everything up to {}",
                appender.getServer().getId(),
                follower.getId(),
                wanted,
                follower.getMatchIndex());
        follower.setSnapshotIndex(RaftLog.INVALID_LOG_INDEX); // the only way to lower the match index
        matched = null;
        return true;
    }

    private void goBack(long next) {
        TermIndex known = matched;
        follower.setNextIndex(Math.max(next, known == null ? 0 : known.getIndex() + 1));
        previous = known != null && known.getIndex() + 1 == follower.getNextIndex() ? known : null;
        attempt++;
        probing = true;
        requests = 0;
        bytes = 0;
    }

    private void pause() {
        if (!paused) {
            paused = true;
            loop.after(PAUSE, () -> step(() -> paused = false));
        }
    }
}
