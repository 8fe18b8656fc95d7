package io.walnut.node.service;

import java.util.List;

/** Runs an operation under the rules that all operations except appends share: permission, request quota and audit. */
final class CallRunner {
    private final Quotas quotas;

    interface Work<T> {
        T run() throws ServiceException;
    }

    CallRunner(Quotas quotas) {
        this.quotas = quotas;
    }

    <T> T run(CallContext call, ServiceOperation operation, String log, Work<T> work) throws ServiceException {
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
