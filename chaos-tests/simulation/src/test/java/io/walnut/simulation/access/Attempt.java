package io.walnut.simulation.access;

import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.simulation.cluster.SimulatedNode;
import java.util.function.Function;

/**
 * A call of a limited user, and the permissions that the manual demands for it.
 *
 * @param shown returns what the answer must equal, or is null if only the permissions are judged
 */
record Attempt(
        String predicate,
        Kind kind,
        Function<Rights, Rights.Verdict> needs,
        Call call,
        Function<Rights, Object> shown) {
    enum Kind {
        /** Goes to the leader, and touches only the users' own logs. */
        CHANGE,
        /** Goes to any node, and is decided by the ACLs that this node has applied. */
        LOCAL_READ,
        /** Goes to any node, which must first catch up, also with the ACLs. */
        LINEARIZABLE_READ
    }

    interface Call {
        Object make(SimulatedNode.Running node, CallContext call) throws Exception;
    }

    interface Change {
        void make(NodeService service, CallContext call) throws Exception;
    }

    interface Query {
        Object ask(NodeService service, CallContext call) throws Exception;
    }

    static Attempt change(String predicate, Function<Rights, Rights.Verdict> needs, Change change) {
        return new Attempt(
                predicate,
                Kind.CHANGE,
                needs,
                (node, call) -> {
                    change.make(node.service(), call);
                    return true;
                },
                null);
    }

    static Attempt read(String predicate, Function<Rights, Rights.Verdict> needs, Query query) {
        return new Attempt(
                predicate, Kind.LINEARIZABLE_READ, needs, (node, call) -> query.ask(node.service(), call), null);
    }

    Attempt showing(Function<Rights, Object> expected) {
        return new Attempt(predicate, kind, needs, call, expected);
    }
}
