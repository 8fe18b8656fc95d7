package io.walnut.client;

import java.util.Locale;

/** What all interfaces say about a consumer group in one word. The first that applies counts. */
public enum GroupState {
    PAUSED,
    /** No member is alive. The cluster does not know the consumers of a queue or of a plain cursor, so those never stop. */
    STOPPED,
    /** A worker cannot get past a record, or there are dead letters to replay. */
    FAILING,
    BEHIND,
    UP_TO_DATE;

    /**
     * Returns the state for what is known of a group.
     *
     * @param due the unread records, without the jobs that are not due yet
     */
    public static GroupState of(boolean paused, boolean stopped, boolean failing, long due) {
        if (paused) {
            return PAUSED;
        }
        if (stopped) {
            return STOPPED;
        }
        return failing ? FAILING : due > 0 ? BEHIND : UP_TO_DATE;
    }

    /** Returns the word that {@link ConsumerGroups.Summary#state} has. */
    public String text() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
