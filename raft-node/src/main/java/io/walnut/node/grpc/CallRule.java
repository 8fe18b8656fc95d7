package io.walnut.node.grpc;

import io.grpc.MethodDescriptor;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import io.walnut.node.security.Permission;
import io.walnut.protocol.v1.AlterLogRequest;
import io.walnut.protocol.v1.AppendAllRequest;
import io.walnut.protocol.v1.ClusterServiceGrpc;
import io.walnut.protocol.v1.CommitCursorRequest;
import io.walnut.protocol.v1.CompactLogRequest;
import io.walnut.protocol.v1.DeleteLogRequest;
import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.FenceLogRequest;
import io.walnut.protocol.v1.FindOffsetRequest;
import io.walnut.protocol.v1.LeaseCursorRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.OpenProducerRequest;
import io.walnut.protocol.v1.ReadRequest;
import io.walnut.protocol.v1.ResolveProducerRequest;
import io.walnut.protocol.v1.SealLogRequest;
import io.walnut.protocol.v1.TailRequest;
import io.walnut.protocol.v1.TrimLogRequest;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The rights that one gRPC call needs. A server with a call that has no rule does not start.
 *
 * @param open whether the call needs no credentials; all others need at least {@link Permission#STATUS}
 * @param needs the further rights for a request
 * @param audited whether a request goes into the audit log; never one with records
 */
record CallRule<Q>(MethodDescriptor<Q, ?> method, boolean open, Function<Q, List<Need>> needs, Predicate<Q> audited) {
    record Need(Permission right, String log) {}

    private static final Map<String, CallRule<?>> ALL = Stream.<CallRule<?>>of(
                    change(LogServiceGrpc.getCreateLogMethod(), Permission.CREATE, LogService::nameOf),
                    change(LogServiceGrpc.getAlterLogMethod(), Permission.ALTER, AlterLogRequest::getName),
                    change(LogServiceGrpc.getSealLogMethod(), Permission.ALTER, SealLogRequest::getName),
                    change(LogServiceGrpc.getCompactLogMethod(), Permission.ALTER, CompactLogRequest::getName),
                    change(LogServiceGrpc.getTrimLogMethod(), Permission.TRIM, TrimLogRequest::getName),
                    change(LogServiceGrpc.getDeleteLogMethod(), Permission.DELETE, DeleteLogRequest::getName),
                    change(LogServiceGrpc.getFenceLogMethod(), Permission.APPEND, FenceLogRequest::getName),
                    onLog(LogServiceGrpc.getAppendMethod(), Permission.APPEND, Appends::logOf),
                    onLog(LogServiceGrpc.getAppendStreamMethod(), Permission.APPEND, Appends::logOf),
                    new CallRule<>(LogServiceGrpc.getAppendAllMethod(), false, CallRule::needsOfAll, _ -> false),
                    onLog(LogServiceGrpc.getOpenProducerMethod(), Permission.APPEND, OpenProducerRequest::getLog)
                            .auditedIf(OpenProducerRequest::getRemove),
                    onLog(LogServiceGrpc.getCommitCursorMethod(), Permission.CONSUME, CommitCursorRequest::getLog)
                            .auditedIf(CommitCursorRequest::getRemove),
                    onLog(LogServiceGrpc.getResolveProducerMethod(), Permission.APPEND, ResolveProducerRequest::getLog),
                    onLog(LogServiceGrpc.getLeaseCursorMethod(), Permission.CONSUME, LeaseCursorRequest::getLog),
                    onLog(LogServiceGrpc.getFindOffsetMethod(), Permission.READ, FindOffsetRequest::getLog),
                    onLog(LogServiceGrpc.getReadMethod(), Permission.READ, ReadRequest::getLog),
                    onLog(LogServiceGrpc.getTailMethod(), Permission.READ, TailRequest::getLog),
                    onLog(LogServiceGrpc.getDescribeLogMethod(), Permission.DESCRIBE, DescribeLogRequest::getName),
                    onNode(LogServiceGrpc.getListLogsMethod(), false), // lists only what the caller may describe
                    onNode(ClusterServiceGrpc.getStatusMethod(), false),
                    onNode(ServerReflectionGrpc.getServerReflectionInfoMethod(), false),
                    onNode(HealthGrpc.getCheckMethod(), true),
                    onNode(HealthGrpc.getWatchMethod(), true))
            .collect(Collectors.toUnmodifiableMap(rule -> rule.method.getFullMethodName(), Function.identity()));

    @SuppressWarnings("unchecked") // the name of a method determines its types
    static <Q> CallRule<Q> of(MethodDescriptor<Q, ?> method) {
        if (method.getFullMethodName().startsWith("walnut.admin.")) {
            return onLog(method, Permission.ADMIN, _ -> "").auditedIf(_ -> !method.isSafe());
        }
        CallRule<?> rule = ALL.get(method.getFullMethodName());
        if (rule == null) {
            throw new IllegalStateException(
                    method.getFullMethodName() + " has no rule; say in CallRule which rights it needs");
        }
        return (CallRule<Q>) rule;
    }

    private static <Q> CallRule<Q> onNode(MethodDescriptor<Q, ?> method, boolean open) {
        return new CallRule<>(method, open, _ -> List.of(), _ -> false);
    }

    private static <Q> CallRule<Q> onLog(MethodDescriptor<Q, ?> method, Permission right, Function<Q, String> log) {
        return new CallRule<>(method, false, request -> List.of(new Need(right, log.apply(request))), _ -> false);
    }

    private static <Q> CallRule<Q> change(MethodDescriptor<Q, ?> method, Permission right, Function<Q, String> log) {
        return onLog(method, right, log).auditedIf(_ -> true);
    }

    private CallRule<Q> auditedIf(Predicate<Q> condition) {
        return new CallRule<>(method, open, needs, condition);
    }

    private static List<Need> needsOfAll(AppendAllRequest request) {
        return Stream.concat(
                        request.getAppendsList().stream()
                                .map(append -> new Need(Permission.APPEND, Appends.logOf(append))),
                        request.getMovesList().stream().map(move -> new Need(Permission.CONSUME, move.getLog())))
                .toList();
    }
}
