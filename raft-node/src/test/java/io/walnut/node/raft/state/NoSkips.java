package io.walnut.node.raft.state;

import org.apache.ratis.proto.RaftProtos.LogEntryProto;

/** The rule of a state machine that runs without a group. */
public final class NoSkips implements SkipRule {
    @Override
    public boolean holds(long index) {
        return false;
    }

    @Override
    public boolean skips(long index) {
        return false;
    }

    @Override
    public void applied(LogEntryProto configuration) {}

    @Override
    public void loaded(LogEntryProto configuration) {}

    @Override
    public boolean isTentative() {
        return false;
    }

    @Override
    public void failed(long term, long index) {}
}
