package io.walnut.simulation.cluster;

import com.google.protobuf.ByteString;
import io.walnut.node.objects.MissingObjectException;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.simulation.Scheduler;
import io.walnut.node.task.Environment;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/** An object store in memory. A request takes time. During an outage it may fail or hang, and a failed change may take effect later. */
public final class SimulatedStore {
    private final Scheduler scheduler;
    private final NavigableMap<String, Stored> objects = new TreeMap<>();

    /** The share of the requests that fail. */
    public double failureRate;

    private record Stored(ByteString content, Instant modified) {}

    public SimulatedStore(Scheduler scheduler) {
        this.scheduler = scheduler;
    }

    public List<String> names(String prefix) {
        return List.copyOf(objects.subMap(prefix, prefix + Character.MAX_VALUE).keySet());
    }

    /** Returns a view whose requests neither wait nor fail. Real threads may read it while the driver waits for them. */
    public ObjectStore direct() {
        return client(null, () -> false);
    }

    /** Returns the store as a simulated thread of one process sees it. */
    public ObjectStore client(Environment environment, BooleanSupplier hasCrashed) {
        return new ObjectStore() {
            @Override
            public void put(String name, ByteBuffer content) throws IOException {
                ByteString copy = ByteString.copyFrom(content.duplicate());
                request(() -> objects.put(name, new Stored(copy, Instant.ofEpochMilli(scheduler.millis()))));
            }

            @Override
            public byte[] get(String name, long offset, int length) throws IOException {
                Stored stored = request(() -> objects.get(name));
                if (stored == null) {
                    throw new MissingObjectException(this, name);
                }
                int size = stored.content.size();
                return stored.content
                        .substring(Math.clamp(offset, 0, size), Math.clamp(offset + length, 0, size))
                        .toByteArray();
            }

            @Override
            public void list(String folder, Consumer<String> found) throws IOException {
                request(() -> names(folder + "/")).stream()
                        .map(name -> name.substring(folder.length() + 1))
                        .filter(name -> !name.contains("/"))
                        .forEach(found);
            }

            @Override
            public Optional<Instant> lastModified(String name) throws IOException {
                return Optional.ofNullable(request(() -> objects.get(name))).map(Stored::modified);
            }

            @Override
            public void delete(String name) throws IOException {
                request(() -> objects.remove(name));
            }

            private <T> T request(Supplier<T> action) throws IOException {
                if (environment == null) {
                    return action.get();
                }
                RandomGenerator random = scheduler.random();
                pause(random.nextLong(1, 20));
                if (random.nextDouble() < failureRate) {
                    if (random.nextBoolean()) {
                        scheduler.after(random.nextLong(Duration.ofSeconds(30).toNanos()), () -> {
                            T _ = action.get();
                        });
                    }
                    pause(random.nextInt(10) == 0 ? 20_000 : 1);
                    throw new IOException("the store has failed");
                }
                T result = action.get();
                pause(random.nextLong(1, 20));
                return result;
            }

            private void pause(long millis) throws IOException {
                try {
                    environment.sleep(Duration.ofMillis(millis));
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                    throw new InterruptedIOException();
                }
                if (hasCrashed.getAsBoolean()) {
                    throw new IOException("the process has ended");
                }
            }

            @Override
            public String toString() {
                return "the store";
            }
        };
    }
}
