package io.walnut.node.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordedEvent;
import jdk.jfr.consumer.RecordingFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AppendEventsTest extends WithNode {
    @Test
    void theTokenOfAnAppendLeadsToItsStepsAtTheClientAndTheLeader(@TempDir Path directory) throws Exception {
        walnut.createLog("traced");
        Path file = directory.resolve("appends.jfr");
        long token;
        try (Recording recording = new Recording()) {
            recording.enable("walnut.Append");
            recording.enable("walnut.ClientAppend");
            recording.start();
            token = walnut.append("traced", record("first")).token();
            walnut.append("traced", record("the events of the first are written before this is answered"));
            recording.dump(file);
        }
        Map<String, RecordedEvent> events = RecordingFile.readAllEvents(file).stream()
                .filter(event -> event.hasField("token") && event.getLong("token") == token)
                .collect(Collectors.toMap(event -> event.getEventType().getName(), event -> event));
        assertThat(events).containsOnlyKeys("walnut.Append", "walnut.ClientAppend");
        RecordedEvent leader = Objects.requireNonNull(events.get("walnut.Append"));
        List<Long> steps = Stream.of("queue", "localSync", "commit", "apply", "answer")
                .map(leader::getLong)
                .toList();
        assertThat(steps).allMatch(nanos -> nanos >= 0);
        assertThat(leader.getLong("localSync")).isPositive();
        assertThat(steps.stream().mapToLong(Long::longValue).sum()).isEqualTo(leader.getLong("total"));
    }
}
