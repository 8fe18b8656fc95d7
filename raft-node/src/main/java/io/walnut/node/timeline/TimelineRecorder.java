package io.walnut.node.timeline;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.client.ClusterStatus;
import io.walnut.node.explain.ClusterView;
import io.walnut.node.explain.Questions;
import io.walnut.node.metrics.Load;
import io.walnut.node.service.cluster.ClusterOperations;
import io.walnut.node.status.MemberStatusReport;
import io.walnut.node.status.ReportJson;
import io.walnut.node.status.StatusPoll;
import io.walnut.node.task.Environment;
import io.walnut.node.task.PeriodicTask;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks all members for their reports at an interval, and keeps what has changed. After a start, it takes the earlier part of the timeline from
 * another member, so a node knows of the failover that its own crash has caused. Thread-safe.
 */
public final class TimelineRecorder implements AutoCloseable {
    public static final Duration INTERVAL = Duration.ofSeconds(5);

    /** How often to ask for another member's timeline. Members of older releases have none, so this node gives up after a minute. */
    private static final int MAX_REQUESTS = 12;

    private static final Logger LOG = LoggerFactory.getLogger(TimelineRecorder.class);

    private final String nodeId;
    private final ClusterOperations cluster;
    private final StatusPoll poll;
    private final Load load;
    private final LagHistory lag;
    private final RecentDeletions deletions = new RecentDeletions(InstantSource.system());
    private final ExecutorService thread = Executors.newSingleThreadExecutor(
            Thread.ofPlatform().daemon().name("timeline").factory());
    private volatile Timeline timeline = Timeline.EMPTY;

    // Used only by the timeline thread.
    private @Nullable Observation previous;
    private long measuredNanos = System.nanoTime();
    private int requestsLeft = MAX_REQUESTS;

    public TimelineRecorder(String nodeId, ClusterOperations cluster, StatusPoll poll, Load load, LagHistory lag) {
        this.nodeId = nodeId;
        this.cluster = cluster;
        this.poll = poll;
        this.load = load;
        this.lag = lag;
    }

    public void start() {
        timeline = new Timeline(
                List.of(new Timeline.Event(
                        cluster.unfilteredStatus().startedMs(), "started", nodeId, nodeId + " started")),
                List.of());
        cluster.serveTimeline(
                () -> ReportJson.MAPPER.valueToTree(timeline).toString().getBytes(UTF_8));
        new PeriodicTask("record the timeline", this::record)
                .repeat(Environment.system(), thread, Duration.ofSeconds(1), () -> INTERVAL);
    }

    /** Returns the listener through which the state reports deletions. */
    public LogStateMachine.Listener listener() {
        return deletions;
    }

    /** Checks no permissions. */
    public Timeline timeline() {
        return timeline;
    }

    public LagHistory lag() {
        return lag;
    }

    private void record() {
        long nowNanos = System.nanoTime();
        load.measure(Duration.ofNanos(nowNanos - measuredNanos));
        measuredNanos = nowNanos;
        try {
            StatusPoll.Round round = poll.take();
            Observation now = observe(round);
            Observation before = previous;
            previous = now;
            lag.record(now.timeMs());
            if (before != null) {
                List<Timeline.Event> events = Stream.concat(deletions.take().stream(), now.eventsSince(before).stream())
                        .sorted(Comparator.comparingLong(Timeline.Event::timeMs))
                        .toList();
                timeline = timeline.plus(
                        new Timeline(events, List.of(now.sampleSince(before, round.load()))), now.timeMs());
            }
            // From the second observation on, the other members have seen what this node missed.
            if (before != null && requestsLeft > 0) {
                requestsLeft--;
                adoptEarlierPart(now);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private Observation observe(StatusPoll.Round round) throws IOException {
        ClusterView view = round.view(_ -> false);
        Optional<ClusterStatus> leader =
                view.leader().filter(_ -> Questions.whyNoLeader(view).ok());
        String leaderId = leader.map(ClusterStatus::nodeId).orElse("");
        leader.ifPresent(status -> deletions.noteCommitted(status.commitIndex()));
        Map<String, Observation.Member> members = new TreeMap<>();
        for (ClusterOperations.MemberEntry member : cluster.members()) {
            ClusterStatus status = view.answers().get(member.id());
            MemberStatusReport report = round.reports().get(member.id());
            if (status == null || report == null) {
                Observation.Member old =
                        previous == null ? null : previous.members().get(member.id());
                members.put(
                        member.id(),
                        new Observation.Member(member.state(), "down", old == null ? 0 : old.startedMs(), null));
            } else {
                String role = member.id().equals(leaderId)
                        ? "leader"
                        : !member.votes() ? "learner" : leader.isPresent() ? "follower" : "waiting";
                members.put(
                        member.id(),
                        new Observation.Member(
                                member.state(), role, status.started().toEpochMilli(), report.traffic()));
            }
        }
        Set<List<String>> alarms = new LinkedHashSet<>();
        cluster.unfilteredStatus()
                .members()
                .forEach(member -> member.alarms().forEach(kind -> alarms.add(List.of(member.id(), kind))));
        return new Observation(
                System.currentTimeMillis(),
                leaderId,
                leader.map(ClusterStatus::term).orElse(0L),
                members,
                alarms);
    }

    /** Asks the member that has been running longest, unless that is this one. */
    private void adoptEarlierPart(Observation now) throws InterruptedException {
        long startedMs = cluster.unfilteredStatus().startedMs();
        Optional<String> oldest = now.members().entrySet().stream()
                .filter(each -> each.getValue().answers() && each.getValue().startedMs() < startedMs)
                .min(Comparator.comparingLong(each -> each.getValue().startedMs()))
                .map(Map.Entry::getKey);
        if (oldest.isEmpty()) {
            return;
        }
        try {
            byte[] json = cluster.requestTimeline(oldest.get()).get(INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
            timeline = timeline.after(ReportJson.MAPPER.readValue(json, Timeline.class), now.timeMs());
            requestsLeft = 0;
        } catch (IOException | ExecutionException | TimeoutException e) {
            LOG.debug("cannot get the timeline of {}", oldest.get(), e);
        }
    }

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
