package io.walnut.wal.logs.state;

import io.walnut.wal.logs.archive.PackUsage;
import java.util.AbstractList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.RandomAccess;
import java.util.function.Function;
import java.util.function.ToIntFunction;

/** Some of the packs of a {@link PackTable} at one moment, oldest first. It shares the table's chunks, and creates elements on demand. */
final class PackList<T> extends AbstractList<T> implements RandomAccess {
    interface Filter {
        boolean accepts(PackChunk chunk, int at);
    }

    final List<PackChunk> chunks;
    private final Filter filter;
    private final Function<PackUsage, T> element;

    /** The list index of each chunk's first element, followed by the size of the list. */
    private final int[] starts;

    /** @param count how many packs of a chunk the filter accepts */
    PackList(List<PackChunk> all, ToIntFunction<PackChunk> count, Filter filter, Function<PackUsage, T> element) {
        this.chunks = all.stream().filter(chunk -> count.applyAsInt(chunk) > 0).toList();
        this.filter = filter;
        this.element = element;
        this.starts = new int[chunks.size() + 1];
        for (int i = 0; i < chunks.size(); i++) {
            starts[i + 1] = starts[i] + count.applyAsInt(chunks.get(i));
        }
    }

    @Override
    public T get(int index) {
        int found = Arrays.binarySearch(starts, Objects.checkIndex(index, size()));
        int number = found >= 0 ? found : -found - 2;
        PackChunk chunk = chunks.get(number);
        int at = index - starts[number];
        if (starts[number + 1] - starts[number] < chunk.size()) {
            for (int i = 0; i <= at; i++) {
                at += filter.accepts(chunk, i) ? 0 : 1;
            }
        }
        return element.apply(chunk.get(at));
    }

    @Override
    public int size() {
        return starts[chunks.size()];
    }
}
