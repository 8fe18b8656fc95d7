package io.walnut.simulation;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxy;
import ch.qos.logback.core.AppenderBase;
import io.walnut.node.simulation.Scheduler;
import org.slf4j.LoggerFactory;

/** Fails the run if a job logs an exception as an error and carries on. With {@code -Dwalnut.log}, adds the nodes' log to the trace. */
final class LoggedErrors extends AppenderBase<ILoggingEvent> {
    private static final boolean TRACED = System.getProperty("walnut.log") != null;

    private final Scheduler scheduler;

    LoggedErrors(Scheduler scheduler) {
        this.scheduler = scheduler;
        var root = (Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
        root.detachAndStopAllAppenders();
        root.setLevel(TRACED ? Level.INFO : Level.ERROR);
        root.addAppender(this);
        setContext(root.getLoggerContext());
        start();
    }

    @Override
    protected void append(ILoggingEvent event) {
        if (TRACED) {
            scheduler.say("  [" + event.getThreadName() + "] " + event.getFormattedMessage());
        }
        if (event.getLevel().equals(Level.ERROR) && event.getThrowableProxy() instanceof ThrowableProxy thrown) {
            scheduler.fail(thrown.getThrowable());
        }
    }
}
