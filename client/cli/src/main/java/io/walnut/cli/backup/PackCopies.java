package io.walnut.cli.backup;

import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.objects.ObjectStores;
import io.walnut.node.raft.bootstrap.RestoredMember;
import io.walnut.node.task.CriticalSection;
import io.walnut.text.Printable;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Gives a restored or cloned cluster its own copies of packs. They go into the folder of its new history id, so the new cluster and its
 * source never touch each other's objects, even in the same location. Closing deletes the copies unless {@link #keep} was called.
 */
public final class PackCopies implements AutoCloseable {
    private static final int VERIFY_BYTES = 4 << 20;

    /** Returns the verified content of a pack. */
    @FunctionalInterface
    public interface PackSource {
        byte[] read(Pack pack) throws IOException, InterruptedException;
    }

    private final Optional<ObjectStoreConfig> location;
    private final String history;
    private final PrintWriter err;
    private final List<String> written = new ArrayList<>();
    private @Nullable ObjectStore store;

    public PackCopies(Optional<ObjectStoreConfig> location, UUID groupId, PrintWriter err) {
        this.location = location;
        this.history = RestoredMember.historyOf(groupId);
        this.err = err;
    }

    /** Copies all packs that the new cluster needs. Durable on return. May be called once. */
    public void copy(List<Pack> packs, PackSource source) throws IOException, InterruptedException {
        if (packs.isEmpty()) {
            return;
        }
        String amount = packs.stream().mapToLong(Pack::bytes).sum() + " bytes of archived records";
        ObjectStore target = ObjectStores.open(location.orElseThrow(() -> new IOException(
                "the new cluster needs a place for " + amount + "; name one with --set tier.location=LOCATION")));
        store = target;
        target.requireExists();
        err.println(Printable.of("walnut: copying " + amount + " to " + folder()));
        if (location.get().keyFile().isEmpty()) {
            err.println(
                    "walnut: the copies are plaintext; to encrypt them, start again with --set tier.encryption.key-file=FILE");
        }
        err.flush();
        for (Pack pack : packs) {
            byte[] content = source.read(pack);
            written.add(pack.ownedBy(history).name());
            target.put(written.getLast(), content);
            verify(target, written.getLast(), content);
        }
    }

    private static void verify(ObjectStore target, String name, byte[] content) throws IOException {
        for (int at = 0; at < content.length; at += VERIFY_BYTES) {
            byte[] stored = target.get(name, at, VERIFY_BYTES);
            if (!Arrays.equals(stored, 0, stored.length, content, at, Math.min(content.length, at + VERIFY_BYTES))) {
                throw new IOException(target + " returns other bytes for " + name
                        + " than were stored; check the store, and try again");
            }
        }
    }

    /** To be called before the new cluster can be started. */
    public void keep() {
        written.clear();
    }

    private String folder() {
        return Pack.prefix(history) + " in " + store;
    }

    @Override
    public void close() {
        ObjectStore target = store;
        if (target == null) {
            return;
        }
        try (target) {
            CriticalSection.run(() -> {
                for (String name : written) {
                    target.delete(name);
                }
            });
        } catch (IOException e) {
            err.println(Printable.of("walnut: cannot clean up (" + e.getMessage() + "); delete " + folder()));
        }
    }
}
