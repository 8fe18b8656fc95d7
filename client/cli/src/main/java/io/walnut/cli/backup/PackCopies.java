package io.walnut.cli.backup;

import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.objects.ObjectStores;
import io.walnut.node.objects.ThrottleWait;
import io.walnut.node.objects.ThrottledException;
import io.walnut.node.raft.bootstrap.RestoredMember;
import io.walnut.node.task.CriticalSection;
import io.walnut.text.Printable;
import io.walnut.wal.logs.archive.Pack;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Gives a restored or cloned cluster its own copies of packs. They go into the folder of its new history id, so the new cluster and its
 * source never touch each other's objects, even in the same location. Closing deletes the copies unless {@link #keep} was called. A later
 * attempt with the same id verifies the copies that it finds, and does not write them again.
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

    /** The file names that an earlier attempt has left, and that this one has not needed so far. */
    private final Set<String> found = new HashSet<>();

    private boolean kept;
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
        ObjectStore target = ObjectStores.open(
                location.orElseThrow(() -> new IOException("the new cluster needs a place for " + amount
                        + "; name one with --set tier.location=LOCATION")),
                ThrottleWait.TEN_MINUTES);
        store = target;
        target.requireExists();
        err.println(Printable.of("walnut: copying " + amount + " to " + folder()));
        if (location.get().keyFile().isEmpty()) {
            err.println(
                    "walnut: the copies are plaintext; to encrypt them, start again with --set tier.encryption.key-file=FILE");
        }
        err.flush();
        target.list(Pack.prefix(history).replaceFirst("/$", ""), found::add);
        for (Pack pack : packs) {
            if (found.remove(pack.id().fileName()) && isIntact(target, pack.ownedBy(history))) {
                continue;
            }
            byte[] content = source.read(pack);
            written.add(pack.ownedBy(history).name());
            target.put(written.getLast(), content);
            verify(target, written.getLast(), content);
        }
    }

    private static boolean isIntact(ObjectStore target, Pack copy) throws IOException {
        try {
            return target.get(copy.name()).filter(copy::hasContent).isPresent();
        } catch (ThrottledException | InterruptedIOException e) {
            throw e;
        } catch (IOException e) {
            return false; // it may have another key, or none; an outage also fails the write that follows
        }
    }

    /** Deletes the unfinished copies of an earlier attempt, and those that it made for another point, if the backups still have them. */
    void deleteSurplus(BackupPacks backups) throws IOException {
        for (String name : found) {
            if (store != null && backups.hasFile(name.replaceFirst("\\.\\d+\\.tmp$", ""))) {
                store.delete(Pack.prefix(history) + name);
            }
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

    /** Returns where this attempt has written copies, if it has. */
    public Optional<String> writtenFolder() {
        return written.isEmpty() ? Optional.empty() : Optional.of(folder());
    }

    /** To be called before the new cluster can be started, or at once if a later attempt can continue. */
    public void keep() {
        kept = true;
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
                for (String name : kept ? List.<String>of() : written) {
                    target.delete(name);
                }
            });
        } catch (IOException e) {
            err.println(Printable.of("walnut: cannot clean up (" + e.getMessage() + "); delete " + folder()));
        }
    }
}
