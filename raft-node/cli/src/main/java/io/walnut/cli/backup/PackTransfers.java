package io.walnut.cli.backup;

import com.google.common.collect.Iterators;
import io.walnut.node.raft.snapshot.Parallel;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Works on a few packs at a time, and keeps the heap for them within a limit. */
final class PackTransfers {
    /** No pack is begun before all those of the earlier groups have been finished. */
    static final int GROUP = 64;

    private static final int MEMORY_BYTES = 96 << 20;

    interface Transfer<T> {
        void run(T item) throws IOException, InterruptedException;
    }

    private PackTransfers() {}

    static void forEach(Stream<Pack> packs, Transfer<Pack> transfer) throws IOException, InterruptedException {
        forEach(packs, Pack::bytes, transfer);
    }

    /** After a failure, the running transfers finish, so that a later attempt need not repeat them. */
    static <T> void forEach(Stream<T> items, ToIntFunction<T> bytes, Transfer<T> transfer)
            throws IOException, InterruptedException {
        var failure = new AtomicReference<@Nullable IOException>();
        var memory = new Semaphore(MEMORY_BYTES, true);
        for (Iterator<List<T>> groups = Iterators.partition(items.iterator(), GROUP); groups.hasNext(); ) {
            var _ = Parallel.map(groups.next(), item -> {
                int needed = Math.min(bytes.applyAsInt(item), MEMORY_BYTES);
                memory.acquire(needed);
                try {
                    if (failure.get() == null) {
                        transfer.run(item);
                    }
                } catch (IOException e) {
                    failure.compareAndSet(null, e);
                } finally {
                    memory.release(needed);
                }
                return item;
            });
            IOException first = failure.get();
            if (first != null) {
                throw first;
            }
        }
    }
}
