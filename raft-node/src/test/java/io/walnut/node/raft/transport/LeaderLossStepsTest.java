package io.walnut.node.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.ConnectException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** The member is n2, and n1 leads. */
class LeaderLossStepsTest {
    private final Queue<Future<?>> answers = new ArrayDeque<>();
    private final List<Long> stoodAtMs = new ArrayList<>();
    private final LeaderLoss loss = new LeaderLoss(new SecondMember());
    private String leader = "n1";
    private long term = 1;
    private long nowMs;

    @Test
    void theMemberStandsInEveryOtherTurnWhenTheLeadersPortRefuses() {
        answers.add(refused());
        loss.disconnected("n1");
        finish();
        assertThat(stoodAtMs).containsExactly(12L, 212L, 412L);
    }

    @Test
    void aSilentLeaderIsLeftToTheTimeout() {
        loss.disconnected("n1");
        finish();
        assertThat(leader).isEqualTo("n1");
        assertThat(stoodAtMs).isEmpty();
    }

    @Test
    void aFollowerThatEndsIsNotProbed() {
        loss.disconnected("n3");
        assertThat(step()).isFalse();
    }

    @Test
    void aConnectionThatEndsDuringAProbeCausesAnotherProbe() {
        answers.addAll(List.of(CompletableFuture.completedFuture(0), refused()));
        loss.disconnected("n1");
        assertThat(step()).isTrue();
        loss.disconnected("n1");
        finish();
        assertThat(stoodAtMs).isNotEmpty();
    }

    @Test
    void aProbeThatTimesOutIsRepeated() {
        answers.addAll(List.of(new CompletableFuture<>(), refused()));
        loss.disconnected("n1");
        finish();
        assertThat(stoodAtMs).isNotEmpty();
    }

    @Test
    void theLeaderOfALaterTermIsKept() {
        answers.add(refused());
        loss.disconnected("n1");
        assertThat(step()).isTrue();
        term++;
        finish();
        assertThat(leader).isEqualTo("n1");
        assertThat(stoodAtMs).isEmpty();
    }

    private boolean step() {
        return loss.step(TimeUnit.MILLISECONDS.toNanos(++nowMs));
    }

    private void finish() {
        while (step()) {
            assertThat(nowMs).isLessThan(5_000);
        }
    }

    private static Future<?> refused() {
        return CompletableFuture.failedFuture(new ConnectException());
    }

    private final class SecondMember implements LeaderLoss.LocalMember {
        @Override
        public String id() {
            return "n2";
        }

        @Override
        public long term() {
            return term;
        }

        @Override
        public String leader() {
            return leader;
        }

        @Override
        public List<String> voters() {
            return List.of("n3", "n2", "n1");
        }

        @Override
        public Future<?> probe(String member) {
            return answers.isEmpty() ? new CompletableFuture<>() : answers.remove();
        }

        @Override
        public boolean forgetLeader(long ofTerm) {
            leader = ofTerm == term ? "" : leader;
            return leader.isEmpty();
        }

        @Override
        public void stand(Duration quiet) {
            stoodAtMs.add(nowMs);
        }
    }
}
