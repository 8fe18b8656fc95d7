package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.cluster.Cluster.Node;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * Disturbs a node at its client port: opens thousands of connections and hardly uses them, or sends bytes that are not a request.
 * If the node has a Kafka port, the fault hits that port instead, because the clients of the run use it.
 *
 * <p>Not thread-safe: a run has one nemesis.
 */
final class TrafficFault extends NamedFault {
    private static final int FLOOD = 2_000;
    private static final int CONNECT_MS = 1_000;
    private static final int LARGEST_GARBAGE = 64 * 1024;
    private static final long GARBAGE_EVERY_MS = 5;
    private static final byte[] PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(StandardCharsets.US_ASCII);

    /** The start of a Metadata request of 1,000 bytes. */
    private static final byte[] KAFKA_HEADER = kafkaHeader(1_000, 3, 1);

    private static final int KAFKA_APIS = 70;
    private static final int KAFKA_VERSIONS = 13;

    private final List<Socket> held = new ArrayList<>();
    private @Nullable Thread sender;

    private TrafficFault(FaultClass faultClass) {
        super(faultClass == FaultClass.CONNECTIONS ? "flood" : "garbage", faultClass);
    }

    static List<Fault> all() {
        return List.of(new TrafficFault(FaultClass.CONNECTIONS), new TrafficFault(FaultClass.MALFORMED));
    }

    @Override
    public boolean possible(Cluster cluster) {
        return true;
    }

    @Override
    public List<String> begin(Cluster cluster, Random random) {
        Node node = NodeSelection.ONE.of(cluster, random).getFirst();
        InetSocketAddress address = address(node);
        boolean kafka = !node.kafkaEndpoint().isEmpty();
        byte[] opening = kafka ? KAFKA_HEADER : PREFACE;
        if (faultClass() == FaultClass.MALFORMED) {
            long seed = random.nextLong();
            sender = Thread.ofPlatform().daemon().name("garbage").start(() -> send(address, kafka, new Random(seed)));
            return List.of(node.id());
        }
        for (int i = 0; i < FLOOD; i++) {
            try {
                Socket socket = connect(address);
                held.add(socket);
                if (i % 2 == 0) {
                    socket.getOutputStream().write(opening, 0, 1 + random.nextInt(opening.length)); // and then nothing
                }
            } catch (IOException e) {
                break; // the node may refuse further connections
            }
        }
        return held.isEmpty() ? List.of() : List.of(node.id(), held.size() + " connections");
    }

    static InetSocketAddress address(Node node) {
        String endpoint = node.kafkaEndpoint().isEmpty() ? node.endpoint() : node.kafkaEndpoint();
        int colon = endpoint.lastIndexOf(':');
        return new InetSocketAddress(endpoint.substring(0, colon), Integer.parseInt(endpoint.substring(colon + 1)));
    }

    static Socket connect(InetSocketAddress address) throws IOException {
        Socket socket = new Socket();
        try {
            socket.connect(address, CONNECT_MS);
            return socket;
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    /** Returns the length and the header of a Kafka request without a client id. */
    private static byte[] kafkaHeader(int bodyBytes, int api, int version) {
        ByteBuffer header = ByteBuffer.allocate(2 * Integer.BYTES + 3 * Short.BYTES);
        return header.putInt(header.capacity() - Integer.BYTES + bodyBytes)
                .putShort((short) api)
                .putShort((short) version)
                .array();
    }

    /** Opens one connection after another and sends random bytes, half of the time after a valid start of the protocol. */
    private static void send(InetSocketAddress address, boolean kafka, Random random) {
        while (!Thread.currentThread().isInterrupted()) {
            byte[] garbage = new byte[1 + random.nextInt(LARGEST_GARBAGE)];
            random.nextBytes(garbage);
            try (Socket socket = connect(address)) {
                OutputStream out = socket.getOutputStream();
                boolean validStart = random.nextBoolean();
                if (validStart && kafka) {
                    out.write(kafkaHeader(garbage.length, random.nextInt(KAFKA_APIS), random.nextInt(KAFKA_VERSIONS)));
                } else if (validStart) {
                    out.write(PREFACE);
                    garbage[0] = 0; // keeps the length of the frame below the maximum
                    garbage[Math.min(garbage.length - 1, 3)] = (byte) random.nextInt(10); // an existing frame type
                }
                out.write(garbage);
            } catch (IOException e) {
                // The node may close the connection at any time.
            }
            try {
                Thread.sleep(GARBAGE_EVERY_MS);
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    @Override
    public void heal(Cluster cluster) throws IOException, InterruptedException {
        for (Socket socket : held) {
            socket.close();
        }
        held.clear();
        Thread sending = sender;
        if (sending != null) {
            sender = null;
            sending.interrupt();
            sending.join();
        }
    }
}
