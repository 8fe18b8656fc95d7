package io.walnut.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.Test;

class DeferredAppendsTest {
    private final DeferredAppends deferred = new DeferredAppends("t");
    private final CompletableFuture<Void> started = new CompletableFuture<>();
    private final CompletableFuture<Void> released = new CompletableFuture<>();
    private final List<String> passedOn = new CopyOnWriteArrayList<>();

    private CompletableFuture<Appended> add(String name, int bytes, Duration patience) {
        return deferred.add(bytes, Deadline.in(patience, ClientClock.SYSTEM), () -> {
            started.complete(null);
            released.join();
            passedOn.add(name);
            return CompletableFuture.completedFuture(null);
        });
    }

    /** Returns the append that holds up the others. */
    private CompletableFuture<Appended> fill() {
        CompletableFuture<Appended> first = add("first", 0, Duration.ZERO);
        started.join();
        var unused = add("large", DeferredAppends.MAX_BYTES, Duration.ZERO);
        return first;
    }

    @Test
    void refusesAnAppendIfTheBytesStayAtTheLimit() {
        var unused = fill();

        assertThatThrownBy(() -> add("refused", 1, Duration.ofMillis(1)))
                .isInstanceOf(WalnutException.Overloaded.class);

        released.complete(null);
        deferred.awaitEarlier();
        assertThat(passedOn).containsExactly("first", "large");
    }

    @Test
    void aCallbackDoesNotHoldUpTheAppendsInFlight() {
        var unused = fill();
        var completions = new Completions(new ReentrantLock());
        completions.add(() -> {
            var chained = add("chained", 1, Duration.ZERO);
            assertThat(chained).isNotDone();
        });

        completions.run();

        released.complete(null);
        deferred.awaitEarlier();
        assertThat(passedOn).containsExactly("first", "large", "chained");
    }

    @Test
    void aCallbackDoesNotWaitForItsOwnThread() throws Exception {
        CompletableFuture<Appended> chained = fill().thenCompose(unused -> add("chained", 1, Duration.ofHours(1)));

        released.complete(null);

        chained.get(1, TimeUnit.MINUTES);
        assertThat(passedOn).containsExactly("first", "large", "chained");
    }
}
