package io.walnut.chaos.workload;

import io.walnut.chaos.history.Call;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.client.Appended;
import io.walnut.client.Appender;
import io.walnut.client.AppenderOptions;
import io.walnut.client.WalnutException;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Two of three clients are producers with up to as many batches in flight as the cluster can deduplicate; the client library
 * retries them if an answer is lost. The others append and read.
 */
final class PipelineWorkload implements Workload {
    @Override
    public String name() {
        return "pipeline";
    }

    @Override
    public String text() {
        return "producers with many batches in flight, whose order must be kept, together with append-read";
    }

    @Override
    public Workload.Client client(Context context) {
        return context.number() % 3 == 0 ? new AppendReadWorkload().client(context) : new Producer(context);
    }

    /** Gives one batch to an appender per step. Replaces the appender after a failure, and now and then. */
    static final class Producer implements Workload.Client {
        private static final int NEW_ONE_IN = 500;
        private static final int LARGEST_WINDOW_LOG2 =
                Integer.numberOfTrailingZeros(AppenderOptions.MAX_BATCHES_IN_FLIGHT);

        private final Context context;
        private final Random random;
        private final String log;
        private @Nullable Stream stream;

        Producer(Context context) {
            this.context = context;
            this.random = context.random();
            this.log = context.logs().get(random.nextInt(context.logs().size()));
        }

        @Override
        public void step() throws InterruptedException {
            if (random.nextInt(NEW_ONE_IN) == 0) {
                close();
            }
            Stream to = stream;
            if (to == null) {
                // Small windows are as frequent as large ones. With the largest window always, the clients that wait
                // for each answer would hardly get a turn.
                to = new Stream(context, log, 1 << random.nextInt(LARGEST_WINDOW_LOG2 + 1));
                stream = to;
            }
            if (!to.append()) {
                close();
            }
        }

        /** Waits for all answers, because batches in flight are not recorded yet. */
        @Override
        public void close() {
            Stream ended = stream;
            stream = null;
            if (ended != null) {
                ended.close();
            }
        }
    }

    /** An appender with its own sequence of records, because an order is only promised within one appender. */
    private static final class Stream {
        private static final long WAIT_MS = 100;
        private static final long LONGEST_CALL_SECONDS = 60;

        private final Appender appender;
        private final BatchGenerator batches;
        private final String log;
        private final int window;
        // One for each batch in flight: in a history, calls that overlap belong to different processes.
        private final BlockingQueue<RecordedProcess> free = new LinkedBlockingQueue<>();

        /** Opens an appender with at most {@code window} batches in flight. */
        Stream(Context context, String log, int window) {
            this.appender = context.walnut().appender(log);
            this.batches = new BatchGenerator(context.recorder().newProcess(), context.random());
            this.log = log;
            this.window = window;
            for (int i = 0; i < window; i++) {
                free.add(RecordedProcess.of(context.recorder(), log));
            }
        }

        /** Appends a batch unless too many are in flight. Returns false if the appender accepts no more batches. */
        boolean append() throws InterruptedException {
            RecordedProcess caller = free.poll(WAIT_MS, TimeUnit.MILLISECONDS);
            if (caller == null) {
                return true;
            }
            BatchGenerator.Batch batch = batches.next();
            long invoked = caller.now();
            try {
                CompletableFuture<Appended> answer = appender.append(batch.array());
                CompletableFuture<?> _ =
                        answer.whenComplete((appended, failure) -> answered(caller, invoked, batch, appended, failure));
                return true;
            } catch (WalnutException | IllegalStateException e) {
                answered(caller, invoked, batch, null, e);
                return false;
            }
        }

        private void answered(
                RecordedProcess caller,
                long invoked,
                BatchGenerator.Batch batch,
                @Nullable Appended appended,
                @Nullable Throwable failure) {
            Call call = failure == null ? caller.ok(invoked) : caller.failed(invoked, cause(failure));
            long offset = appended == null ? Operation.UNKNOWN : appended.firstOffset();
            caller.add(new Append(call, batch.firstId(), batch.count(), offset, true));
            free.add(caller);
        }

        private static Throwable cause(Throwable failure) {
            return failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        }

        void close() {
            try {
                appender.close();
            } catch (WalnutException e) {
                // The failure is already recorded with each batch.
            }
            try {
                for (int i = 0; i < window; i++) {
                    if (free.poll(LONGEST_CALL_SECONDS, TimeUnit.SECONDS) == null) {
                        throw new IllegalStateException("an append to log '" + log + "' has no answer "
                                + LONGEST_CALL_SECONDS + " s after its appender was closed");
                    }
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
