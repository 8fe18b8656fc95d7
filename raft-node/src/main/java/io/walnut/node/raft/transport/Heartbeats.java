package io.walnut.node.raft.transport;

import io.walnut.node.raft.clock.ClusterClock;
import io.walnut.node.raft.storage.TermFingerprints;
import io.walnut.node.raft.transport.wire.Lane;
import io.walnut.wal.logs.StateVersion;
import java.time.Duration;
import java.time.InstantSource;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.util.JavaUtils;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the heartbeats to one follower: regularly, and at once for a read or a commit. Each names the last entry that the follower
 * has acknowledged, so the follower can commit up to there even while it stores nothing new. Owned by the control loop, unless a
 * method says otherwise.
 */
final class Heartbeats {
    private static final Logger LOG = LoggerFactory.getLogger(Heartbeats.class);
    /** With more heartbeats unanswered, only the regular ones are sent. */
    private static final int MAX_UNANSWERED = 4;
    /** A regular heartbeat describes this many terms, because either side may have applied their first entries only now. */
    private static final int REGULAR_TERMS = 4;
    /** One in so many describes all terms, because either side may have replayed older ones since its start. */
    private static final int BEATS_PER_HISTORY = 8;

    private final FollowerAppender appender;
    private final AtomicBoolean wanted = new AtomicBoolean();
    private long beats;
    private long sent;
    private long answered;
    private volatile long confirmed;
    private volatile boolean failing;
    private volatile @Nullable LastReply last;
    private long silentUntilNanos = System.nanoTime();
    private long maySilenceNanos = silentUntilNanos;

    /** The version of the state that the follower supports; 0 while it does not answer. */
    private volatile int supportedVersion;

    private record LastReply(
            AppendEntriesReplyProto reply, long askedMs, long answeredMs, long askedNanos, long answeredNanos) {}

    Heartbeats(FollowerAppender appender) {
        this.appender = appender;
    }

    /** Sends a heartbeat now, and another one every half of the election timeout. */
    void beat() {
        if (appender.isRunning()) {
            appender.transport.control.after(
                    Duration.ofMillis(appender.getServer().properties().minRpcTimeoutMs() / 2), this::beat);
            send(++beats % BEATS_PER_HISTORY == 0 ? TermFingerprints.MAX_TERMS : REGULAR_TERMS);
            appender.getLeaderState().checkHealth(appender.getFollower());
        }
    }

    /** Requests a heartbeat that is created after this call. Thread-safe. */
    void trigger() {
        if (wanted.compareAndSet(false, true)) {
            appender.transport.control.execute(this::sendIfWanted);
        }
    }

    /**
     * Sends no heartbeat until the follower's election timeout has certainly passed. Ratis checks it only once in each timeout. Some
     * heartbeats are sent between two silences, so that this leader learns of its successor's term.
     */
    void fallSilent() {
        long now = System.nanoTime();
        if (now - maySilenceNanos >= 0) {
            long timeout = Duration.ofMillis(appender.getServer().properties().maxRpcTimeoutMs())
                    .toNanos();
            silentUntilNanos = now + 3 * timeout;
            maySilenceNanos = silentUntilNanos + timeout;
        }
    }

    /** The last entry that the follower has applied, according to its last answer; -1 before the first one. Thread-safe. */
    long appliedIndex() {
        LastReply latest = last;
        return latest == null ? -1 : FollowerFields.appliedIndexOf(latest.reply);
    }

    /** Whether the follower has answered a heartbeat within the longest election timeout. Thread-safe. */
    boolean answers() {
        LastReply latest = last;
        return latest != null
                && !failing
                && Duration.ofNanos(System.nanoTime() - latest.answeredNanos).toMillis()
                        <= appender.getServer().properties().maxRpcTimeoutMs();
    }

    /** The number from {@link ReadConfirmations} of the newest heartbeat that the follower has accepted. Thread-safe. */
    long confirmed() {
        return confirmed;
    }

    /** Whether the last heartbeat that has ended got no answer. Thread-safe. */
    boolean isFailing() {
        return failing;
    }

    /** The fields of the follower's last answer, or null before the first one. Thread-safe. */
    @Nullable
    FollowerFields lastFields() {
        LastReply latest = last;
        return latest == null ? null : FollowerFields.of(latest.reply, latest.askedMs, latest.answeredMs);
    }

    /** Whether the follower's last answer said that it has readers. Thread-safe. */
    boolean hasReaders() {
        LastReply latest = last;
        return latest != null && FollowerFields.hasReaders(latest.reply);
    }

    /** The follower's clock in its last answer, or null. Thread-safe. */
    ClusterClock.@Nullable Report clock() {
        LastReply latest = last;
        return latest == null ? null : FollowerFields.clockOf(latest.reply, latest.askedNanos, latest.answeredNanos);
    }

    /**
     * Whether the follower can apply this leader's entries. Only version 3 of the state needs this check: every release with the peer
     * protocol supports version 2, and the greeting checks the later ones. Thread-safe.
     */
    boolean supportsState() {
        return supportedVersion >= StateVersion.INDEX_FILES
                || appender.transport.stateVersion() != StateVersion.INDEX_FILES;
    }

    private void recordVersion(int version) {
        if (version != supportedVersion) {
            supportedVersion = version;
            appender.entries.wake();
            if (!supportsState()) {
                LOG.warn(
                        "node={}: follower {} gets no entries, because it does not support the state; upgrade it to {}",
                        appender.getServer().getId(),
                        appender.getFollowerId(),
                        StateVersion.releases(StateVersion.INDEX_FILES));
            }
        }
    }

    private void sendIfWanted() {
        if (wanted.get() && sent - answered < MAX_UNANSWERED && appender.isRunning()) {
            send(0);
        }
    }

    private void send(int terms) {
        wanted.set(false);
        if (System.nanoTime() - silentUntilNanos < 0) {
            return;
        }
        long number = appender.transport.reads.numberHeartbeat();
        TermIndex matched = appender.entries.matched();
        AppendEntriesRequestProto request;
        try {
            request = appender.request(matched, 0, true, terms);
        } catch (IllegalStateException e) {
            LOG.debug("{}: no longer leads", appender, e);
            return;
        }
        long count = ++sent;
        InstantSource clock = appender.transport.setup.clock();
        long askedMs = clock.millis();
        long askedNanos = System.nanoTime();
        appender.getFollower().updateLastRpcSendTime(true);
        var _ = appender.transport
                .call(appender.getFollowerId(), Lane.CONTROL, request, AppendEntriesReplyProto.class)
                .whenComplete((reply, failure) -> {
                    if (appender.isRunning() && (failure == null || count > answered)) {
                        recordContact(failure);
                    }
                    if (reply != null) {
                        answered = Math.max(answered, count);
                        last = new LastReply(reply, askedMs, clock.millis(), askedNanos, System.nanoTime());
                        recordVersion(FollowerFields.stateVersionOf(reply));
                        handle(reply, number, matched);
                        sendIfWanted();
                    }
                });
    }

    private void recordContact(@Nullable Throwable failure) {
        if (failure != null && !failing) {
            failing = true;
            supportedVersion = 0;
            LOG.warn(
                    "node={}: cannot reach follower {}; retrying: {}",
                    appender.getServer().getId(),
                    appender.getFollowerId(),
                    reason(failure));
        } else if (failure == null && failing) {
            failing = false;
            LOG.info("node={}: follower {} answers again", appender.getServer().getId(), appender.getFollowerId());
            appender.entries.wake();
        }
    }

    /** Without the name of the system call, which Netty puts in front. */
    private static String reason(Throwable failure) {
        return String.valueOf(JavaUtils.unwrapCompletionException(failure).getMessage())
                .replaceFirst("^\\w+\\(\\.\\.\\) failed[^:]*: ", "");
    }

    private void handle(AppendEntriesReplyProto reply, long number, @Nullable TermIndex matched) {
        appender.getFollower().updateLastRpcResponseTime();

        switch (reply.getResult()) {
            case SUCCESS -> {
                if (number > confirmed) {
                    confirmed = number;
                }
                appender.transport.reads.check();
                appender.getLeaderState().onFollowerCommitIndex(appender.getFollower(), reply.getFollowerCommit());
            }
            case INCONSISTENCY -> appender.entries.lacks(matched, reply.getNextIndex());
            case NOT_LEADER, UNRECOGNIZED -> appender.onFollowerTerm(reply.getTerm());
        }
    }
}
