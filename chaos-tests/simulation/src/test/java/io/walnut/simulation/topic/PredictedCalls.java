package io.walnut.simulation.topic;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.SerialCaller;
import io.walnut.simulation.workload.SimulatedClient;
import java.util.Optional;

/** Makes calls whose answer is known beforehand, unless another client changes the same logs during the call. guarantees.md: such calls "can take effect in either order". Bug: topic-with-a-hole. */
record PredictedCalls(SimulatedClient client, SerialCaller caller) {
    interface Change {
        void make(NodeService service, CallContext call) throws ServiceException;
    }

    interface Query<T> {
        T ask(NodeService service, CallContext call) throws ServiceException;
    }

    /**
     * Returns whether the call has succeeded.
     *
     * @param refusal null if the call must succeed, unless a fault prevents that
     */
    boolean expect(Code refusal, String predicate, Change change) throws InterruptedException {
        client.say(predicate);
        return expect(refusal, (service, call) -> {
                    change.make(service, call);
                    return true;
                })
                .isPresent();
    }

    <T> Optional<T> expect(Code refusal, Query<T> query) throws InterruptedException {
        String before = caller.state();
        Reply<T> reply = caller.call((node, call) -> query.ask(node.service(), call));
        check(
                !reply.isFinal() || caller.isDisturbed() || reply.code() == refusal,
                "a call on a topic is refused exactly if the manual says so",
                () -> "found " + reply + ", expected " + (refusal == null ? "success" : refusal) + " with " + before);
        return Optional.ofNullable(reply.value()).filter(_ -> !caller.isDisturbed());
    }

    void requireEffect(boolean holds) {
        check(holds || caller.isDisturbed(), "a change of a topic reaches all its partitions", caller::state);
    }
}
