package io.walnut.cli.logging;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.joran.JoranConfigurator;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.joran.spi.JoranException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.walnut.node.support.LogControl;
import io.walnut.text.Printable;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The logging of a node, as {@code logback.xml} sets it up. */
@Tag("full")
class LoggingTest {
    private final LoggerContext context = new LoggerContext();
    private final Logger root = context.getLogger(Logger.ROOT_LOGGER_NAME);
    private final Logger own = context.getLogger("io.walnut.node.Node");

    private void configure(String format) throws JoranException {
        context.putProperty(LogLine.VARIABLE, format);
        context.putProperty("WALNUT_LOG_LEVEL", "INFO");
        JoranConfigurator configuration = new JoranConfigurator();
        configuration.setContext(context);
        configuration.doConfigure("src/main/resources/logback.xml");
    }

    private String printed(LoggingEvent event) {
        return new String(
                ((ConsoleAppender<ILoggingEvent>) root.getAppender("stderr"))
                        .getEncoder()
                        .encode(event),
                UTF_8);
    }

    private List<String> recent() {
        return ((RecentLines) root.getAppender("recent")).lines();
    }

    @Test
    void textOfUsersCannotBeginALine() throws Exception {
        configure("text");
        String hostile = "a\"}\r\nforged" + Character.toString(0x1b) + "[2J" + Character.toString(0x9b)
                + Character.toString(0x202e);
        var event = new LoggingEvent("", root, Level.WARN, "log {}", new IOException(hostile), new Object[] {hostile});

        List<String> lines = printed(event).lines().toList();

        assertThat(lines.getFirst()).matches("[ -~]+").contains("\\nforged");
        assertThat(lines.subList(1, lines.size()))
                .allMatch(line -> line.matches("[ \t][ -~]+"))
                .anyMatch(line -> line.startsWith("\tat "));
    }

    @Test
    void textHasTimeLevelClassAndMessage() throws Exception {
        configure("text");
        var event = new LoggingEvent("", own, Level.INFO, "node={}: started", null, new Object[] {"n1"});
        event.setInstant(Instant.parse("2026-01-31T09:30:00.120Z"));

        assertThat(printed(event)).isEqualTo("2026-01-31T09:30:00.120Z INFO  Node node=n1: started\n");
    }

    @Test
    void anyTextStaysOneEscapedFieldOfOneJsonLine() throws Exception {
        configure("JSON");
        long seed = Long.getLong("walnut.seed", System.nanoTime());
        Random random = new Random(seed);
        int[] letters = {'"', '\\', '}', ',', ':', 'a', '\n', '\r', '\t', 0, 0x1b, 0x9b, 0x202e, 0x2028, 0xe4, 0x1f600};
        for (int i = 0; i < 300; i++) {
            int[] chosen =
                    random.ints(20, 0, letters.length).map(at -> letters[at]).toArray();
            String text = new String(chosen, 0, chosen.length);
            var event = new LoggingEvent("", own, Level.WARN, "log {}", new IOException(text), new Object[] {text});
            event.setThreadName(text);

            String line = printed(event);

            String as = "-Dwalnut.seed=" + seed;
            assertThat(line).as(as).isEqualTo(Printable.of(line.strip()) + "\n");
            JsonNode fields = new ObjectMapper().readTree(line);
            assertThat(fields.fieldNames())
                    .toIterable()
                    .containsExactly("time", "level", "logger", "thread", "message", "exception");
            assertThat(fields.path("message").asText()).as(as).isEqualTo("log " + Printable.of(text));
            assertThat(fields.path("exception").asText().lines())
                    .as(as)
                    .allMatch(part -> part.equals(Printable.of(part)));
        }
    }

    @Test
    void recentLinesAreBoundedAndLackTheDebugLinesOfLibraries() throws Exception {
        configure("text");
        root.detachAppender("stderr");
        root.setLevel(Level.DEBUG);
        own.setLevel(Level.DEBUG);
        for (int i = 0; i < 100; i++) {
            own.info("{} {}", i, "x".repeat(100_000));
        }
        own.debug("ours");
        context.getLogger("io.grpc.Frames").debug("theirs");

        assertThat(recent().getLast()).endsWith("ours");
        assertThat(recent().get(recent().size() - 2)).contains(" 99 x");
        assertThat(String.join("", recent()).length()).isBetween(RecentLines.MOST_CHARS / 2, RecentLines.MOST_CHARS);
    }

    @Test
    void aLevelReturnsAfterItsTimeUnlessItWasSetAgain() throws Exception {
        configure("text");
        root.detachAppender("stderr");
        LogLevels levels = new LogLevels(context);
        synchronized (levels) { // no limit can expire in between
            levels.set("raft", "debug", Duration.ofMillis(1));
            levels.set("raft", "info", Duration.ZERO);
            levels.set("walnut", "error", Duration.ofMillis(20));
            assertThat(own.isWarnEnabled()).isFalse();
            assertThat(levels.list().getFirst().until()).isPresent();
        }

        await("the level returns", own::isInfoEnabled);

        assertThat(levels.list()).extracting(LogControl.State::level).containsExactly("info", "info");
        assertThat(recent()).anyMatch(line -> line.contains("logger=walnut level=error until="));
    }

    @Test
    void onlyKnownLoggersLevelsAndTimesAreAccepted() throws Exception {
        configure("text");
        LogLevels levels = new LogLevels(context);

        assertThatThrownBy(() -> levels.set("io.grpc", "debug", Duration.ZERO)).hasMessageContaining("[walnut, raft]");
        assertThatThrownBy(() -> levels.set("raft", "trace", Duration.ZERO)).hasMessageContaining("warn, info, debug");
        assertThatThrownBy(() -> levels.set("raft", "info", Duration.ofDays(8))).hasMessageContaining("at most 7d");
    }
}
