package io.walnut.cli.logging;

import io.walnut.node.support.LogControl;
import java.time.Duration;
import java.util.List;

/** Gives the node access to the levels and the latest lines of Logback. All instances share the state of the process. */
public final class LogbackControl implements LogControl {
    private final LogLevels levels = LogLevels.ofThisProcess();

    @Override
    public List<State> levels() {
        return levels.list();
    }

    @Override
    public void setLevel(String logger, String level, Duration duration) {
        levels.set(logger, level, duration);
    }

    @Override
    public List<String> recentLines() {
        return RecentLines.ofThisProcess();
    }
}
