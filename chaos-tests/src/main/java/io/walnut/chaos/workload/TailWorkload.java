package io.walnut.chaos.workload;

import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.history.Call;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Mode;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.StoredRecord;
import io.walnut.client.WalnutException;
import java.time.Duration;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** Half of the clients append and read; each of the others keeps a tail of one log open, and resumes it where it ended. */
final class TailWorkload implements Workload {
    @Override
    public String name() {
        return "tail";
    }

    @Override
    public String text() {
        return "tails that are kept open and resumed where they ended, together with append-read";
    }

    @Override
    public Workload.Client client(Context context) {
        return context.number() % 2 == 0 ? new AppendReadWorkload().client(context) : new Tail(context);
    }

    /**
     * A tail of one log. Each step records the records that have arrived, or that none did for a while. The pieces of a tail
     * follow each other without a gap, whatever happens between them.
     */
    static final class Tail implements Workload.Client {
        private static final int LARGEST_PIECE = 100;
        private static final Duration WAIT = Duration.ofMillis(100);
        private static final int RESUME_ONE_IN = 200;
        private static final int FARTHEST_BACK = 500;

        private final Context context;
        private final Random random;
        private final String log;
        private final RecordedProcess caller;
        private final NodeClients clients;
        private final Cluster.Node home;
        private final boolean pinned;
        private @Nullable LogReader open;
        private long next;

        Tail(Context context) {
            this.context = context;
            this.random = context.random();
            this.log = context.logs().get(random.nextInt(context.logs().size()));
            this.caller = RecordedProcess.of(context.recorder(), log);
            this.clients = new NodeClients(context);
            // One tail starts at each node, so that a fault of any single node affects a tail. The next one is pinned
            // to a node, and returns what that node has, however old it is.
            int nodes = context.nodes().size();
            int turn = context.number() / 2 % (nodes + 1);
            this.pinned = turn == nodes;
            this.home = context.nodes().get(pinned ? random.nextInt(nodes) : turn);
        }

        @Override
        public void step() {
            RecordRuns runs = new RecordRuns();
            long from = next;
            long invoked = caller.now();
            try {
                LogReader tail = opened();
                StoredRecord record = tail.poll(WAIT);
                if (record == null) {
                    recordSilence(invoked);
                    return;
                }
                for (int i = 1; record != null; i++) {
                    runs.add(record);
                    next = record.offset() + 1;
                    record = i < LARGEST_PIECE ? tail.poll(Duration.ZERO) : null;
                }
                recordArrived(invoked, from, runs);
                // Never resumed after a silence, because that would hide it.
                if (random.nextInt(RESUME_ONE_IN) == 0) {
                    close(tail);
                    next = Math.max(0, next - random.nextInt(FARTHEST_BACK));
                }
            } catch (WalnutException | IllegalStateException e) {
                close(open);
                recordArrived(invoked, from, runs);
                // The bounds in the error may be as old as the tail, so they do not count as current.
                caller.add(LogClient.refused(caller.failed(invoked, e), e, Mode.TAIL, node(), next));
                if (e instanceof WalnutException.OffsetTrimmed trimmed) {
                    next = trimmed.startOffset();
                }
            }
        }

        private LogReader opened() {
            LogReader tail = open;
            if (tail == null) {
                ReadOptions from = ReadOptions.from(next);
                tail = pinned
                        ? context.walnut().tail(log, from.at(home.endpoint()))
                        : clients.at(home).tail(log, from);
                open = tail;
            }
            return tail;
        }

        /**
         * Records that no record arrived. If this process was suspended meanwhile, the call took longer than it waited for
         * records, so the silence counts for no longer than that.
         */
        private void recordSilence(long invoked) {
            Call call = caller.ok(invoked);
            caller.add(Read.nothing(call, node(), next, Math.min(call.returned() - invoked, WAIT.toNanos())));
        }

        private void recordArrived(long invoked, long from, RecordRuns runs) {
            if (!runs.isEmpty()) {
                caller.add(new Read(
                        caller.ok(invoked),
                        Mode.TAIL,
                        node(),
                        from,
                        runs.list(),
                        Operation.UNKNOWN,
                        Operation.UNKNOWN));
            }
        }

        private String node() {
            return pinned ? home.id() : "";
        }

        private void close(@Nullable LogReader tail) {
            if (tail != null) {
                tail.close();
            }
            open = null;
        }

        @Override
        public void close() {
            close(open);
            clients.close();
        }
    }
}
