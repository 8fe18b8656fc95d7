package io.walnut.node.service.append;

import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Quotas;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.state.AppendReceipt;
import io.walnut.node.task.Environment;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/**
 * A stream of appends that reach the batcher in the order of the calls. It never blocks, so an event loop can call it. A batch that
 * may have to wait or takes long to check is deferred to a virtual thread, and later batches queue behind it. One thread at a time
 * may use a sequence.
 */
public final class AppendSequence {

    private final Environment environment;
    private final AppendOperations appends;
    private final CallContext call;
    private final Runnable admitted;
    private final BooleanSupplier cancelled;

    /** Completes when all deferred batches have been passed on. */
    private CompletableFuture<?> deferred = CompletableFuture.completedFuture(null);

    private boolean lastWasDeferred;

    AppendSequence(
            AppendOperations appends,
            CallContext call,
            Runnable admitted,
            BooleanSupplier cancelled,
            Environment environment) {
        this.environment = environment;

        this.appends = appends;
        this.call = call;
        this.admitted = admitted;
        this.cancelled = cancelled;
    }

    /**
     * Appends a batch after those of earlier calls.
     *
     * @return a future like that of {@link AppendOperations#append}
     * @throws ServiceException if the caller may not append to the log. The batch is then not reported as admitted
     */
    @SuppressWarnings("FutureReturnValueIgnored") // the inner future is returned
    public CompletableFuture<AppendReceipt> append(NewBatch batch) throws ServiceException {
        call.authorize(ServiceOperation.APPEND, batch.log());
        if (batch.hasKeys()) { // it may be submitted twice, and would then lose its place
            admitted.run();
            lastWasDeferred = false;
            return CompletableFuture.failedFuture(
                    ServiceException.invalid(
                            "a stream cannot have a batch with an idempotency key or a condition on a key; append it with a call of its own"));
        }
        Quotas.Use quick = deferred.isDone() ? appends.useIfQuick(batch) : null;
        lastWasDeferred = quick == null;
        if (quick != null) {
            return appends.appendAuthorized(call, batch, quick, admitted);
        }
        var passedOn = deferred.handleAsync(
                (_, _) -> cancelled.getAsBoolean()
                        ? CompletableFuture.<AppendReceipt>failedFuture(
                                ServiceException.unavailable("the stream has ended"))
                        : appends.appendAuthorized(call, batch, null, admitted),
                environment::startVirtual);
        deferred = passedOn;
        return passedOn.thenCompose(Function.identity());
    }

    /** Returns whether the last batch was deferred. The node's budget does not cover a deferred batch, so its connection must. */
    public boolean lastWasDeferred() {
        return lastWasDeferred;
    }
}
