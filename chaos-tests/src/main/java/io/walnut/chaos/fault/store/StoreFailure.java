package io.walnut.chaos.fault.store;

import io.walnut.chaos.cluster.store.StoreMessage;
import io.walnut.chaos.cluster.store.StoreRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.Locale;
import java.util.Random;

/** The ways in which a request to the object store goes wrong. */
enum StoreFailure {
    /** An error after which S3 clients do not retry. */
    REFUSED,
    /** An error after which they do. */
    OVERLOADED,
    /** The request takes effect, but its response is an error. */
    UNCONFIRMED,
    /** The request takes effect, but the connection ends during the response. */
    CUT,
    /** The request takes effect only after its sender has given up. */
    LATE,
    /** A change is confirmed but not made, a list is empty, and a download has a wrong bit. */
    WRONG;

    /** Longer than the timeouts of the nodes. */
    private static final Duration LATE_BY = Duration.ofSeconds(4);

    StoreMessage answer(StoreRequest request, Random random) throws IOException, InterruptedException {
        return switch (this) {
            case REFUSED -> StoreMessage.error(403, "AccessDenied");
            case OVERLOADED -> StoreMessage.error(503, "SlowDown");
            case UNCONFIRMED -> {
                StoreMessage _ = request.forward();
                yield StoreMessage.error(409, "OperationAborted");
            }
            case CUT -> request.forward().cut();
            case LATE -> {
                Thread.sleep(LATE_BY);
                yield request.forward();
            }
            case WRONG ->
                switch (request.step()) {
                    case UPLOAD, DELETE -> StoreMessage.response(200, "");
                    case LIST ->
                        StoreMessage.response(
                                200, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>");
                    case VERIFY, READ -> request.forward().withFlippedBit(random);
                };
        };
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
