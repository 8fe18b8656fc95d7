package io.walnut.node.service.cluster;

import io.walnut.node.raft.LeaderRequests;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.security.AccessControl;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Principal;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.task.Environment;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Passes a call on to the leader, for protocols whose clients send changes to any node. The follower has authenticated the caller. The
 * leader trusts it in that, and then checks permissions and writes the audit log as if the caller had connected to it. Thread-safe.
 *
 * <pre>
 *  protocol | name of the call | role | name of the principal | address of the caller | request of the protocol
 * </pre>
 *
 * The first five fields are in the format of {@link DataOutputStream#writeUTF}.
 */
public final class ForwardedCalls {
    /** The leader runs or queues 32 requests of all its followers together. */
    private static final int MAX_IN_FLIGHT = 8;

    private static final Duration MAX_QUEUE_TIME = Duration.ofSeconds(10);

    /** A leader that has handed over still answers the calls that it has accepted. */
    private static final Duration WAIT_FOR_FORMER_LEADER = Duration.ofSeconds(1);

    private static final long CHECK_LEADER_MS = 50;

    /** The protocols that forward calls. Their names are part of the message. */
    public enum Protocol {
        KAFKA,
        REST,
        CONSOLE
    }

    /** Answers the calls of one protocol that other members forward to this one. It may block. */
    public interface Handler {
        byte[] answer(CallContext call, byte[] request) throws IOException;
    }

    private final Map<Protocol, Handler> handlers = new ConcurrentHashMap<>();
    private final String nodeId;
    private final RaftGroupNode raft;
    private final LeaderRequests requests;
    private final AccessControl access;
    private final Semaphore inFlight = new Semaphore(MAX_IN_FLIGHT, true);

    public ForwardedCalls(String nodeId, RaftGroupNode raft, LeaderRequests requests, AccessControl access) {
        this.nodeId = nodeId;
        this.raft = raft;
        this.requests = requests;
        this.access = access;
    }

    public void serve(Protocol protocol, Handler handler) {
        handlers.put(protocol, handler);
        requests.answerWith(this::answer);
    }

    private byte[] answer(byte[] envelope) throws IOException {
        var in = new DataInputStream(new ByteArrayInputStream(envelope));
        Handler handler = handlers.get(Protocol.valueOf(in.readUTF()));
        if (handler == null) {
            throw new IOException("it is starting, or kafka.port is not set there");
        }
        String name = in.readUTF();
        Principal who = new Principal(Principal.Role.valueOf(in.readUTF()), in.readUTF());
        Origin origin = new Origin(in.readUTF(), access);
        try {
            return handler.answer(
                    new CallContext(
                            name, access.identify(who, null), origin, OptionalLong.empty(), Environment.system()),
                    in.readAllBytes());
        } catch (AccessRefusedException e) {
            throw new IOException(origin.refused(name, e), e);
        }
    }

    /** Returns whether this node believes that the member with this id leads. Cheap. */
    public boolean isLeader(String member) {
        return raft.leader().filter(member::equals).isPresent();
    }

    /**
     * Sends a request to the leader, and waits for its answer until shortly after it has stopped leading. Never sends it twice.
     *
     * @param name the protocol's name for the call
     * @param address the IP address of the caller
     */
    public byte[] forward(Protocol protocol, CallContext call, String name, String address, byte[] request)
            throws ServiceException {
        call.requireValidToken();
        try {
            if (!inFlight.tryAcquire(MAX_QUEUE_TIME.toMillis(), TimeUnit.MILLISECONDS)) {
                throw ServiceException.unavailable("too many requests are waiting for the leader; try again later");
            }
            try {
                String leader = raft.leader()
                        .orElseThrow(() ->
                                ServiceException.unavailable("this node knows no leader at the moment; try again"));
                if (leader.equals(nodeId)) {
                    throw ServiceException.unavailable("this node has just become the leader; try again");
                }
                byte[] envelope = envelope(protocol, name, call.caller().who(), address, request);
                return awaitAnswer(leader, requests.send(raft, leader, envelope));
            } finally {
                inFlight.release();
            }
        } catch (ExecutionException | IOException e) {
            if (e.getCause() instanceof ConnectException) { // the request was never sent
                throw ServiceException.unavailable("this node cannot connect to the leader; try again");
            }
            throw ServiceException.of(
                    Code.OUTCOME_UNKNOWN,
                    "the leader did not answer, and may have applied the change: "
                            + ServiceException.unwrap(e).getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ServiceException.of(Code.OUTCOME_UNKNOWN, "this node is stopping");
        }
    }

    private byte[] awaitAnswer(String leader, Future<byte[]> answer)
            throws ExecutionException, InterruptedException, IOException {
        long ledNanos = System.nanoTime();
        do {
            try {
                return answer.get(CHECK_LEADER_MS, TimeUnit.MILLISECONDS);
            } catch (TimeoutException e) {
                ledNanos = isLeader(leader) ? System.nanoTime() : ledNanos;
            }
        } while (System.nanoTime() - ledNanos < WAIT_FOR_FORMER_LEADER.toNanos());
        throw new IOException("this node no longer follows " + leader);
    }

    private static byte[] envelope(Protocol protocol, String name, Principal who, String address, byte[] request)
            throws IOException {
        var bytes = new ByteArrayOutputStream();
        var out = new DataOutputStream(bytes);
        out.writeUTF(protocol.name());
        out.writeUTF(name);
        out.writeUTF(who.role().name());
        out.writeUTF(who.name());
        out.writeUTF(address);
        out.write(request);
        return bytes.toByteArray();
    }

    private record Origin(String address, AccessControl access) implements CallContext.Source {
        /** The quotas of the leader count the caller by its principal or its address. */
        @Override
        public @Nullable String clientId() {
            return null;
        }

        @Override
        public String refused(String call, AccessRefusedException reason) {
            return access.refused(address, call, reason);
        }
    }
}
