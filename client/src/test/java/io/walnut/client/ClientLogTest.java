package io.walnut.client;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import io.walnut.client.FakeCluster.Fault;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

/** What a client says in the log of its program. */
class ClientLogTest {
    private static final Logger LOGGER = (Logger) LoggerFactory.getLogger("io.walnut.client");

    /** Named after this test's own endpoints or log, so that other clients of the process do not count. */
    private final List<ILoggingEvent> events = new CopyOnWriteArrayList<>();

    private final AppenderBase<ILoggingEvent> listener = new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
            events.add(event);
        }
    };

    private final FakeCluster cluster = new FakeCluster(3);

    @BeforeEach
    void listen() {
        LOGGER.setLevel(Level.INFO);
        listener.setContext(LOGGER.getLoggerContext());
        listener.start();
        LOGGER.addAppender(listener);
    }

    @AfterEach
    void close() {
        LOGGER.detachAppender(listener);
        LOGGER.setLevel(null);
        cluster.close();
    }

    private List<String> lines() {
        return events.stream().map(ILoggingEvent::getFormattedMessage).toList();
    }

    private List<String> warnings() {
        return events.stream()
                .filter(event -> event.getLevel() == Level.WARN)
                .map(ILoggingEvent::getFormattedMessage)
                .toList();
    }

    @Test
    void aChangeOfTheLeaderIsOneLineAndNoStackTrace() throws Exception {
        try (Walnut client = cluster.client().build()) {
            client.createLog("log");
            for (int i = 0; i < 5; i++) {
                client.append("log", Record.of(new byte[1]));
            }
            await(() -> lines().contains("endpoint=n1:7420: connected"));
            assertThat(lines()).containsOnlyOnce("endpoint=n1:7420: calls now go to this node");

            cluster.leader("n2:7420");
            client.append("log", Record.of(new byte[1]));
            assertThat(lines())
                    .containsOnlyOnce("endpoint=n2:7420: calls now go to this node, the leader according to n1:7420");

            await(() -> lines().contains("endpoint=n2:7420: connected"));
            cluster.leader("n3:7420");
            cluster.kill("n2:7420");
            client.append("log", Record.of(new byte[1]));
            await(() -> lines().contains("endpoint=n2:7420: disconnected"));
        }
        assertThat(events).allMatch(event -> event.getThrowableProxy() == null);
        assertThat(warnings()).isEmpty();
    }

    @Test
    void anAppenderThatIsCollectedWithoutACloseIsWarnedOf() throws Exception {
        try (Walnut client = cluster.client().build()) {
            client.createLog("forgotten");
            forget(client);
            await(() -> {
                System.gc();
                return !warnings().isEmpty();
            });
            assertThat(warnings()).singleElement().asString().startsWith("log=forgotten: an appender was garbage");
        }
    }

    private static void forget(Walnut client) {
        Appender appender = client.appender("forgotten");
        appender.add(new byte[1]);
        appender.flush();
    }

    @Test
    void aClientThatIsClosedBeforeItsAppenderWarnsOfRecordsThatMayBeLost() {
        Walnut client = cluster.client().build();
        client.createLog("early");
        cluster.fault(request -> Fault.SILENT);
        Appender appender = client.appender("early");
        appender.add(new byte[1]);
        client.close();
        assertThat(warnings()).singleElement().asString().startsWith("log=early: the client was closed before");
        appender.abort();
    }
}
