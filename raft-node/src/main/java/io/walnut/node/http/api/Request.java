package io.walnut.node.http.api;

import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** What the API needs to know of an HTTP request and its connection. */
public interface Request {
    String method();

    /** Returns the path and the query, as they were sent. */
    String target();

    @Nullable
    String header(String name);

    Caller caller() throws AccessRefusedException;

    /** Records a refusal, and returns the message for the caller. */
    String refused(String call, AccessRefusedException reason);

    /** Completes when the connection is closed, and the response therefore takes no more memory. */
    CompletableFuture<?> closed();
}
