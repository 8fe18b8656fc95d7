package io.walnut.client;

import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.walnut.node.task.Environment;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.NullUnmarked;

/** Builds the real Java client on a simulated machine. Its readers, workers and asynchronous calls use real threads, so they must not run. */
@NullUnmarked
public final class SimulatedWalnut {
    private SimulatedWalnut() {}

    public static Walnut connect(Environment environment, String endpoints, Function<String, ManagedChannel> channels) {
        return Walnut.builder()
                .endpoints(endpoints)
                .spreadReads(false)
                .clock(new MachineClock(environment))
                .channels(channels)
                .build();
    }

    private static final class MachineClock extends ClientClock {
        private final Environment environment;

        MachineClock(Environment environment) {
            this.environment = environment;
        }

        @Override
        long nanoTime() {
            return environment.nanoTime();
        }

        @Override
        long millis() {
            return environment.millis();
        }

        @Override
        RandomGenerator random() {
            return environment.random();
        }

        @Override
        void sleep(long nanos) throws InterruptedException {
            environment.sleep(Duration.ofNanos(nanos));
        }

        /** The simulated network ends every call by itself. */
        @Override
        CallOptions withTimeout(CallOptions options, long nanos) {
            return options;
        }

        @Override
        ScheduledExecutorService newTimer() {
            return environment.newTimer("timer");
        }

        /** Only the search for a leader uses this. It asks for the status of nodes, which is not simulated. */
        @Override
        void runLater(long delayMillis, Executor executor, Runnable task) {}
    }
}
