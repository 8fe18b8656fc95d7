package io.walnut.node.raft.state;

import io.walnut.node.metrics.AppendTrace;
import java.nio.ByteBuffer;
import java.util.List;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.jspecify.annotations.Nullable;

/**
 * A command that is being submitted to the leader's log. Ratis passes the same object to the state machine right before the
 * append. This distinguishes a failure before the append, when nothing has happened, from one after it, when the outcome is
 * unknown.
 */
public final class Submission implements Message {
    private final ByteString command;
    private final boolean staged;
    private final @Nullable AppendTrace trace;
    private volatile boolean appended;

    /** Uses the parts of a command without copying them. They must not change until the submission has completed. */
    public Submission(List<ByteBuffer> parts, boolean staged, @Nullable AppendTrace trace) {
        this.staged = staged;
        this.trace = trace;
        this.command = ByteString.copyFrom(
                parts.stream().map(UnsafeByteOperations::unsafeWrap).toList()); // links them
    }

    @Override
    public ByteString getContent() {
        return command;
    }

    /** Called with the division's lock held, right before the entry is appended. */
    public void markAppended() {
        appended = true;
    }

    /** Whether the submitting thread syncs the entry itself. */
    public boolean isStaged() {
        return staged;
    }

    public @Nullable AppendTrace trace() {
        return trace;
    }

    /** Whether the command may have reached the log. */
    public boolean appended() {
        return appended;
    }

    @Override
    public String toString() {
        return "Submission(" + command.size() + " bytes)";
    }
}
