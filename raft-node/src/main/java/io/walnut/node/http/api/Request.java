package io.walnut.node.http.api;

import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import io.walnut.node.service.call.CallContext;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** What the API needs to know of an HTTP request and its connection. */
public interface Request extends CallContext.Source {
    String method();

    /** Returns the path and the query, as they were sent. */
    String target();

    @Nullable
    String header(String name);

    Caller caller() throws AccessRefusedException;

    @Override
    default @Nullable String clientId() {
        return header("Walnut-Client-Id");
    }

    /** Completes when the connection is closed, and the response therefore takes no more memory. */
    CompletableFuture<?> closed();
}
