package io.walnut.chaos.run;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.encoder.PatternLayoutEncoder;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.FileAppender;
import java.nio.file.Path;
import org.slf4j.LoggerFactory;

/** Redirects the log of Kafka's clients to {@code kafka-clients.log} until it is closed. They warn of every fault. */
final class KafkaClientLog implements AutoCloseable {
    private final Logger clients = (Logger) LoggerFactory.getLogger("org.apache.kafka.clients");
    private final FileAppender<ILoggingEvent> file = new FileAppender<>();

    KafkaClientLog(Path directory) {
        PatternLayoutEncoder encoder = new PatternLayoutEncoder();
        encoder.setContext(clients.getLoggerContext());
        encoder.setPattern("%d{yyyy-MM-dd'T'HH:mm:ss.SSSX, UTC} %-5level %logger{0} %msg%n%ex{1}");
        encoder.start();
        file.setContext(clients.getLoggerContext());
        file.setFile(directory.resolve("kafka-clients.log").toString());
        file.setEncoder(encoder);
        file.start();
        clients.addAppender(file);
        clients.setAdditive(false);
        clients.setLevel(Level.INFO);
    }

    @Override
    public void close() {
        clients.setLevel(null);
        clients.setAdditive(true);
        clients.detachAppender(file);
        file.stop();
    }
}
