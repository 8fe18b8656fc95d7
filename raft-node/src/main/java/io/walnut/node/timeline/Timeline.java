package io.walnut.node.timeline;

import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** The events and figures of a cluster, the oldest first. Members exchange it, so add fields and change none. Immutable. */
public record Timeline(List<Event> events, List<Sample> samples) {
    public static final Duration KEPT = Duration.ofHours(3);
    static final Timeline EMPTY = new Timeline(List.of(), List.of());
    static final int MAX_EVENTS = 500;

    /** Deletions have a limit of their own, so that they cannot push out the other events. */
    static final int MAX_DELETIONS = 200;

    static final int MAX_SAMPLES = 2_200;
    private static final Duration OVERLAP = Duration.ofSeconds(6);

    /**
     * A change.
     *
     * @param kind {@code elected}, {@code no_leader}, {@code silent}, {@code answers}, {@code started}, {@code membership}, {@code alarm},
     *     {@code alarm_ended}, {@code deleted} or {@code undeleted}
     * @param node the member that it is about, or empty
     * @param text never has the name of a log, because members of release 0.5.0 show it to all who may see the status
     * @param log the log or topic that it is about, or empty
     */
    public record Event(
            long timeMs,
            String kind,
            String node,
            String text,
            @JsonSetter(nulls = Nulls.AS_EMPTY) String log) {
        static final String DELETED = "deleted";
        static final String UNDELETED = "undeleted";

        Event(long timeMs, String kind, String node, String text) {
            this(timeMs, kind, node, text, "");
        }

        /** Returns the text, followed by the name of the log. */
        public String fullText() {
            return log.isEmpty() ? text : text + ": " + log;
        }

        private boolean isAboutLogs() {
            return kind.equals(DELETED) || kind.equals(UNDELETED);
        }
    }

    /**
     * The cluster at the end of an interval.
     *
     * @param leader empty if there was none
     * @param roles by member: {@code leader}, {@code follower}, {@code learner}, {@code waiting} or {@code down}
     * @param rates per second, by the names of the counters in a member's traffic
     * @param busiestClient empty if there was none
     */
    public record Sample(
            long fromMs,
            long toMs,
            String leader,
            Map<String, String> roles,
            Map<String, Double> rates,
            String busiestClient,
            String busiestTopic) {}

    /** Returns this timeline followed by a later one, without the entries that are too old to keep at {@code nowMs}. */
    Timeline plus(Timeline later, long nowMs) {
        Timeline all = new Timeline(joinEvents(events, later.events), join(samples, later.samples, MAX_SAMPLES));
        return all.between(nowMs - KEPT.toMillis(), Long.MAX_VALUE);
    }

    /** Returns {@code longer}, the timeline of a member that has been watching for longer, followed by the newer entries of this one. */
    Timeline after(Timeline longer, long nowMs) {
        long endMs = longer.samples.isEmpty() ? 0 : longer.samples.getLast().toMs;
        // Members poll at different moments, so both may have seen the same change, one before endMs and one after it.
        List<String> known = longer.between(endMs - OVERLAP.toMillis(), Long.MAX_VALUE).events.stream()
                .map(Event::fullText)
                .toList();
        Timeline rest = between(endMs + 1, Long.MAX_VALUE);
        return longer.plus(
                new Timeline(
                        rest.events.stream()
                                .filter(event -> !known.contains(event.fullText()))
                                .toList(),
                        rest.samples),
                nowMs);
    }

    private static List<Event> joinEvents(List<Event> earlier, List<Event> later) {
        List<Event> kept = new ArrayList<>();
        int deletions = 0;
        int others = 0;
        for (Event event : join(earlier, later, Integer.MAX_VALUE).reversed()) {
            if (event.isAboutLogs() ? deletions++ < MAX_DELETIONS : others++ < MAX_EVENTS) {
                kept.add(event);
            }
        }
        return List.copyOf(kept.reversed());
    }

    private static <T> List<T> join(List<T> earlier, List<T> later, int limit) {
        return Stream.concat(earlier.stream(), later.stream())
                .skip(Math.max(0, earlier.size() + later.size() - limit))
                .toList();
    }

    /** Returns the part from {@code fromMs} (inclusive) to {@code toMs} (exclusive). */
    public Timeline between(long fromMs, long toMs) {
        return new Timeline(
                events.stream()
                        .filter(event -> event.timeMs >= fromMs && event.timeMs < toMs)
                        .toList(),
                samples.stream()
                        .filter(sample -> sample.toMs >= fromMs && sample.toMs < toMs)
                        .toList());
    }

    /** Returns a copy without the names of clients and topics. The rates are kept only if {@code withRates} is true. */
    public Timeline withoutNames(boolean withRates) {
        return new Timeline(
                events.stream()
                        .map(event -> new Event(event.timeMs, event.kind, event.node, event.text))
                        .toList(),
                samples.stream()
                        .map(sample -> new Sample(
                                sample.fromMs,
                                sample.toMs,
                                sample.leader,
                                sample.roles,
                                withRates ? sample.rates : Map.of(),
                                "",
                                ""))
                        .toList());
    }
}
