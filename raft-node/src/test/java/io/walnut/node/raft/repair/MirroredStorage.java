package io.walnut.node.raft.repair;

import com.google.common.collect.Sets;
import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.io.FileChannelStorage;
import io.walnut.wal.io.ForwardingStorage;
import io.walnut.wal.io.StorageFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/**
 * A WAL directory whose changes go through a {@link FaultyStorage}, which decides what a power cut leaves. The files are also real, because
 * snapshots and dropped segments are hard links to them.
 */
public final class MirroredStorage extends ForwardingStorage {
    private final Path directory;
    private final FaultyStorage model;
    private final BooleanSupplier powerFails;
    private boolean crashed;

    /** @param powerFails asked before each change */
    public MirroredStorage(Path directory, BooleanSupplier powerFails) throws IOException {
        super(FileChannelStorage.at(directory, false));
        this.directory = directory;
        this.powerFails = powerFails;
        Map<String, byte[]> files = new TreeMap<>();
        for (String name : list()) {
            files.put(name, Files.readAllBytes(directory.resolve(name)));
        }
        this.model = FaultyStorage.of(files);
    }

    public FaultyStorage model() {
        return model;
    }

    boolean hasCrashed() {
        return crashed;
    }

    /** Refuses all further changes, and returns after undoing or tearing some of those that were not synced. */
    public void cutPower(Runnable closeWal, Random random) throws IOException {
        crash();
        closeWal.run();
        Map<String, byte[]> before = new TreeMap<>(model.contents());
        List<Map<String, byte[]>> images = model.crashImages().choose(1, random);
        Map<String, byte[]> after = images.get(random.nextInt(images.size()));
        undoRenames(before, after);
        for (String name : Sets.union(before.keySet(), after.keySet())) {
            if (!Arrays.equals(before.get(name), after.get(name))) {
                Files.deleteIfExists(directory.resolve(name));
                if (after.containsKey(name)) {
                    Files.write(directory.resolve(name), after.get(name));
                }
            }
        }
    }

    /** A file that gets its former name back is still the one to which a snapshot links, and keeps its flipped bits. */
    private void undoRenames(Map<String, byte[]> before, Map<String, byte[]> after) throws IOException {
        for (String former : Sets.difference(after.keySet(), before.keySet()).immutableCopy()) {
            for (String name : Sets.difference(before.keySet(), after.keySet()).immutableCopy()) {
                if (Arrays.equals(before.get(name), after.get(former)) && Files.exists(directory.resolve(name))) {
                    Files.move(directory.resolve(name), directory.resolve(former));
                    before.put(former, before.remove(name));
                    break;
                }
            }
        }
    }

    private void crash() {
        crashed = true;
        model.crashAt(0);
    }

    private void beforeChange() {
        if (powerFails.getAsBoolean()) {
            crash();
        }
    }

    @Override
    public StorageFile create(String name) throws IOException {
        beforeChange();
        return new MirroredFile(model.create(name), super.create(name));
    }

    @Override
    public StorageFile open(String name, boolean writable) throws IOException {
        return writable ? new MirroredFile(model.open(name, true), super.open(name, true)) : super.open(name, false);
    }

    @Override
    public void delete(String name) throws IOException {
        beforeChange();
        model.delete(name);
        super.delete(name);
    }

    @Override
    public void rename(String from, String to) throws IOException {
        beforeChange();
        model.rename(from, to);
        super.rename(from, to);
    }

    @Override
    public void linkIn(Path source, String name) throws IOException {
        beforeChange();
        byte[] bytes = Files.readAllBytes(source);
        try (StorageFile file = model.create(name)) {
            file.writeDurably(ByteBuffer.wrap(bytes), 0);
        }
        super.linkIn(source, name);
    }

    @Override
    public void syncDirectory() throws IOException {
        beforeChange();
        model.syncDirectory();
    }

    @Override
    public void syncOutside(Path outside) throws IOException {
        beforeChange();
        model.syncOutside(outside);
    }

    @Override
    public Closeable lock() throws IOException {
        return model.lock();
    }

    private final class MirroredFile extends ForwardingFile {
        private final StorageFile modelled;

        MirroredFile(StorageFile modelled, StorageFile real) {
            super(real);
            this.modelled = modelled;
        }

        @Override
        public void write(ByteBuffer source, long position) throws IOException {
            beforeChange();
            modelled.write(source.duplicate(), position);
            super.write(source, position);
        }

        @Override
        public void setLength(long bytes) throws IOException {
            beforeChange();
            modelled.setLength(bytes);
            super.setLength(bytes);
        }

        @Override
        public void sync() throws IOException {
            beforeChange();
            modelled.sync();
        }
    }
}
