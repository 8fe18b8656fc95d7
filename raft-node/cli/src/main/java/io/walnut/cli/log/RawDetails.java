package io.walnut.cli.log;

import io.walnut.client.Walnut;
import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.LogDetails;
import io.walnut.protocol.v1.LogServiceGrpc;

/** Asks for the details of a log that the Java client does not offer. */
public final class RawDetails {
    private RawDetails() {}

    public static LogDetails of(Walnut walnut, String log) {
        var request = DescribeLogRequest.newBuilder().setName(log).setWithDetails(true);
        return walnut.admin()
                .call(LogServiceGrpc.getDescribeLogMethod(), request.build())
                .getDetails();
    }
}
