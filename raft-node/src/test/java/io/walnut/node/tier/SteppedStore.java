package io.walnut.node.tier;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.objects.MissingObjectException;
import io.walnut.node.objects.ObjectStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** An object store in memory. A test can act before and after each request, and alter what it returns. */
final class SteppedStore implements ObjectStore {
    final Map<String, byte[]> objects;
    final AtomicLong fetchedBytes = new AtomicLong();
    private final Map<String, Instant> lineage; // kept apart from the objects that have content
    private final LongSupplier nowMs;
    volatile String refused = "";
    volatile boolean hooksLineage = true;
    volatile Hook hook = _ -> {};
    volatile UnaryOperator<byte[]> transfer = UnaryOperator.identity();

    interface Hook {
        void at(String point) throws IOException;
    }

    SteppedStore(Map<String, byte[]> objects) {
        this(objects, new ConcurrentHashMap<>(), () -> 0);
    }

    SteppedStore(Map<String, byte[]> objects, Map<String, Instant> lineage, LongSupplier nowMs) {
        this.objects = objects;
        this.lineage = lineage;
        this.nowMs = nowMs;
    }

    @Override
    public void put(String name, ByteBuffer content) throws IOException {
        at(name, "before put");
        byte[] bytes = new byte[content.remaining()];
        content.duplicate().get(bytes);
        if (name.startsWith("lineage/")) {
            lineage.put(name, Instant.ofEpochMilli(nowMs.getAsLong()));
        } else {
            assertThat(objects.put(name, transfer.apply(bytes)))
                    .as("an earlier object named " + name)
                    .isNull();
        }
        at(name, "after put");
    }

    @Override
    public Optional<byte[]> get(String name) {
        throw new AssertionError("packs are read in ranges");
    }

    @Override
    public byte[] get(String name, long offset, int length) throws IOException {
        hook.at("before get");
        if (name.equals(refused)) {
            throw new IOException("access denied");
        }
        byte[] object = objects.get(name);
        if (object == null) {
            throw new MissingObjectException(this, name);
        }
        byte[] bytes = transfer.apply(Arrays.copyOfRange(
                object, (int) offset, Math.clamp(object.length, (int) offset, (int) offset + length)));
        fetchedBytes.addAndGet(bytes.length);
        hook.at("after get");
        return bytes;
    }

    @Override
    public void list(String folder, Consumer<String> names) throws IOException {
        at(folder, "before list");
        List<String> found = Stream.concat(objects.keySet().stream(), lineage.keySet().stream())
                .filter(name -> name.startsWith(folder + "/"))
                .toList();
        at(folder, "during list");
        found.forEach(name -> names.accept(name.substring(folder.length() + 1)));
    }

    @Override
    public Optional<Instant> lastModified(String name) throws IOException {
        return Optional.ofNullable(objects.containsKey(name) ? Instant.EPOCH : lineage.get(name));
    }

    @Override
    public void delete(String name) throws IOException {
        at(name, "before delete");
        objects.remove(name);
        lineage.remove(name);
        at(name, "after delete");
    }

    private void at(String name, String point) throws IOException {
        if (hooksLineage || !name.startsWith("lineage/")) {
            hook.at(point);
        }
    }

    static byte[] flipped(byte[] bytes) {
        byte[] copy = bytes.clone();
        copy[copy.length / 2] ^= 1;
        return copy;
    }
}
