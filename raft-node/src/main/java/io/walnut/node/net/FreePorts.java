package io.walnut.node.net;

import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Finds free ports for nodes that stop and start again. Ports that the kernel chooses ({@code bind} to port 0) come from the
 * range that it also uses for outgoing connections, so another connection could take the port while its node is down. This class
 * uses ports below that range, which begins at 32768 on Linux and at 49152 elsewhere. Thread-safe.
 */
public final class FreePorts {
    private static final int FIRST = 10_000;
    private static final int COUNT = 16_000;
    // Every port is used only once in a process, and different processes begin at different ports.
    private static final AtomicInteger NEXT =
            new AtomicInteger(ThreadLocalRandom.current().nextInt(COUNT));

    private FreePorts() {}

    /**
     * Returns ports of the loopback address on which no process listens now.
     *
     * @param count 1 to 1000
     * @throws IOException if there are not enough
     */
    public static List<Integer> onLoopback(int count) throws IOException {
        var ports = new ArrayList<Integer>();
        for (int tried = 0; ports.size() < count; tried++) {
            if (tried == COUNT) {
                throw new BindException("only " + ports.size() + " of " + count + " ports of " + FIRST + " to "
                        + (FIRST + COUNT - 1) + " are free; stop processes that listen on them");
            }
            int port = FIRST + Math.floorMod(NEXT.getAndIncrement(), COUNT);
            if (isFree(port)) {
                ports.add(port);
            }
        }
        return List.copyOf(ports);
    }

    private static boolean isFree(int port) {
        try {
            new ServerSocket(port, 1, InetAddress.getLoopbackAddress()).close();
            return true;
        } catch (IOException e) {
            return false;
        }
    }
}
