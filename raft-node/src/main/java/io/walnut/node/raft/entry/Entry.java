package io.walnut.node.raft.entry;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.walnut.node.net.BufferPool;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto.LogEntryBodyCase;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * A serialized {@code LogEntryProto}, as the WAL stores it and the sockets carry it. Its bytes are valid while its {@link RefCount} has a
 * holder. A method that is passed an entry may use it only until it returns. If a method returns an entry, the caller must release it.
 * Ratis never says when it drops an object, so it gets only what {@link #parse} returns. Thread-safe.
 */
public final class Entry implements AutoCloseable {
    private final long term;
    private final long index;
    private final LogEntryBodyCase kind;
    private final ByteBuffer bytes;
    private final RefCount memory;
    private volatile @Nullable LogEntryProto source;

    private Entry(ByteBuffer bytes, RefCount memory, @Nullable LogEntryProto source) {
        long parsedTerm = 0;
        long parsedIndex = 0;
        LogEntryBodyCase parsedKind = LogEntryBodyCase.LOGENTRYBODY_NOT_SET;
        for (ProtoFieldScanner field = new ProtoFieldScanner(bytes); field.next(); ) {
            switch (field.number()) {
                case LogEntryProto.TERM_FIELD_NUMBER -> parsedTerm = field.value();
                case LogEntryProto.INDEX_FIELD_NUMBER -> parsedIndex = field.value();
                default -> {
                    LogEntryBodyCase body = LogEntryBodyCase.forNumber(field.number());
                    parsedKind = body == null ? parsedKind : body;
                }
            }
        }
        this.term = parsedTerm;
        this.index = parsedIndex;
        this.kind = parsedKind;
        this.bytes = bytes.slice().asReadOnlyBuffer();
        this.memory = memory;
        this.source = source;
    }

    /**
     * Returns a view of serialized bytes, which adds no holder to their memory. Only the term, the index and the kind are read.
     *
     * @throws IllegalArgumentException if the bytes are not a Protobuf message
     */
    public static Entry at(ByteBuffer bytes, RefCount memory) {
        return new Entry(bytes, memory, null);
    }

    /** Serializes an entry into pooled memory. */
    public static Entry of(LogEntryProto entry) {
        int size = entry.getSerializedSize();
        ByteBuf buffer = BufferPool.ALLOCATOR.directBuffer(size, size);
        try {
            CodedOutputStream out = CodedOutputStream.newInstance(buffer.nioBuffer(0, size));
            entry.writeTo(out);
            out.flush();
        } catch (IOException e) {
            buffer.release();
            throw new UncheckedIOException("entry " + entry.getIndex() + " does not have its serialized size", e);
        }
        return new Entry(buffer.nioBuffer(0, size), RefCount.of(buffer), entry);
    }

    public long term() {
        return term;
    }

    public long index() {
        return index;
    }

    public TermIndex termIndex() {
        return TermIndex.valueOf(term, index);
    }

    public LogEntryBodyCase kind() {
        return kind;
    }

    public int size() {
        return bytes.capacity();
    }

    public static int size(List<Entry> entries) {
        int total = 0;
        for (Entry entry : entries) {
            total = Math.addExact(total, entry.size());
        }
        return total;
    }

    /** Returns a read-only view. */
    public ByteBuffer bytes() {
        memory.requireHeld();
        return bytes.duplicate();
    }

    /** Returns an object that stays valid after the release. */
    public LogEntryProto parse() throws IOException {
        LogEntryProto parsed = source;
        return parsed != null ? parsed : LogEntryProto.parseFrom(bytes());
    }

    /** Frees the heap that the parsed form takes, if the entry was made from one. */
    public void forgetParsed() {
        source = null;
    }

    /** Returns copies on the heap, which need no release. */
    public static List<Entry> copies(List<Entry> entries) {
        return entries.stream().map(Entry::copy).toList();
    }

    private Entry copy() {
        return new Entry(ByteBuffer.allocate(size()).put(bytes()).flip(), new RefCount(() -> {}), source);
    }

    /** Adds a holder. Returns false if the last one has released the entry. */
    public boolean tryRetain() {
        return memory.tryRetain();
    }

    /** Adds a holder to an entry that has one. */
    public Entry retain() {
        if (!tryRetain()) {
            memory.requireHeld();
        }
        return this;
    }

    /** Removes one holder. */
    @Override
    public void close() {
        memory.release();
    }

    @Override
    public String toString() {
        return "entry " + index + " of term " + term;
    }
}
