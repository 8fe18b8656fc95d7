package io.walnut.node.timeline;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.walnut.node.lag.LagReading;
import io.walnut.node.lag.LagReport;
import io.walnut.node.metrics.Load;
import io.walnut.node.status.ReportJson;
import io.walnut.wal.logs.NameChange;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class TimelineTest {
    private static final Load.Rates IDLE = new Load.Rates(List.of(), List.of());

    private static Observation.Member up(long startedMs, long timeMs, long appended) {
        return new Observation.Member(
                "voter",
                "follower",
                startedMs,
                JsonNodeFactory.instance.objectNode().put("time_ms", timeMs).put("appended_records", appended));
    }

    private static Observation at(
            long timeMs, String leader, long term, Observation.Member n1, Observation.Member n2, String... alarms) {
        return new Observation(
                timeMs,
                leader,
                term,
                new TreeMap<>(Map.of("n1", n1, "n2", n2)),
                Stream.of(alarms).map(kind -> List.of("n1", kind)).collect(Collectors.toSet()));
    }

    @Test
    void aFailoverIsToldInOrderAndARestartResetsNoRate() {
        Observation healthy = at(0, "n1", 1, up(1, 0, 1_000), up(1, 0, 0));
        Observation failed =
                at(5_000, "n2", 2, new Observation.Member("voter", "down", 1, null), up(1, 5_000, 50), "unreachable");
        Observation back = at(10_000, "n2", 2, up(9_000, 10_000, 0), up(1, 10_000, 150));

        assertThat(failed.eventsSince(healthy))
                .extracting(Timeline.Event::text)
                .containsExactly(
                        "n1, the leader, stopped answering",
                        "n2 became the leader in term 2, in place of n1",
                        "The alarm unreachable of n1 was raised");
        assertThat(back.eventsSince(failed))
                .extracting(Timeline.Event::text)
                .containsExactly("n1 was restarted", "The alarm unreachable of n1 ended");
        assertThat(back.eventsSince(back)).isEmpty();
        assertThat(back.sampleSince(healthy, IDLE).rates()).containsEntry("appended_records", 15.0);
    }

    @Test
    void aRestartedNodeTakesOverWhatItMissedAndRepeatsNothing() {
        var ended = new Timeline.Event(8_000, "alarm_ended", "n1", "ended");
        var later = new Timeline.Event(12_000, "elected", "n2", "elected");
        var longer = new Timeline(
                List.of(ended), List.of(new Timeline.Sample(3_000, 8_000, "", Map.of(), Map.of(), "", "")));
        var own = new Timeline(
                List.of(
                        new Timeline.Event(4_000, "started", "n1", "started"),
                        new Timeline.Event(12_000, "alarm_ended", "n1", "ended"),
                        later),
                List.of());

        assertThat(own.after(longer, 12_000).events()).containsExactly(ended, later);
    }

    @Test
    void aWeekOfEventsIsBounded() {
        Timeline timeline = Timeline.EMPTY;
        long week = Duration.ofDays(7).toMillis();
        for (long nowMs = 0; nowMs <= week; nowMs += 60_000) {
            var sample = new Timeline.Sample(nowMs - 1, nowMs, "", Map.of(), Map.of(), "", "");
            timeline = timeline.plus(
                    new Timeline(
                            Collections.nCopies(10, new Timeline.Event(nowMs, "alarm", "n1", "")), List.of(sample)),
                    nowMs);
        }

        assertThat(timeline.events()).hasSize(Timeline.MAX_EVENTS);
        assertThat(timeline.events().getLast().timeMs()).isEqualTo(week);
        assertThat(timeline.samples().getFirst().toMs()).isEqualTo(week - Timeline.KEPT.toMillis());
    }

    @Test
    void theLagOfAGroupIsSummedOverVisibleTopicsAndIsBounded() {
        List<LagReading> readings =
                new ArrayList<>(List.of(reading("a/0", "g", 1), reading("a/1", "g", 2), reading("secret", "g", 40)));
        IntStream.range(0, 500).forEach(i -> readings.add(reading("a/0", "other-" + i, 1)));
        var history = new LagHistory(() -> Optional.of(new LagReport(0, true, readings)), log -> log.split("/", -1)[0]);
        for (int step = 1; step <= 1_000; step++) {
            history.record(step * LagHistory.STEP_MS);
        }

        assertThat(history.of("g", topic -> topic.equals("a")))
                .hasSize(720)
                .endsWith(new LagHistory.Point(1_000 * LagHistory.STEP_MS, 3));
        assertThat(history.of("g", _ -> true).getLast().lag()).isEqualTo(43);
        assertThat(history.of("other-" + LagHistory.MAX_SERIES, _ -> true)).isEmpty();
    }

    private static LagReading reading(String log, String cursor, long records) {
        return new LagReading(log, cursor, 0, records, 0, 0, null);
    }

    @Test
    void deletionsAreListedWithinLimitsAndOnlyAdminsSeeTheirNames() {
        var deletions = new RecentDeletions(InstantSource.fixed(Instant.ofEpochMilli(9)));
        deletions.nameChanged(new NameChange(1, NameChange.Kind.DELETED, "replayed", 0));
        deletions.noteCommitted(5);
        deletions.noteCommitted(50);
        deletions.nameChanged(new NameChange(5, NameChange.Kind.DELETED, "replayed", 0));
        deletions.nameChanged(new NameChange(6, NameChange.Kind.DELETED, "orders", 3));
        deletions.nameChanged(new NameChange(7, NameChange.Kind.UNDELETED, "orders", 3));
        deletions.nameChanged(new NameChange(8, NameChange.Kind.DELETED_FOR_GOOD, "salaries", 0));
        var timeline = new Timeline(deletions.take(), List.of());
        assertThat(timeline.events())
                .extracting(Timeline.Event::fullText)
                .containsExactly(
                        "A topic was deleted: orders",
                        "A topic was undeleted: orders",
                        "A log was deleted for good: salaries");
        assertThat(timeline.withoutNames(true).toString()).doesNotContain("orders", "salaries");

        var elected = new Timeline.Event(1, "elected", "n1", "elected");
        timeline = new Timeline(List.of(elected), List.of());
        for (int round = 0; round < Timeline.MAX_EVENTS; round++) {
            IntStream.range(0, RecentDeletions.MAX_LISTED + 2)
                    .forEach(_ -> deletions.nameChanged(new NameChange(9, NameChange.Kind.DELETED, "brief", 0)));
            timeline = timeline.plus(new Timeline(deletions.take(), List.of()), 9);
        }
        assertThat(timeline.events()).hasSize(1 + Timeline.MAX_DELETIONS).startsWith(elected);
        assertThat(timeline.events().getLast().text()).endsWith("2 more times");
    }

    @Test
    void anEventOfAnOlderMemberNamesNoLog() throws Exception {
        assertThat(ReportJson.MAPPER.readValue(
                        "{\"time_ms\": 1, \"kind\": \"started\", \"node\": \"n1\", \"text\": \"up\"}",
                        Timeline.Event.class))
                .isEqualTo(new Timeline.Event(1, "started", "n1", "up"));
    }
}
