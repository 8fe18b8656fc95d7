package io.walnut.cli.cluster;

import io.walnut.client.Admin;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.admin.v1.LogLevelInfo;
import io.walnut.protocol.admin.v1.LogLevelsRequest;
import io.walnut.protocol.admin.v1.PingRequest;
import io.walnut.protocol.admin.v1.ReportRequest;
import io.walnut.protocol.admin.v1.SetLogLevelRequest;
import io.walnut.protocol.admin.v1.SupportServiceGrpc;
import io.walnut.protocol.v1.ErrorCode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** The calls of the support service, each as one attempt at one member. None needs a leader. Thread-safe. */
public final class MemberCalls {
    /** Failures that the caller has to correct, and that every member would answer alike. */
    private static final Set<ErrorCode> OF_THE_CALLER =
            Set.of(ErrorCode.ERROR_CODE_PERMISSION_DENIED, ErrorCode.ERROR_CODE_INVALID_ARGUMENT);

    private final Admin admin;
    private final Map<String, String> addresses;

    /**
     * Finds the members.
     *
     * @param endpoints addresses that are preferred to those that the members advertise
     */
    public MemberCalls(Walnut walnut, String endpoints) {
        this(walnut, MemberAddresses.of(walnut, endpoints));
    }

    public MemberCalls(Walnut walnut, Map<String, String> addresses) {
        this.admin = walnut.admin();
        this.addresses = addresses;
    }

    /** Returns why one member did not answer. Throws the failure again if it is the caller's. */
    public static String failure(WalnutException failure) {
        if (OF_THE_CALLER.contains(failure.code())) {
            throw failure;
        }
        return String.valueOf(failure.getMessage());
    }

    public List<String> ids() {
        return List.copyOf(addresses.keySet());
    }

    public String address(String id) {
        return Objects.requireNonNull(addresses.get(id));
    }

    /** Sends so many bytes, and returns the member's Unix time in microseconds. */
    public long ping(String id, int bytes) {
        PingRequest request =
                PingRequest.newBuilder().setPadding("x".repeat(bytes)).build();
        return admin.callAt(address(id), SupportServiceGrpc.getPingMethod(), request)
                .getTimeUs();
    }

    public Map<String, String> report(String id) {
        return admin.callAt(address(id), SupportServiceGrpc.getGetReportMethod(), ReportRequest.getDefaultInstance())
                .getFilesMap();
    }

    public List<LogLevelInfo> logLevels(String id) {
        return admin.callAt(
                        address(id), SupportServiceGrpc.getGetLogLevelsMethod(), LogLevelsRequest.getDefaultInstance())
                .getLevelsList();
    }

    public List<LogLevelInfo> setLogLevel(String id, String logger, String level, Duration duration) {
        SetLogLevelRequest request = SetLogLevelRequest.newBuilder()
                .setLogger(logger)
                .setLevel(level)
                .setDurationMs(duration.toMillis())
                .build();
        return admin.callAt(address(id), SupportServiceGrpc.getSetLogLevelMethod(), request)
                .getLevelsList();
    }
}
