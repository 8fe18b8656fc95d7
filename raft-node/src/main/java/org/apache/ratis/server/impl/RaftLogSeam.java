package org.apache.ratis.server.impl;

import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.util.MemoizedSupplier;

/**
 * Installs our log in a Ratis division. Ratis has no factory for logs.
 *
 * <p>{@code ServerState.log} is a memoized supplier, which Ratis first calls right after {@code StateMachine.initialize}.
 * {@link #install} is the last step of that method. It opens our log and stores it as the supplier's value.
 * The {@link Applier} is installed in the same way. This uses three private fields of Ratis. If another version does not have them,
 * {@link #check} makes the start fail with a message that names them.
 *
 * <p>The alternatives were to maintain a patched Ratis, to rewrite its byte code at startup, or to keep Ratis's log for the
 * headers and put the WAL behind {@code DataApi}. The last would need two logs and two syncs.
 */
public final class RaftLogSeam {
    private RaftLogSeam() {}

    /**
     * The division, as its log needs it.
     *
     * @param commitEvent must be run after the durable index has moved, so that a leader counts its own copy for commits
     * @param truncated must be called with each entry that is truncated because of a conflict, oldest first, before it is removed
     * @param snapshotIndex returns the last index of the state machine's latest snapshot, or -1
     * @param lock the division's lock, which is held while the term changes and while a vote is given
     * @param currentTerm returns the division's current term
     */
    public record Division(
            RaftGroupMemberId memberId,
            StateMachine stateMachine,
            Runnable commitEvent,
            Consumer<LogEntryProto> truncated,
            LongSupplier snapshotIndex,
            DivisionLock lock,
            LongSupplier currentTerm) {}

    /** Must be taken before the locks of the log, never while one of them is held. */
    public interface DivisionLock {
        /** Runs the task with the lock held. */
        <T> T holding(Supplier<T> task);
    }

    @FunctionalInterface
    public interface Factory {
        /** Creates a log without opening it. */
        RaftLog create(Division division) throws IOException;
    }

    private record Handles(VarHandle log, VarHandle updater, VarHandle value) {
        private static final Handles INSTANCE = find();

        private static Handles find() {
            try {
                Class<?> memoized = Class.forName("org.apache.ratis.util.MemoizedBase");
                return new Handles(
                        MethodHandles.privateLookupIn(ServerState.class, MethodHandles.lookup())
                                .findVarHandle(ServerState.class, "log", MemoizedSupplier.class),
                        MethodHandles.privateLookupIn(ServerState.class, MethodHandles.lookup())
                                .findVarHandle(ServerState.class, "stateMachineUpdater", MemoizedSupplier.class),
                        MethodHandles.privateLookupIn(memoized, MethodHandles.lookup())
                                .findVarHandle(memoized, "value", Object.class));
            } catch (ReflectiveOperationException e) {
                throw new IllegalStateException(
                        "cannot install the log, because this version of Ratis has no ServerState.log, ServerState.stateMachineUpdater or"
                                + " MemoizedBase.value; Walnut needs Ratis 3.3.0",
                        e);
            }
        }
    }

    /**
     * Checks that this version of Ratis has all private members that the seam needs.
     *
     * @throws IllegalStateException if a member has another type
     * @throws ExceptionInInitializerError if a member is missing; the cause names it
     */
    public static void check() {
        if (Handles.INSTANCE.value.varType() != Object.class) {
            throw new IllegalStateException("MemoizedBase.value is a " + Handles.INSTANCE.value.varType());
        }
        LeaderSeam.check();
        MemberSeam.check();
    }

    /**
     * Creates a log, opens it and installs it. To be called once, at the end of {@code StateMachine.initialize}, after the latest
     * snapshot has been loaded.
     */
    public static void install(RaftServer server, RaftGroupId groupId, Factory factory) throws IOException {
        RaftServerImpl division = (RaftServerImpl) server.getDivision(groupId);
        ServerState state = division.getState();
        RaftLog log = open(division, factory, entry -> {
            if (entry.hasConfigurationEntry()) {
                state.setRaftConf(LogProtoUtils.toRaftConfiguration(entry));
            }
        });
        if (!Handles.INSTANCE.value.compareAndSet(Handles.INSTANCE.log.get(state), null, log)) {
            log.close();
            throw new IllegalStateException(division.getMemberId() + ": Ratis has already created its own log");
        }
        if (log instanceof Applier.Cache cache) {
            Handles.INSTANCE.value.setVolatile(Handles.INSTANCE.updater.get(state), new Applier(division, cache));
        }
    }

    /** Creates and opens a log for a division, and passes the configurations found in it to {@code consumer}. */
    static RaftLog open(RaftServerImpl division, Factory factory, Consumer<LogEntryProto> consumer) throws IOException {
        StateMachine stateMachine = division.getStateMachine();
        RaftLog log = factory.create(new Division(
                division.getMemberId(),
                stateMachine,
                division::submitUpdateCommitEvent,
                division::notifyTruncatedLogEntry,
                () -> snapshotIndex(stateMachine),
                new DivisionLock() {
                    @Override
                    public <T> T holding(Supplier<T> task) {
                        synchronized (division) {
                            return task.get();
                        }
                    }
                },
                () -> division.getState().getCurrentTerm()));
        try {
            log.open(log.getSnapshotIndex(), consumer);
        } catch (IOException | RuntimeException e) {
            try {
                log.close();
            } catch (IOException suppressed) {
                e.addSuppressed(suppressed);
            }
            throw e;
        }
        return log;
    }

    private static long snapshotIndex(StateMachine stateMachine) {
        SnapshotInfo latest = stateMachine.getLatestSnapshot();
        return latest == null ? RaftLog.INVALID_LOG_INDEX : Math.max(latest.getIndex(), RaftLog.INVALID_LOG_INDEX);
    }
}
