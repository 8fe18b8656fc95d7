package io.walnut.wal.logs.command;

import io.walnut.wal.logs.Bytes;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.gaps.OffsetRanges;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The encoding of what commands say about queues. Little endian:
 *
 * <pre>
 *  configure    1 u8 | log id u64 | queue | lock ms i64 | attempts and flags i32 | back-off ms i64 | delay ms i64 | dead-letter log | start offset i64
 *  reset        2 u8 | log id u64 | queue | next offset i64 | ranges u32 | (from i64 | to i64) ...
 *  take         3 u8 | log id u64 | queue | request id i64 | receipt i64 | count i32 | lock ms i64 | below offset i64
 *  settle       4 u8 | settlements
 *  renew locks  5 u8 | log id u64 | queue
 *  settlements  count u32 | (log id u64 | queue | from i64 | to i64 | receipt i64 | outcome u8 | duration ms i64 | error) ...
 * </pre>
 */
final class QueueCodec {
    private static final List<Settlement.Outcome> OUTCOMES = List.of(Settlement.Outcome.values());

    private QueueCodec() {}

    static int size(String text) {
        return 2 + Bytes.text(text).length;
    }

    static ByteBuffer encode(Command.UseQueues command) {
        ByteBuffer target = CommandCodec.allocate(
                        51,
                        8
                                + 4
                                + command.requests().stream()
                                        .mapToInt(QueueRequest::sizeBytes)
                                        .sum())
                .putLong(command.timestampMs())
                .putInt(command.requests().size());
        command.requests().forEach(request -> put(target, request));
        return target.flip();
    }

    private static void put(ByteBuffer target, QueueRequest request) {
        switch (request) {
            case QueueRequest.Configure(long logId, String queue, QueueSettings settings, long startOffset) -> {
                putQueue(target.put((byte) 1), logId, queue);
                target.putLong(settings.lockMs())
                        .putInt(settings.attemptsAndFlags())
                        .putLong(settings.backoffMs())
                        .putLong(settings.delayMs());
                Bytes.putString(target, Bytes.text(settings.deadLetterLog()));
                target.putLong(startOffset);
            }
            case QueueRequest.Reset(long logId, String queue, long nextOffset, OffsetRanges unfinished) -> {
                putQueue(target.put((byte) 2), logId, queue);
                target.putLong(nextOffset).putInt(unfinished.size());
                for (int i = 0; i < unfinished.size(); i++) {
                    target.putLong(unfinished.from(i)).putLong(unfinished.to(i));
                }
            }
            case QueueRequest.Take take -> {
                putQueue(target.put((byte) 3), take.logId(), take.queue());
                target.putLong(take.requestId())
                        .putLong(take.receipt())
                        .putInt(take.count())
                        .putLong(take.lockMs())
                        .putLong(take.belowOffset());
            }
            case QueueRequest.Settle(List<Settlement> settlements) -> put(target.put((byte) 4), settlements);
            case QueueRequest.RenewLocks(long logId, String queue) -> putQueue(target.put((byte) 5), logId, queue);
        }
    }

    static void put(ByteBuffer target, List<Settlement> settlements) {
        target.putInt(settlements.size());
        for (Settlement each : settlements) {
            putQueue(target, each.logId(), each.queue());
            target.putLong(each.from())
                    .putLong(each.to())
                    .putLong(each.receipt())
                    .put((byte) OUTCOMES.indexOf(each.outcome()))
                    .putLong(each.durationMs());
            Bytes.putString(target, Bytes.text(each.error()));
        }
    }

    private static void putQueue(ByteBuffer target, long logId, String queue) {
        Bytes.putString(target.putLong(logId), Bytes.text(queue));
    }

    static List<QueueRequest> requests(Bytes bytes) throws MalformedException {
        List<QueueRequest> requests = new ArrayList<>();
        for (int left = count("requests", bytes); left > 0; left--) {
            int kind = bytes.u8();
            requests.add(
                    switch (kind) {
                        case 1 ->
                            new QueueRequest.Configure(
                                    bytes.i64(),
                                    bytes.string(),
                                    QueueSettings.decode(
                                            bytes.i64(), bytes.i32(), bytes.i64(), bytes.i64(), bytes.string()),
                                    bytes.i64());
                        case 2 ->
                            new QueueRequest.Reset(
                                    bytes.i64(), bytes.string(), bytes.i64(), CommandDecoder.ranges(bytes));
                        case 3 ->
                            new QueueRequest.Take(
                                    bytes.i64(),
                                    bytes.string(),
                                    bytes.i64(),
                                    bytes.i64(),
                                    bytes.i32(),
                                    bytes.i64(),
                                    bytes.i64());
                        case 4 -> new QueueRequest.Settle(settlements(bytes));
                        case 5 -> new QueueRequest.RenewLocks(bytes.i64(), bytes.string());
                        default ->
                            throw new MalformedException(
                                    "queue command: a request of kind " + kind + ", expected 1 to 5");
                    });
        }
        return requests;
    }

    static List<Settlement> settlements(Bytes bytes) throws MalformedException {
        List<Settlement> settlements = new ArrayList<>();
        for (int left = count("settlements", bytes); left > 0; left--) {
            settlements.add(new Settlement(
                    bytes.i64(),
                    bytes.string(),
                    bytes.i64(),
                    bytes.i64(),
                    bytes.i64(),
                    OUTCOMES.get(CommandDecoder.within("the outcome", bytes.u8(), 0, OUTCOMES.size() - 1L)),
                    bytes.i64(),
                    bytes.string()));
        }
        return settlements;
    }

    private static int count(String what, Bytes bytes) throws MalformedException {
        return CommandDecoder.within("the number of " + what, bytes.i32(), 1, Integer.MAX_VALUE);
    }
}
