package io.walnut.wal.internal.uring;

/**
 * A file descriptor that a {@link UringFile} lends to one write at a time, so that each write gets its own errors even if the
 * kernel sends it through the page cache after all. {@code DurableChannels} explains the problem with shared descriptors.
 */
final class Descriptor {
    private final UringFile file;
    private final int number;

    Descriptor(UringFile file, int number) {
        this.file = file;
        this.number = number;
    }

    int number() {
        return number;
    }

    /** Returns the descriptor to its file. No write may be using it. */
    void giveBack() {
        file.giveBack(this);
    }
}
