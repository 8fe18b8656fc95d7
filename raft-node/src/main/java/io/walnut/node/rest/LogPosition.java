package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;
import static io.walnut.node.web.RequestText.quoted;

import io.walnut.node.rest.wire.ProblemException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Where a reader continues. As text, it is the id of an event. It includes the id of the log, so that a reader does not continue in
 * another log that has taken the name.
 */
record LogPosition(long logId, long nextOffset) {
    private static final Pattern EVENT_ID = Pattern.compile("([0-9]{1,18}):([0-9]{1,18})");

    static LogPosition parse(String eventId) throws ProblemException {
        Matcher id = EVENT_ID.matcher(eventId);
        if (!id.matches()) {
            throw invalid("the last event id is " + quoted(eventId)
                    + "; expected the id of an event, such as 1:42. To start at an offset, use the parameter 'from'");
        }
        return new LogPosition(Long.parseLong(id.group(1)), Long.parseLong(id.group(2)));
    }

    @Override
    public String toString() {
        return logId + ":" + nextOffset;
    }
}
