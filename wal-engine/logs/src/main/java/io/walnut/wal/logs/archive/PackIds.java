package io.walnut.wal.logs.archive;

import java.util.BitSet;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/** A set of pack ids. A leader numbers its packs consecutively, so an id takes about one bit. Thread-safe. */
public final class PackIds {
    private static final int BLOCK = 4096;

    private final NavigableMap<PackId, BitSet> blocks = new TreeMap<>();

    public synchronized void add(PackId id) {
        blocks.computeIfAbsent(blockOf(id), _ -> new BitSet()).set((int) (id.number() % BLOCK));
    }

    public synchronized boolean contains(PackId id) {
        BitSet block = blocks.get(blockOf(id));
        return block != null && block.get((int) (id.number() % BLOCK));
    }

    /** Returns the ids in ascending order. The set must not change meanwhile. */
    public synchronized Stream<PackId> stream() {
        return blocks.entrySet().stream()
                .flatMap(block -> block.getValue().stream()
                        .mapToObj(bit ->
                                new PackId(block.getKey().term(), block.getKey().number() + bit)));
    }

    private static PackId blockOf(PackId id) {
        return new PackId(id.term(), id.number() / BLOCK * BLOCK);
    }
}
