package io.walnut.chaos.workload;

import java.util.List;
import java.util.Random;
import java.util.function.Supplier;

/**
 * Reads from random offsets, which are archived if the cluster has an object store. The first log is never trimmed, so each of its
 * records must still be there at the end of the run.
 */
final class CatchUpWorkload implements Workload {
    private static final int READ = 200;
    private static final int LARGEST_TRIM = 20;

    @Override
    public String name() {
        return "catch-up";
    }

    @Override
    public String text() {
        return "appends, trims, and reads of old records at any node";
    }

    @Override
    public Workload.Client client(Context context) {
        Random random = context.random();
        List<LogClient> logs =
                context.logs().stream().map(log -> new LogClient(context, log)).toList();
        Supplier<LogClient> any = () -> logs.get(random.nextInt(logs.size()));
        Mix mix = new Mix(random)
                .add(12, () -> any.get().append())
                .add(1, () -> any.get().describe());
        if (logs.size() > 1) {
            mix.add(1, () -> {
                LogClient log = logs.get(random.nextInt(1, logs.size()));
                log.trim(Math.min(log.end(), log.start() + random.nextInt(LARGEST_TRIM)));
            });
        }
        // A failing store blocks readers, so half of the clients never read, and keep the archiver busy.
        if (context.number() % 2 == 1) {
            mix.add(2, () -> {
                        LogClient log = any.get();
                        log.read(anyOffset(log, random), READ);
                    })
                    .add(2, () -> {
                        LogClient log = any.get();
                        log.read(
                                anyOffset(log, random),
                                READ,
                                context.nodes()
                                        .get(random.nextInt(context.nodes().size())));
                    });
        }
        return mix;
    }

    private static long anyOffset(LogClient log, Random random) {
        return random.nextLong(log.start(), log.end() + 1);
    }
}
