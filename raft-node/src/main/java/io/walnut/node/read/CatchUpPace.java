package io.walnut.node.read;

import java.util.concurrent.TimeUnit;

/**
 * Makes a reader that is far behind give way to appends, because it would otherwise take all the processor time that it can get. It
 * pauses only after pages during which entries were applied, so rare appends hardly slow it down. It always reads at least twice as
 * fast as its log grows, if it can. For one thread.
 */
public final class CatchUpPace {
    /** Preparing a page is about a fifth of the work that it causes, so this leaves appends nine tenths of the processors. */
    private static final int SHARE = 50;

    private static final long LONGEST_NANOS = TimeUnit.MILLISECONDS.toNanos(25);
    /** A reader is far behind if it needs more pages than this. */
    private static final int NEAR_PAGES = 16;

    private final int processors;
    private long end = -1;
    /** The records by which the reader is ahead of twice the growth of its log. At most those of one page. */
    private long lead;

    public CatchUpPace(int processors) {
        this.processors = processors;
    }

    /**
     * Returns for how long to pause after a page.
     *
     * @param from the first offset of the page
     * @param to the offset after it
     * @param logEnd the end of the log now
     * @param workNanos how long it took to read and send the page
     * @param besideAppends whether entries were applied meanwhile
     */
    public long pauseNanos(long from, long to, long logEnd, long workNanos, boolean besideAppends) {
        long records = to - from;
        boolean near = records == 0 || (logEnd - to) / NEAR_PAGES < records;
        lead = near ? 0 : Math.min(records, lead + records - (end < 0 ? 0 : 2 * (logEnd - end)));
        end = logEnd;
        return besideAppends && lead > 0 ? Math.clamp(workNanos * SHARE / processors - workNanos, 0, LONGEST_NANOS) : 0;
    }
}
