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
import java.util.function.UnaryOperator;

/** An object store in memory. A test can act before and after each request, and alter what it returns. */
final class SteppedStore implements ObjectStore {
    final Map<String, byte[]> objects;
    final AtomicLong fetchedBytes = new AtomicLong();
    final Map<String, Instant> modified = new ConcurrentHashMap<>();
    volatile String refused = "";
    volatile Hook hook = _ -> {};
    volatile UnaryOperator<byte[]> transfer = UnaryOperator.identity();

    interface Hook {
        void at(String point) throws IOException;
    }

    SteppedStore(Map<String, byte[]> objects) {
        this.objects = objects;
    }

    @Override
    public void put(String name, ByteBuffer content) throws IOException {
        hook.at("before put");
        byte[] bytes = new byte[content.remaining()];
        content.duplicate().get(bytes);
        assertThat(objects.put(name, transfer.apply(bytes)))
                .as("an earlier object named " + name)
                .isNull();
        hook.at("after put");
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
        hook.at("before list");
        List<String> found = objects.keySet().stream()
                .filter(name -> name.startsWith(folder + "/"))
                .toList();
        hook.at("during list");
        found.forEach(name -> names.accept(name.substring(folder.length() + 1)));
    }

    @Override
    public Optional<Instant> lastModified(String name) throws IOException {
        return Optional.ofNullable(modified.get(name));
    }

    @Override
    public void delete(String name) throws IOException {
        hook.at("before delete");
        objects.remove(name);
        hook.at("after delete");
    }

    static byte[] flipped(byte[] bytes) {
        byte[] copy = bytes.clone();
        copy[copy.length / 2] ^= 1;
        return copy;
    }
}
