package io.walnut.node.tier;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.keys.TopicTrims;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.transport.FollowerFields;
import io.walnut.node.service.raft.RaftLeader;
import io.walnut.node.task.Environment;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;

/** Connects tiered storage to this node's member of the Raft group. */
record RaftTierMember(RaftMember raft, RaftLeader leader, TopicTrims trims, NodeConfig config) implements TierMember {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** Appends are refused when less than one segment is free. */
    private static final int LOW_SEGMENTS = 4;

    /** Returns empty unless this member leads a cluster that can have archived records. */
    Optional<Round> round() {
        if (!raft.isReadyLeader() || !state().supports(StateVersion.ARCHIVE)) {
            return Optional.empty();
        }
        String history = raft.history();
        return raft.clock()
                .now()
                .filter(_ -> !history.isEmpty())
                .map(now -> new Round(history, raft.term(), now.earliestMs()));
    }

    @Override
    public long nowMs() {
        return raft.clock()
                .now()
                .orElseThrow(() -> new CompletionException(new IOException("the time of the cluster is unknown")))
                .earliestMs();
    }

    @Override
    public Environment environment() {
        return raft.environment();
    }

    @Override
    public LogStateMachine state() {
        return raft.logs().pages().state();
    }

    @Override
    public ByteBuffer readCommand(long lsn) throws IOException {
        return raft.logs().readCommand(lsn);
    }

    @Override
    public void commit(Command command) {
        Result _ = environment().orTimeout(leader.submit(command), TIMEOUT).join();
    }

    @Override
    public Command.Retain prepare(long nowMs, Command.Retain.Due trim) throws IOException {
        long searchedLsn = trims.searchedLsn();
        if (trims.groupOf(trim.logId()).isEmpty()) {
            return new Command.Retain(nowMs, List.of(trim));
        }
        long offset = state().retention().dueOffset(trim);
        try {
            trims.prepare(Map.of(trim.logId(), offset), TIMEOUT, this::commit);
        } catch (TimeoutException e) {
            throw new IOException(
                    "the keys to remove are still being looked up in the other partitions: " + e.getMessage(), e);
        }
        return new Command.Retain(nowMs, List.of(trim.exactly(offset)), searchedLsn);
    }

    @Override
    public List<String> votersInDirectory() {
        return usesDirectory()
                ? raft.members().stream().filter(Member::votes).map(Member::id).toList()
                : List.of();
    }

    boolean isStandby() {
        return raft.members().stream()
                .anyMatch(each -> each.isStandby() && each.id().equals(config.nodeId()));
    }

    boolean usesDirectory() {
        return config.tierStore().filter(store -> !store.isS3()).isPresent();
    }

    @Override
    public boolean isShortOfSpace() {
        return raft.freeDiskBytes() < LOW_SEGMENTS * config.segmentBytes()
                || raft.followers().values().stream().anyMatch(FollowerFields::storageFull);
    }

    @Override
    public boolean isFull() {
        return leader.freeSpace().isFull();
    }
}
