package io.walnut.node.raft.health;

import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Logs for the threads that hand over leadership. They must not wait for the node's output, which may be a file on the hanging disk. */
final class HandoverLog {
    private static final int MAX_LINES = 64;

    /** Runs statements that log, in order. Drops them while too many wait. */
    static final Executor WRITER = new ThreadPoolExecutor(
            0,
            1,
            1,
            TimeUnit.SECONDS,
            new ArrayBlockingQueue<>(MAX_LINES),
            Thread.ofPlatform().daemon().name("handover-log").factory(),
            new ThreadPoolExecutor.DiscardPolicy());

    private HandoverLog() {}
}
