package io.walnut.node.net;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class HandshakeQueueTest {
    private final List<Runnable> threads = new ArrayList<>();
    private final HandshakeQueue queue = new HandshakeQueue(threads::add, 3);

    @Test
    void stepsUseAllThreadsOfThePoolAndNoMore() {
        List<Integer> ran = new ArrayList<>();
        for (int round = 1; round <= 2; round++) {
            IntStream.range(0, 100).forEach(step -> queue.add("host", () -> ran.add(step), false));
            assertThat(threads).hasSize(3);

            threads.forEach(Runnable::run);
            threads.clear();
            assertThat(ran).hasSize(round * 100);
        }
    }

    @Test
    void addressesTakeTurnsAndFinishWhatTheyHaveBegun() {
        List<String> ran = new ArrayList<>();
        Runnable closed = () -> ran.add("closed");
        queue.add("flood", closed, false);
        List.of("1", "2").forEach(name -> queue.add("flood", () -> ran.add(name), false));
        queue.add("flood", () -> ran.add("begun"), true);
        queue.add("member", () -> ran.add("member"), false);
        queue.remove("flood", closed);
        threads.getFirst().run();

        assertThat(ran).containsExactly("begun", "member", "1", "2");
    }
}
