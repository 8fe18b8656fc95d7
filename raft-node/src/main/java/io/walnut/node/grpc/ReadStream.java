package io.walnut.node.grpc;

import com.google.protobuf.ByteString;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.walnut.node.batch.RecordPage;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.MinFreshness;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.read.ReadFilter;
import io.walnut.node.service.read.ReadOperations;
import io.walnut.node.service.read.ReadSink;
import io.walnut.node.service.read.ReadSpec;
import io.walnut.protocol.v1.CompactedRange;
import io.walnut.protocol.v1.Freshness;
import io.walnut.protocol.v1.ReadConsistency;
import io.walnut.protocol.v1.ReadRequest;
import io.walnut.protocol.v1.ReadResponse;
import io.walnut.protocol.v1.RecordFilter;
import io.walnut.protocol.v1.TailRequest;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.util.BitSet;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/** One Read or Tail call. It runs in its own virtual thread, which gRPC's callbacks for readiness and cancellation unpark. */
final class ReadStream implements ReadSink {
    private final ServerCallStreamObserver<PageMessage> client;
    private final GrpcErrors errors;

    private boolean heartbeats;
    private LongUnaryOperator lastBoundary = _ -> 0;

    private interface Work {
        void run(CallContext call) throws ServiceException;
    }

    ReadStream(StreamObserver<PageMessage> client, GrpcErrors errors) {
        this.client = (ServerCallStreamObserver<PageMessage>) client;
        this.errors = errors;
    }

    void read(ReadOperations reads, ReadRequest request) {
        lastBoundary = reads::lastBoundary;
        start(call -> {
            ReadSpec spec = new ReadSpec(
                    request.getLog(),
                    request.getLogId(),
                    request.getFromOffset(),
                    consistency(request.getConsistency()),
                    request.hasFreshness() ? freshness(request.getFreshness()) : null,
                    filter(request.getFilter()),
                    request.getAcceptsGaps(),
                    scope(request.getWantsSuperseded()));
            reads.read(call, spec, request.getMaxRecords(), request.getMaxBytes(), this);
        });
    }

    void tail(ReadOperations reads, TailRequest request) {
        lastBoundary = reads::lastBoundary;
        heartbeats = request.getHeartbeatMs() != 0;
        start(call -> {
            ReadSpec spec = new ReadSpec(
                    request.getLog(),
                    request.getLogId(),
                    request.getFromOffset(),
                    consistency(request.getConsistency()),
                    request.hasFreshness() ? freshness(request.getFreshness()) : null,
                    filter(request.getFilter()),
                    request.getAcceptsGaps(),
                    scope(request.getWantsSuperseded()));
            reads.tail(call, spec, Integer.toUnsignedLong(request.getHeartbeatMs()), this);
        });
    }

    /** Uses a separate thread, because gRPC runs the handlers that are set here only after the service's method has returned. */
    private void start(Work work) {
        CallContext call = CallContexts.current();
        Thread thread = Thread.ofVirtual().name("read").unstarted(() -> {
            try {
                work.run(call);
                if (!client.isCancelled()) {
                    client.onCompleted();
                }
            } catch (Exception | Error e) { // nothing else would end the call
                if (!client.isCancelled()) {
                    client.onError(errors.status(e));
                }
            }
        });
        client.setOnReadyHandler(() -> LockSupport.unpark(thread));
        client.setOnCancelHandler(() -> LockSupport.unpark(thread));
        thread.start();
    }

    static Consistency consistency(ReadConsistency consistency) throws ServiceException {
        return switch (consistency) {
            case READ_CONSISTENCY_LINEARIZABLE -> Consistency.LINEARIZABLE;
            case READ_CONSISTENCY_COMMITTED -> Consistency.COMMITTED;
            case UNRECOGNIZED -> throw ServiceException.invalid("unknown consistency");
        };
    }

    static MinFreshness freshness(Freshness freshness) {
        return new MinFreshness(freshness.getToken(), freshness.getMaxStalenessMs());
    }

    private static ReadSpec.Scope scope(boolean wantsSuperseded) {
        return wantsSuperseded ? ReadSpec.Scope.PARTITION : ReadSpec.Scope.LOG;
    }

    /** Returns a bit for each record, because a list of offsets might not fit into the message. */
    private static ByteString superseded(RecordPage page) {
        var bits = new BitSet();
        int first = 0;
        for (RecordPage.Run run : page.runs()) {
            OffsetRanges own = page.superseded().within(run.baseOffset(), run.baseOffset() + run.count());
            for (int i = 0; i < own.size(); i++) {
                bits.set(first + (int) (own.from(i) - run.baseOffset()), first + (int) (own.to(i) - run.baseOffset()));
            }
            first += run.count();
        }
        return ByteString.copyFrom(bits.toByteArray());
    }

    private static @Nullable ReadFilter filter(RecordFilter filter) {
        if (filter.equals(RecordFilter.getDefaultInstance())) {
            return null;
        }
        return new ReadFilter(
                filter.hasKey() ? filter.getKey().asReadOnlyByteBuffer() : null,
                filter.hasKeyPrefix() ? filter.getKeyPrefix().asReadOnlyByteBuffer() : null,
                filter.getHeadersList().stream()
                        .map(header -> new ReadFilter.RequiredHeader(
                                header.getName(), header.getValue().asReadOnlyByteBuffer()))
                        .toList());
    }

    @Override
    public boolean isReady() {
        return client.isReady();
    }

    @Override
    public boolean isCancelled() {
        return client.isCancelled();
    }

    @Override
    public void send(LogInfo log, RecordPage page, boolean atEnd) {
        ReadResponse.Builder message = ReadResponse.newBuilder();

        OffsetRanges gaps = page.compacted();
        for (int i = 0; i < gaps.size(); i++) {
            message.addCompacted(
                    CompactedRange.newBuilder().setFromOffset(gaps.from(i)).setToOffset(gaps.to(i)));
        }
        if (page.superseded().size() > 0) {
            message.setSuperseded(superseded(page));
        }
        client.onNext(new PageMessage(
                page.runs(),
                message.setNextOffset(page.nextOffset())
                        .setEndOffset(log.endOffset())
                        .setAtEnd(atEnd)
                        .setSealed(log.sealed())
                        .setLogId(log.id())
                        .setBeats(heartbeats)
                        .setLastBoundary(lastBoundary.applyAsLong(log.id()))
                        .build()));
    }
}
