package io.walnut.node.http.api;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import java.io.IOException;
import java.util.List;

/**
 * One resource of the API.
 *
 * @param path the part after {@link Api#ROOT}
 * @param parameters the names that its query may have
 */
record Route(String path, Rule rule, List<String> parameters, Handler handler) {
    /** Fills in the answer for a caller that has passed the rule. May block. */
    @FunctionalInterface
    interface Handler {
        void answer(Call call, ObjectNode answer)
                throws ApiException, ServiceException, IOException, InterruptedException;
    }

    /** @param seesLogs whether this node shows anything about logs at its HTTP port */
    record Call(CallContext context, Query query, boolean seesLogs) {}
}
