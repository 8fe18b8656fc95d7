package io.walnut.cli.logging;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.LayoutBase;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.slf4j.Logger;

@Isolated("replaces System.err")
class LastLineTest {
    private final Semaphore formatting = new Semaphore(0);
    private final Semaphore proceed = new Semaphore(0);

    @Test
    void aMessageThatAnotherThreadIsFormattingDoesNotFollowTheLastLine() throws InterruptedException {
        PrintStream original = System.err;
        var output = new ByteArrayOutputStream();
        System.setErr(new PrintStream(output, true, UTF_8));
        try {
            Logger log = loggerThatPausesAt("late");
            Thread other = Thread.ofPlatform().start(() -> log.error("late"));
            formatting.acquire();

            LastLine.reserve();
            log.error("the node has failed");
            proceed.release();
            other.join();
        } finally {
            System.setErr(original);
        }

        assertThat(output.toString(UTF_8)).endsWith("the node has failed\n");
    }

    private Logger loggerThatPausesAt(String message) {
        var context = new LoggerContext();
        context.setMDCAdapter(new LogbackMDCAdapter());
        var appender = new ConsoleAppender<ILoggingEvent>();
        appender.setContext(context);
        appender.setTarget("System.err");
        appender.setLayout(new LayoutBase<>() {
            @Override
            public String doLayout(ILoggingEvent event) {
                if (event.getMessage().equals(message)) {
                    formatting.release();
                    proceed.acquireUninterruptibly();
                }
                return event.getMessage() + "\n";
            }
        });
        appender.start();
        var log = context.getLogger("test");
        log.addAppender(appender);
        return log;
    }
}
