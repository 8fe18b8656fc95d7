package io.walnut.node.raft.bootstrap;

import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.members.SkippedEntries;
import io.walnut.node.raft.repair.OfflineRepair;
import io.walnut.node.raft.snapshot.SnapshotImage;
import io.walnut.node.raft.snapshot.SnapshotStore;
import io.walnut.node.raft.state.LogsState;
import io.walnut.node.raft.storage.EntryBytes;
import io.walnut.node.raft.storage.EntryTag;
import io.walnut.node.raft.vote.PromotionMark;
import io.walnut.node.raft.vote.VoteStore;
import io.walnut.wal.Batch;
import io.walnut.wal.Wal;
import io.walnut.wal.WalRecord;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.stream.Gatherers;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.apache.ratis.server.storage.StorageImplUtils;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.SizeInBytes;

/**
 * Builds the directory of a new cluster's member from a snapshot and entries of another cluster. The result is like that of a
 * {@link Promotion}. It must not be where a node can find it before {@link #finish} has returned. Not thread-safe.
 */
public final class RestoredMember implements AutoCloseable {
    private static final int MAINTAIN_EVERY = 1024;
    private static final int IDS_PER_COMMAND = 4096;

    private final RaftOptions member;
    private final Path group;
    private final Wal wal;
    private final LogsState replicated;
    private String history = "";
    private long postponedUntilMs;

    /** Those in the loaded snapshot. Later ones are {@linkplain #add added} without their commands. */
    private SkippedEntries skipped = SkippedEntries.NONE;

    public RestoredMember(RaftOptions member) throws IOException {
        this.member = member;
        this.group = member.groupDirectory();
        this.replicated = new LogsState(group, member.snapshots().heapBatches());
        this.wal = Wal.open(group.resolve("wal"), member.wal());
    }

    /** Begins with the snapshot in a directory. Its files are linked, and their records are not read. */
    public void load(Path snapshot) throws IOException {
        SnapshotImage image = SnapshotImage.load(snapshot.resolve(SnapshotImage.FILE_NAME), replicated);
        image.requireCoveredIn(snapshot);
        skipped = SkippedEntries.in(image.configuration());
        wal.adoptVerified(image.segments().stream().map(snapshot::resolve).toList(), image.index() + 1);
    }

    /** Keeps the new cluster from switching to a newer version of the state before a time. */
    void postponeUpgrade(long untilMs) {
        postponedUntilMs = untilMs;
    }

    /** Returns the last entry so far, or -1. */
    public long index() {
        return wal.endLsn() - 1;
    }

    /** Returns the named logs as of {@link #index}. */
    LogStateMachine state() {
        return replicated.state();
    }

    /** See {@link OfflineRepair#repairIndex}. */
    List<String> repairIndex() throws IOException {
        return OfflineRepair.repairIndex(replicated);
    }

    /** See {@link OfflineRepair#repairEntries}. */
    OptionalLong repairEntries(Wal oldWal, Path oldGroup) throws IOException {
        return new OfflineRepair(wal, oldWal, oldGroup).repairEntries(replicated);
    }

    /** Appends and applies the next entry. */
    public void add(WalRecord entry) throws IOException {
        long lsn = wal.enqueue(Batch.of(entry.tag(), entry.payload().duplicate()));
        EntryBytes.command(entry.payload()).ifPresent(command -> replicated.apply(lsn, command));
        if (lsn % MAINTAIN_EVERY == 0) {
            while (replicated.maintain(Long.MAX_VALUE)) {}
        }
    }

    /** Appends and applies another command in place of the next entry. */
    public void addInstead(WalRecord entry, Command command) throws IOException {
        append(command, EntryTag.term(entry.tag()));
    }

    /** Returns the packs in which the logs have records. */
    public List<Pack> neededPacks() {
        return replicated.state().archive().neededPacks();
    }

    /** Returns the history id of a cluster that has called {@link #adoptPacks}. The id of its Raft group is new and random, so it can serve. */
    public static String historyOf(UUID groupId) {
        return groupId.toString();
    }

    /** Makes the new cluster read its own copies of the {@link #neededPacks}, which must exist before it starts. */
    public void adoptPacks() throws IOException {
        if (replicated.state().archive().packCount() > 0) {
            history = historyOf(member.groupId());
            append(new Command.AdoptPacks(history));
        }
    }

    /** Aborts the open transactions, forgets all transactional ids, and adds the new members, a snapshot and the term. Durable on return. */
    public void finish() throws IOException {
        if (replicated.state().deletedLogs().hasUnrecoverable()) { // the new cluster gets no copies of their packs
            append(new Command.ForgetDeletedLogs());
        }
        forgetTransactionalIds();
        Promotion.appendMembers(wal, member, history, skipped, postponedUntilMs);
        long term = EntryTag.term(wal.tag(index()));
        SnapshotStore snapshots = new SnapshotStore(group);
        snapshots.open();
        snapshots.take(TermIndex.valueOf(term, index()), wal.read(index()).payload(), replicated, wal);
        try (RaftStorage storage = StorageImplUtils.newRaftStorage(
                group.toFile(), SizeInBytes.ZERO, RaftStorage.StartupOption.FORMAT, null)) {
            storage.initialize();
            VoteStore.open(group, member.groupId(), member.nodeId(), storage.getMetadataFile(), true)
                    .persist(RaftStorageMetadata.valueOf(term, RaftPeerId.valueOf("")));
        }
        PromotionMark.write(group, index());
    }

    /**
     * Any producer may be in a transaction of which the backup lacks a part, and must not commit the rest. A higher epoch would not
     * prevent that, because the producer may have reached that epoch since the backup. A forgotten id gets a new producer id.
     */
    private void forgetTransactionalIds() throws IOException {
        for (TransactionInfo known : replicated.state().transactions().all()) {
            if (known.status() == TransactionInfo.Status.OPEN) {
                append(new Command.EndTransaction(0, known.id(), known.producer(), false));
            }
        }
        List<Command.ExpireTransactions> commands = replicated.state().transactions().all().stream()
                .map(known -> known.producer().producerId())
                .gather(Gatherers.windowFixed(IDS_PER_COMMAND))
                .map(ids -> new Command.ExpireTransactions(0, 0, ids))
                .toList();
        for (Command forget : commands) {
            append(forget);
        }
    }

    void append(Command command) throws IOException {
        append(command, EntryTag.term(wal.tag(index())));
    }

    private void append(Command command, long term) throws IOException {
        // An entry of its own, because a later restore may replay the log across this point.
        LogEntryProto entry = LogEntryProto.newBuilder()
                .setTerm(term)
                .setIndex(wal.endLsn())
                .setStateMachineLogEntry(
                        StateMachineLogEntryProto.newBuilder().setLogData(ByteString.copyFrom(command.encode())))
                .build();
        long lsn = wal.enqueue(Batch.of(EntryTag.of(entry), ByteBuffer.wrap(entry.toByteArray())));
        ByteBuffer _ = replicated.apply(lsn, command.encode());
    }

    @Override
    public void close() throws IOException {
        try (replicated) {
            wal.close();
        }
    }
}
