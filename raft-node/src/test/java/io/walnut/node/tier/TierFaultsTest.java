package io.walnut.node.tier;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Runs one scenario again and again, with a fault at each point before and after a request to the store or a commit. */
@Tag("full")
class TierFaultsTest {
    enum Kind {
        /** One request or commit fails, before or after it has taken effect. */
        FAILURE,
        WRONG_BYTES,
        SHORT_BYTES,
        /** The leader does nothing from here on. */
        CRASH,
        /** The leader hangs while another one works for longer than all delays, and then continues. */
        DEPOSED,
        /** The same, but the other leader can only delete strays, so what the first one is doing still fits the logs. */
        BRIEFLY_DEPOSED,
        TRIM
    }

    @Test
    void aLeaderMayCrashAtAnyPoint() throws IOException {
        noRecordIsLostAndNoObjectIsLeftBehind(Kind.CRASH);
    }

    @Tag("slow")
    @ParameterizedTest
    @EnumSource
    void noRecordIsLostAndNoObjectIsLeftBehind(Kind kind) throws IOException {
        Set<String> hit = new HashSet<>();
        for (int point = 0; ; point++) {
            try (var sim = new TierSimulation(TierSimulation.SMALL)) {
                var injector = new Injector(sim, kind, point);
                try {
                    scenario(sim, injector);
                } catch (IOException | AssertionError e) {
                    throw new AssertionError(kind + " at point " + point + ", " + injector.hit, e);
                }
                if (injector.hit.isEmpty()) {
                    break;
                }
                hit.add(injector.hit);
            }
        }
        assertThat(hit).as("both sides of put, get, list, delete and commit").hasSize(10);
    }

    private static void scenario(TierSimulation sim, Injector injector) throws IOException {
        long[] logs = {sim.create("a"), sim.create("b"), sim.create("c")};
        for (int entries : new int[] {12, 2, 2}) { // the last extents are joined
            sim.append(entries, logs);
            injector.leader().archiveAll();
            sim.assertReadable();
            // The same requests recur with each mark. A crashed leader must stay silent.
            injector.first.store.hooksLineage = !injector.hit.isEmpty();
        }
        sim.apply(new Command.Delete("c", 0));
        sim.apply(new Command.Trim("a", 0, 9));
        injector.leader().settle();
        sim.assertReadable();
        injector.faultAt = -1;
        injector.leader().settle();
        sim.assertSettled();
        assertThat(injector.first.problems.sharing()).isEmpty();
        assertThat(injector.leader().problems.isUnavailable()).isFalse();
    }

    private static final class Injector implements SteppedStore.Hook {
        private final TierSimulation sim;
        private final Kind kind;
        private final TierSimulation.Leader first;
        volatile int faultAt;
        volatile String hit = "";
        private int passed;

        Injector(TierSimulation sim, Kind kind, int point) {
            this.sim = sim;
            this.kind = kind;
            this.faultAt = point;
            this.first = sim.elect();
            first.store.hook = this;
        }

        TierSimulation.Leader leader() {
            return !hit.isEmpty()
                            && Set.of(Kind.CRASH, Kind.DEPOSED, Kind.BRIEFLY_DEPOSED)
                                    .contains(kind)
                    ? sim.elect()
                    : first;
        }

        @Override
        public synchronized void at(String point) throws IOException {
            if (kind == Kind.CRASH && !hit.isEmpty()) {
                throw new IOException("crashed");
            }
            if (passed++ != faultAt) {
                return;
            }
            hit = point;
            first.store.hooksLineage = true;
            switch (kind) {
                case FAILURE, CRASH -> throw new IOException("injected");
                case WRONG_BYTES -> alterOnce(SteppedStore::flipped);
                case SHORT_BYTES -> alterOnce(bytes -> Arrays.copyOf(bytes, bytes.length - 1));
                case DEPOSED -> sim.elect().settle();
                case BRIEFLY_DEPOSED -> {
                    TierSimulation.Leader next = sim.elect();
                    next.store.hook = its -> {
                        if (its.equals("before put")) {
                            throw new IOException("injected");
                        }
                    };
                    next.runFor(TierSimulation.DELETE_DELAY);
                }
                case TRIM ->
                    sim.apply(new Command.Trim(
                            "b", 0, sim.state.logs().describe("b").orElseThrow().endOffset() - 1));
            }
        }

        private void alterOnce(UnaryOperator<byte[]> change) {
            var done = new AtomicBoolean();
            first.store.transfer = bytes -> done.getAndSet(true) ? bytes : change.apply(bytes);
        }
    }
}
