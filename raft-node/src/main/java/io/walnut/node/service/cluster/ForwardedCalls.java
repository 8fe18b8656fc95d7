package io.walnut.node.service.cluster;

import io.walnut.node.raft.LeaderRequests;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.security.AccessControl;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Principal;
import io.walnut.node.service.CallContext;
import io.walnut.node.service.ServiceException;
import io.walnut.node.service.ServiceException.Code;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Passes a call on to the leader, for protocols whose clients send changes to any node. The follower has authenticated the caller. The
 * leader trusts it in that, and then checks permissions and writes the audit log as if the caller had connected to it. Thread-safe.
 *
 * <pre>
 *  name of the call | role | name of the principal | address of the caller | request of the protocol
 * </pre>
 *
 * The first four fields are in the format of {@link DataOutputStream#writeUTF}.
 */
public final class ForwardedCalls {
    /** The leader runs or queues 32 requests of all its followers together. */
    private static final int MAX_IN_FLIGHT = 8;

    private static final Duration MAX_QUEUE_TIME = Duration.ofSeconds(10);

    private final RaftGroupNode group;
    private final LeaderRequests requests;
    private final AccessControl access;
    private final Semaphore inFlight = new Semaphore(MAX_IN_FLIGHT, true);

    public ForwardedCalls(RaftGroupNode group, LeaderRequests requests, AccessControl access) {
        this.group = group;
        this.requests = requests;
        this.access = access;
    }

    /** Sets the function that answers the calls that other members forward to this one. It may block. */
    public void serve(BiFunction<CallContext, byte[], byte[]> protocol) {
        requests.answerWith(envelope -> {
            var in = new DataInputStream(new ByteArrayInputStream(envelope));
            String name = in.readUTF();
            Principal who = new Principal(Principal.Role.valueOf(in.readUTF()), in.readUTF());
            Origin origin = new Origin(in.readUTF(), access);
            try {
                return protocol.apply(
                        new CallContext(name, access.identify(who, null), origin, OptionalLong.empty()),
                        in.readAllBytes());
            } catch (AccessRefusedException e) {
                throw new IOException(origin.refused(name, e), e);
            }
        });
    }

    /**
     * Sends a request to the leader, and waits for its answer.
     *
     * @param name the protocol's name for the call
     * @param address the IP address of the caller
     */
    public byte[] forward(CallContext call, String name, String address, byte[] request) throws ServiceException {
        call.requireValidToken();
        try {
            if (!inFlight.tryAcquire(MAX_QUEUE_TIME.toMillis(), TimeUnit.MILLISECONDS)) {
                throw ServiceException.unavailable("too many requests are waiting for the leader; try again later");
            }
            try {
                String leader = group.leader()
                        .orElseThrow(() ->
                                ServiceException.unavailable("this node knows no leader at the moment; try again"));
                return requests.send(group, leader, envelope(name, call.caller().who(), address, request))
                        .get();
            } finally {
                inFlight.release();
            }
        } catch (ExecutionException | IOException e) {
            throw ServiceException.of(
                    Code.OUTCOME_UNKNOWN,
                    "the leader did not answer, and may have applied the change: "
                            + ServiceException.unwrap(e).getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ServiceException.of(Code.OUTCOME_UNKNOWN, "this node is stopping");
        }
    }

    private static byte[] envelope(String name, Principal who, String address, byte[] request) throws IOException {
        var bytes = new ByteArrayOutputStream();
        var out = new DataOutputStream(bytes);
        out.writeUTF(name);
        out.writeUTF(who.role().name());
        out.writeUTF(who.name());
        out.writeUTF(address);
        out.write(request);
        return bytes.toByteArray();
    }

    private record Origin(String address, AccessControl access) implements CallContext.Source {
        /** The follower has already counted the call towards the client's quota. */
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
