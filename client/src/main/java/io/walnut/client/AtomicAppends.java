package io.walnut.client;

import io.walnut.protocol.v1.AppendAllRequest;
import io.walnut.protocol.v1.AppendAllResponse;
import io.walnut.protocol.v1.AppendRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import io.walnut.protocol.v1.ProducerStamp;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Appends to several logs at once. Each call has a producer for itself, so that its retries are recognised; producers are reused,
 * because a log remembers only 10,000 of them. Thread-safe.
 */
final class AtomicAppends {
    private final Caller caller;
    private final ArrayDeque<Sequences> idle = new ArrayDeque<>();

    AtomicAppends(ClusterAccess cluster) {
        this.caller = new Caller(cluster);
    }

    /** A producer, and the number of records that it has appended to each log in its epoch. */
    private static final class Sequences {
        private Producer producer = Producer.create();
        private final Map<String, Long> byLog = new HashMap<>();

        ProducerStamp stamp(String log) {
            return ProducerStamp.newBuilder()
                    .setProducerId(producer.id())
                    .setEpoch(producer.epoch())
                    .setSequence(byLog.getOrDefault(log, 0L))
                    .build();
        }

        void appended(List<LogAppend> appends) {
            appends.forEach(
                    append -> byLog.merge(append.log(), (long) append.records().size(), Long::sum));
        }

        void nextEpoch() {
            producer = producer.nextEpoch();
            byLog.clear();
        }
    }

    List<Appended> append(List<LogAppend> appends, List<CursorMove> moves) {
        Sequences producer;
        synchronized (idle) {
            producer = idle.isEmpty() ? new Sequences() : idle.pop();
        }
        try {
            return append(appends, moves, producer);
        } finally {
            synchronized (idle) {
                idle.push(producer);
            }
        }
    }

    private List<Appended> append(List<LogAppend> appends, List<CursorMove> moves, Sequences producer) {
        while (true) {
            AppendAllResponse answer;
            try {
                answer = caller.call(LogServiceGrpc.getAppendAllMethod(), request(appends, moves, producer));
            } catch (WalnutException.OutOfSequence e) {
                boolean forgotten = !e.mayHaveBeenApplied() && !producer.byLog.isEmpty();
                producer.nextEpoch();
                if (forgotten) {
                    continue; // a log was created anew, or has had too many other producers since
                }
                throw e;
            } catch (WalnutException | IllegalStateException e) {
                // Also after a refusal of unknown origin, because a new epoch does no harm.
                producer.nextEpoch();
                throw e;
            }
            producer.appended(appends);
            return answer.getAppendsList().stream().map(Appended::of).toList();
        }
    }

    private static AppendAllRequest request(List<LogAppend> appends, List<CursorMove> moves, Sequences producer) {
        AppendAllRequest.Builder request = AppendAllRequest.newBuilder();
        for (LogAppend append : appends) {
            AppendRequest.Builder one = AppendRequest.newBuilder()
                    .setLog(LogNames.check(append.log()))
                    .setBatch(BatchEncoder.encode(append.records().toArray(Record[]::new)))
                    .setProducer(producer.stamp(append.log()))
                    .setWriterEpoch(append.condition().writerEpoch());
            if (append.condition().endOffset() != AppendCondition.ANYWHERE) {
                one.setExpectedOffset(append.condition().endOffset());
            }
            request.addAppends(one);
        }
        moves.forEach(move -> request.addMoves(move.protocol()));
        return request.build();
    }
}
