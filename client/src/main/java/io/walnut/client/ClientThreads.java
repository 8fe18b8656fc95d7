package io.walnut.client;

import java.util.concurrent.ThreadFactory;

/** Creates the threads of a client. None of them keeps the program alive. */
final class ClientThreads {
    private static final ThreadFactory LIGHT = virtualIfAvailable();

    private ClientThreads() {}

    static ThreadFactory daemons(String name) {
        return task -> {
            Thread thread = new Thread(task, name);
            thread.setDaemon(true);
            return thread;
        };
    }

    /** Returns an unstarted thread for a task that mostly waits. It is virtual from Java 21 on. */
    static Thread light(String name, Runnable task) {
        Thread thread = LIGHT.newThread(task);
        thread.setName(name);
        return thread;
    }

    private static ThreadFactory virtualIfAvailable() {
        try {
            Object builder = Thread.class.getMethod("ofVirtual").invoke(null);
            return (ThreadFactory) Class.forName("java.lang.Thread$Builder")
                    .getMethod("factory")
                    .invoke(builder);
        } catch (ReflectiveOperationException e) {
            return daemons("walnut-client");
        }
    }
}
