package io.walnut.wal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.testing.Await;
import io.walnut.wal.internal.format.CleanMarker;
import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.io.FaultyStorage.Kind;
import io.walnut.wal.io.ForwardingStorage;
import io.walnut.wal.io.StorageFile;
import io.walnut.wal.io.StorageFullException;
import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A log is closed while its background works, or while other threads wait for it. */
@Timeout(60)
class CloseWhileOthersWorkTest {
    private final FaultyStorage disk = new FaultyStorage();

    private static void await(CountDownLatch latch) throws IOException {
        try {
            if (!latch.await(30, TimeUnit.SECONDS)) {
                throw new IOException("waited in vain");
            }
        } catch (InterruptedException e) {
            throw new IOException(e);
        }
    }

    /** Otherwise the old log could replace the manifest of the one that is opened next. */
    @Test
    void aListenerThatClosesAPoisonedLogWaitsForTheBackground() throws Exception {
        CountDownLatch listing = new CountDownLatch(1);
        CompletableFuture<Thread> closer = new CompletableFuture<>();
        CompletableFuture<Boolean> listedWhenClosed = new CompletableFuture<>();
        AtomicBoolean held = new AtomicBoolean();
        AtomicBoolean listed = new AtomicBoolean();
        var storage = new ForwardingStorage(disk) {
            @Override
            public StorageFile create(String name) throws IOException {
                if (name.startsWith("MANIFEST")
                        && Thread.currentThread().getName().equals("wal-background")) {
                    held.set(true);
                    listing.countDown();
                    Await.await(
                            "the close waits or has returned",
                            () -> listedWhenClosed.isDone() || (closer.isDone() && awaitsAnExecutor(closer.join())));
                    listed.set(true);
                }
                return super.create(name);
            }
        };
        Wal wal = Wal.open(storage, Logs.threads());
        wal.addDurableListener(new DurableListener() {
            @Override
            public void onDurable(long durableLsn) {}

            @Override
            public void onPoisoned(WalException cause) {
                closer.complete(Thread.currentThread());
                assertThatThrownBy(wal::close).isInstanceOf(WalPoisonedException.class);
                listedWhenClosed.complete(listed.get());
            }
        });
        while (!held.get()) {
            wal.append(Logs.batch("x".repeat(9_000)));
            if (wal.stats().segments() > 1) {
                await(listing);
            }
        }
        disk.refuse((_, kind, _) -> {
            if (kind == Kind.SYNC) {
                throw new IOException("planted");
            }
        });
        assertThatThrownBy(() -> wal.append(Logs.batch("last"))).isInstanceOf(WalPoisonedException.class);
        assertThat(listedWhenClosed.get(20, TimeUnit.SECONDS)).isTrue();
    }

    private static boolean awaitsAnExecutor(Thread thread) {
        return Arrays.stream(thread.getStackTrace())
                .anyMatch(frame -> frame.getMethodName().equals("awaitTermination"));
    }

    @Test
    void anAppendThatWaitsForACloseThatFailsIsRefused() throws Exception {
        CountDownLatch closing = new CountDownLatch(1);
        CountDownLatch waiting = new CountDownLatch(1);
        Wal wal = Wal.open(disk, Logs.threads());
        wal.append(Logs.batch("first"));
        disk.refuse((_, _, name) -> {
            if (name.startsWith(CleanMarker.NAME)) {
                closing.countDown();
                await(waiting);
                throw new StorageFullException("planted", new IOException("planted"));
            }
        });
        CompletableFuture<Long> append = new CompletableFuture<>();
        Thread appender = Thread.ofPlatform().start(() -> {
            try {
                await(closing);
                append.complete(wal.append(Logs.batch("late")));
            } catch (IOException e) {
                append.completeExceptionally(e);
            }
        });
        Thread release = Thread.ofPlatform().start(() -> {
            while (appender.getState() != Thread.State.WAITING || closing.getCount() > 0) {
                Thread.onSpinWait();
            }
            waiting.countDown();
        });
        assertThatThrownBy(wal::close).isInstanceOf(WalStorageFullException.class);
        assertThatThrownBy(() -> append.get(20, TimeUnit.SECONDS)).hasCauseInstanceOf(WalClosedException.class);
        release.join();
        disk.refuse((_, _, _) -> {});
        try (Wal again = Wal.open(disk, Logs.inline())) {
            assertThat(Logs.contents(again)).containsExactly("first");
        }
    }
}
