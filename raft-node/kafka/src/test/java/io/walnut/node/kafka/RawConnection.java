package io.walnut.node.kafka;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Queue;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.ProduceRequest;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.utils.Utils;

/** Sends single requests to one node, without the routing and the retries of a client. */
public final class RawConnection implements AutoCloseable {
    private final Socket socket;
    private final Queue<RequestHeader> pending = new ArrayDeque<>();
    private int correlationId;

    public RawConnection(int port) throws IOException {
        this(new Socket(InetAddress.getLoopbackAddress(), port));
    }

    public RawConnection(Socket socket) throws IOException {
        this.socket = socket;
        socket.setSoTimeout(60_000);
        socket.setTcpNoDelay(true);
    }

    public <T extends AbstractResponse> T call(AbstractRequest request, Class<T> type) throws IOException {
        send(request);
        return receive(type);
    }

    public void send(AbstractRequest request) throws IOException {
        var header = new RequestHeader(request.apiKey(), request.version(), "test", correlationId++);
        if (!(request instanceof ProduceRequest produce && produce.acks() == 0)) {
            pending.add(header);
        }
        sendFrame(Utils.toArray(request.serializeWithHeader(header)));
    }

    public <T extends AbstractResponse> T receive(Class<T> type) throws IOException {
        return type.cast(AbstractResponse.parseResponse(receiveFrame(), pending.remove()));
    }

    public void sendFrame(byte[] frame) throws IOException {
        sendBytes(ByteBuffer.allocate(4 + frame.length)
                .putInt(frame.length)
                .put(frame)
                .array());
    }

    public void sendBytes(byte[] bytes) throws IOException {
        socket.getOutputStream().write(bytes);
    }

    public ByteBuffer receiveFrame() throws IOException {
        var in = new DataInputStream(socket.getInputStream());
        return ByteBuffer.wrap(in.readNBytes(in.readInt()));
    }

    /** Waits for the node's next action, and returns whether it closed the connection instead of answering. */
    public boolean isClosedByNode() throws IOException {
        try {
            return socket.getInputStream().read() < 0;
        } catch (SocketException reset) {
            return true;
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
