package io.walnut.node.service.call;

import java.util.List;

/** Runs an operation under the rules that all operations except appends share: permission, request quota and audit. */
public final class CallRunner {
    private final Quotas quotas;

    public interface Work<T> {
        T run() throws ServiceException;
    }

    public CallRunner(Quotas quotas) {
        this.quotas = quotas;
    }

    public <T> T run(CallContext call, ServiceOperation operation, String log, Work<T> work) throws ServiceException {
        call.authorize(operation, log);
        T result;
        try {
            quotas.admit(call, List.of());
            result = work.run();
        } catch (ServiceException | RuntimeException e) {
            ServiceException failure = ServiceException.from(e);
            call.audit(operation, log, failure.code());
            throw failure;
        }
        call.audit(operation, log, null);
        return result;
    }
}
