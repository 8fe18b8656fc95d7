package io.walnut.wal.store;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.Durability;
import io.walnut.wal.Logs;
import io.walnut.wal.WalException;
import io.walnut.wal.WalObserver;
import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.io.ForwardingStorage;
import io.walnut.wal.io.Storage;
import io.walnut.wal.io.StorageFile;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Disturbs each storage operation in turn while a store and its WAL are opened and closed. No thread, lock, open file or temporary
 * file may remain.
 */
@Tag("full")
@SuppressWarnings("deprecation") // LogStore
class FailedOpenAndCloseTest {
    enum Fault {
        IO_EXCEPTION,
        RUNTIME_EXCEPTION,
        ERROR,
        INTERRUPT
    }

    /** The observer throws as well, because a failure of the storage often poisons the log. */
    private static final LogStoreOptions OPTIONS = LogStoreOptions.defaults()
            .withWal(Logs.threads()
                    .withDurability(Durability.interval(Duration.ofDays(1), 1 << 20))
                    .withObserver(new WalObserver() {
                        @Override
                        public void poisoned(WalException cause) {
                            throw new NoClassDefFoundError("planted");
                        }
                    }));

    @ParameterizedTest
    @EnumSource
    void nothingIsLeftBehind(Fault fault) throws Exception {
        Map<String, byte[]> files = filesAfterACrash();
        AtomicInteger untilFault = new AtomicInteger();
        for (int nth = 1; untilFault.get() <= 0; nth++) {
            untilFault.set(nth);
            FaultyStorage disk = FaultyStorage.of(files);
            TrackedStorage storage = new TrackedStorage(disk);
            FutureTask<Boolean> service = new FutureTask<>(() -> {
                LogStore.open(storage, OPTIONS).close();
                return true;
            });
            ThreadGroup threads = new ThreadGroup("service"); // the threads of the log inherit it
            Thread caller = new Thread(threads, service);
            AtomicReference<FaultyStorage.Kind> struck = new AtomicReference<>();
            disk.refuse((_, kind, _) -> {
                if (untilFault.decrementAndGet() == 0) {
                    struck.set(kind);
                    strike(fault, caller);
                }
            });
            caller.start();
            caller.join();

            String when = fault + " at operation " + nth;
            await("all threads have ended after " + when, () -> threads.activeCount() == 0);
            untilFault.updateAndGet(left -> left > 0 ? Integer.MAX_VALUE : left);
            assertThat(storage.open).as(when).isEmpty();
            assertThat(storage.closed).as(when).isTrue();
            if (struck.get() != FaultyStorage.Kind.RENAME) { // its outcome is unknown, so only recovery may clean up
                assertThat(disk.list()).as(when).noneMatch(name -> name.endsWith(".tmp"));
            }
            try (LogStore store = LogStore.open(disk, OPTIONS)) {
                assertThat(LogStoreTest.contents(store, "orders")).as(when).containsExactly("0:one", "1:two");
            }
        }
    }

    private static void strike(Fault fault, Thread caller) throws IOException {
        switch (fault) {
            case IO_EXCEPTION -> throw new IOException("planted");
            case RUNTIME_EXCEPTION -> throw new IllegalStateException("planted");
            case ERROR -> throw new NoClassDefFoundError("planted");
            case INTERRUPT -> caller.interrupt();
        }
    }

    /** Opening these files needs recovery and a replay, and closing them saves an image. */
    private static Map<String, byte[]> filesAfterACrash() throws Exception {
        FaultyStorage disk = new FaultyStorage();
        LogStoreOptions inline = OPTIONS.withWal(Logs.inline());
        try (LogStore store = LogStore.open(disk, inline)) {
            store.create("orders");
            store.append(LogStoreTest.batch("orders", "one"));
        }
        try (LogStore store = LogStore.open(disk, inline)) {
            store.append(LogStoreTest.batch("orders", "two"));
            return disk.contents();
        }
    }

    private static final class TrackedStorage extends ForwardingStorage {
        private final Map<StorageFile, String> open = new ConcurrentHashMap<>();
        private volatile boolean closed;

        TrackedStorage(Storage storage) {
            super(storage);
        }

        @Override
        protected StorageFile wrap(String name, StorageFile file) {
            StorageFile tracked = new ForwardingFile(file) {
                @Override
                public void close() throws IOException {
                    open.remove(this);
                    super.close();
                }
            };
            open.put(tracked, name);
            return tracked;
        }

        @Override
        public void close() throws IOException {
            closed = true;
            super.close();
        }
    }
}
