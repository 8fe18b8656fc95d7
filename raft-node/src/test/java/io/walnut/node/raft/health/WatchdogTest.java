package io.walnut.node.raft.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.raft.state.ApplyFailedException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

class WatchdogTest {
    @Test
    void aFailedEntryIsReportedByTheThreadThatHasStoredItsProof() {
        var reported = new CompletableFuture<Throwable>();
        var watchdog = new Watchdog("n1", reported::complete);
        var failure = new ApplyFailedException(7, "Append", new IllegalStateException());

        watchdog.fail(new IllegalStateException("the maintenance has met a bug", new CompletionException(failure)));
        assertThat(watchdog.hasFailed()).isFalse();
        watchdog.fail(failure);

        assertThat(reported.join()).isSameAs(failure);
        assertThat(watchdog.failure()).containsSame(failure);
    }
}
