package io.walnut.node.raft.entry;

import static org.apache.ratis.thirdparty.com.google.protobuf.WireFormat.WIRETYPE_LENGTH_DELIMITED;
import static org.apache.ratis.thirdparty.com.google.protobuf.WireFormat.WIRETYPE_VARINT;

import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.walnut.node.net.BufferPool;
import io.walnut.wal.logs.Varint;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto.LogEntryBodyCase;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.server.impl.Applier;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;

/**
 * A serialized {@code LogEntryProto}, as the WAL stores it and the sockets carry it. Its bytes are valid while its {@link RefCount} has a
 * holder. A method that is passed an entry may use it only until it returns. If a method returns an entry, the caller must release it.
 * Ratis never says when it drops an object, so it gets only what {@link #parse} returns. Thread-safe.
 */
public final class Entry implements Applier.SerializedEntry {
    private final long term;
    private final long index;
    private final LogEntryBodyCase kind;
    private final ByteBuffer bytes;
    private final RefCount memory;

    private Entry(long term, long index, LogEntryBodyCase kind, ByteBuffer bytes, RefCount memory) {
        this.term = term;
        this.index = index;
        this.kind = kind;
        this.bytes = bytes.asReadOnlyBuffer();
        this.memory = memory;
    }

    /**
     * Returns a view of serialized bytes, which adds no holder to their memory. Only the term, the index and the kind are read.
     *
     * @throws IllegalArgumentException if the bytes are not a Protobuf message
     */
    public static Entry at(ByteBuffer bytes, RefCount memory) {
        long term = 0;
        long index = 0;
        LogEntryBodyCase kind = LogEntryBodyCase.LOGENTRYBODY_NOT_SET;
        for (ProtoFieldScanner field = new ProtoFieldScanner(bytes); field.next(); ) {
            switch (field.number()) {
                case LogEntryProto.TERM_FIELD_NUMBER -> term = field.value();
                case LogEntryProto.INDEX_FIELD_NUMBER -> index = field.value();
                default -> kind = Objects.requireNonNullElse(LogEntryBodyCase.forNumber(field.number()), kind);
            }
        }
        return new Entry(term, index, kind, bytes.slice(), memory);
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
        return new Entry(
                entry.getTerm(),
                entry.getIndex(),
                entry.getLogEntryBodyCase(),
                buffer.nioBuffer(0, size),
                RefCount.of(buffer));
    }

    /**
     * Serializes a command, which is given in parts, into pooled memory. The bytes are those that {@link #of} would write.
     *
     * @param clientId Ratis needs this and {@code callId} when it truncates the entry
     */
    public static Entry ofCommand(long term, long index, ByteString clientId, long callId, List<ByteBuffer> parts) {
        int commandBytes = 0;
        for (ByteBuffer part : parts) {
            commandBytes += part.remaining();
        }
        int bodyBytes = fieldBytes(commandBytes)
                + commandBytes
                + fieldBytes(clientId.size())
                + clientId.size()
                + fieldBytes(callId);
        int size = fieldBytes(term) + fieldBytes(index) + fieldBytes(bodyBytes) + bodyBytes;
        ByteBuf buffer = BufferPool.ALLOCATOR.directBuffer(size, size);
        ByteBuffer bytes = buffer.nioBuffer(0, size);
        putField(bytes, LogEntryProto.TERM_FIELD_NUMBER, WIRETYPE_VARINT, term);
        putField(bytes, LogEntryProto.INDEX_FIELD_NUMBER, WIRETYPE_VARINT, index);
        putField(bytes, LogEntryProto.STATEMACHINELOGENTRY_FIELD_NUMBER, WIRETYPE_LENGTH_DELIMITED, bodyBytes);
        putField(bytes, StateMachineLogEntryProto.LOGDATA_FIELD_NUMBER, WIRETYPE_LENGTH_DELIMITED, commandBytes);
        for (ByteBuffer part : parts) {
            bytes.put(bytes.position(), part, part.position(), part.remaining())
                    .position(bytes.position() + part.remaining());
        }
        putField(bytes, StateMachineLogEntryProto.CLIENTID_FIELD_NUMBER, WIRETYPE_LENGTH_DELIMITED, clientId.size());
        clientId.copyTo(bytes);
        putField(bytes, StateMachineLogEntryProto.CALLID_FIELD_NUMBER, WIRETYPE_VARINT, callId);
        return new Entry(term, index, LogEntryBodyCase.STATEMACHINELOGENTRY, bytes.flip(), RefCount.of(buffer));
    }

    /** Writes the key and the length that precede this entry as a field of another message. */
    public void putPrefix(ByteBuffer message, int number) {
        putField(message, number, WIRETYPE_LENGTH_DELIMITED, size());
    }

    public int prefixBytes() {
        return fieldBytes(size());
    }

    /** Writes the key of a field with a number below 16, and its value or length. Protobuf leaves out a 0. */
    private static void putField(ByteBuffer bytes, int number, int wireType, long value) {
        if (value != 0) {
            Varint.put(bytes.put((byte) (number << 3 | wireType)), value);
        }
    }

    private static int fieldBytes(long value) {
        return value == 0 ? 0 : 1 + Varint.size(value);
    }

    @Override
    public long term() {
        return term;
    }

    @Override
    public long index() {
        return index;
    }

    public TermIndex termIndex() {
        return new EntryId(term, index);
    }

    @Override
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

    @Override
    public LogEntryProto parse() throws IOException {
        return LogEntryProto.parseFrom(bytes());
    }

    @Override
    public ByteBuffer command() {
        memory.requireHeld();
        return commandIn(bytes).orElseGet(() -> ByteBuffer.allocate(0));
    }

    /** Finds the command in a serialized entry without parsing the rest. */
    public static Optional<ByteBuffer> commandIn(ByteBuffer entry) {
        var field = new ProtoFieldScanner(entry);
        return field.enter(LogEntryProto.STATEMACHINELOGENTRY_FIELD_NUMBER)
                        && field.find(StateMachineLogEntryProto.LOGDATA_FIELD_NUMBER)
                ? Optional.of(field.content())
                : Optional.empty();
    }

    /** Returns copies on the heap, which need no release. */
    public static List<Entry> copies(List<Entry> entries) {
        return entries.stream().map(Entry::copy).toList();
    }

    private Entry copy() {
        return new Entry(
                term, index, kind, ByteBuffer.allocate(size()).put(bytes()).flip(), new RefCount(() -> {}));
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
