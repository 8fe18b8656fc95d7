package io.walnut.node.kafka.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.errors.NotCoordinatorException;
import org.junit.jupiter.api.Test;

class CoordinatorLifetimeTest {
    @Test
    void theAnswerOfAStoppedCoordinatorIsNotPassedOn() throws Exception {
        var lifetime = new CoordinatorLifetime(() -> true);
        assertThat(lifetime.await(CompletableFuture.completedFuture("answer"))).isEqualTo("answer");
        lifetime.end("this node is stopping");
        assertThatThrownBy(() -> lifetime.await(CompletableFuture.completedFuture("answer")))
                .isInstanceOf(NotCoordinatorException.class);
    }
}
