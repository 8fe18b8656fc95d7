package io.walnut.wal;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.io.ForwardingStorage;
import io.walnut.wal.io.QuietLog;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The log is used and changed while a checkpoint is held up at its first link. */
@ExtendWith(QuietLog.class)
class CheckpointVersusChangesTest {
    private static final int RECORDS = 12;

    private final FaultyStorage disk = new FaultyStorage();
    private final AtomicBoolean linking = new AtomicBoolean();
    private final Semaphore gate = new Semaphore(0);

    private final ForwardingStorage storage = new ForwardingStorage(disk) {
        @Override
        public void linkOut(String name, Path target) throws IOException {
            if (!linking.getAndSet(true)) {
                gate.acquireUninterruptibly();
            }
            super.linkOut(name, target);
        }
    };

    enum Change {
        TRIM,
        TRUNCATE,
        RESET,
        COMPACT,
        REPAIR,
        CLOSE;

        void on(Wal wal) throws Exception {
            switch (this) {
                case TRIM -> wal.trimBefore(RECORDS);
                case TRUNCATE -> wal.truncateAfter(4); // within a segment
                case RESET -> wal.reset(100);
                case COMPACT -> wal.compact(RECORDS, _ -> false, _ -> true);
                case REPAIR -> wal.repair(new LsnRange(4, 5), new FaultyStorage());
                case CLOSE -> wal.close();
            }
        }
    }

    private Wal filled() throws WalException {
        Wal wal = Wal.open(storage, Logs.inline());
        for (int lsn = 0; lsn < RECORDS; lsn += 2) {
            wal.roll();
            wal.append(Logs.batch("record " + lsn, "record " + (lsn + 1)));
        }
        return wal;
    }

    private FutureTask<Checkpoint> heldCheckpoint(Wal wal) {
        var checkpoint = new FutureTask<>(() -> wal.checkpoint(Path.of("/checkpoint")));
        Thread.ofPlatform().daemon().start(checkpoint);
        await("the checkpoint links", linking::get);
        return checkpoint;
    }

    @Test
    void appendsRollsAndReadsDoNotWait() throws Exception {
        try (Wal wal = filled()) {
            List<String> before = Logs.contents(wal);
            FutureTask<Checkpoint> checkpoint = heldCheckpoint(wal);
            var use = new FutureTask<>(() -> {
                wal.append(Logs.batch("later"));
                wal.roll();
                return Logs.contents(wal);
            });
            Thread.ofPlatform().daemon().start(use);
            try {
                await("the log was used", use::isDone);
            } finally {
                gate.release();
            }
            assertThat(use.get()).hasSize(RECORDS + 1);
            assertThat(contents(checkpoint.get())).isEqualTo(before);
        }
    }

    @ParameterizedTest
    @EnumSource
    void aChangeDoesNotAffectTheCheckpoint(Change change) throws Exception {
        try (Wal wal = filled()) {
            List<String> before = Logs.contents(wal);
            FutureTask<Checkpoint> checkpoint = heldCheckpoint(wal);
            var changed = new FutureTask<>(() -> {
                change.on(wal);
                return true;
            });
            Thread changer = Thread.ofPlatform().daemon().start(changed);
            await("the change waits or is done", () -> changed.isDone() || changer.getState() == Thread.State.WAITING);
            gate.release();

            assertThat(changed.get()).isTrue();
            assertThat(checkpoint.get().segments())
                    .allSatisfy(segment -> assertThat(segment.endLsn()).isEqualTo(segment.baseLsn() + 2));
            assertThat(contents(checkpoint.get())).isEqualTo(before);
        }
    }

    private List<String> contents(Checkpoint checkpoint) throws WalException {
        FaultyStorage other = new FaultyStorage();
        List<Path> paths = checkpoint.segments().stream()
                .map(Checkpoint.CheckpointSegment::path)
                .toList();
        paths.forEach(path -> other.putOutside(path, Objects.requireNonNull(disk.outside(path))));
        try (Wal copy = Wal.open(other, Logs.inline())) {
            copy.adopt(paths, checkpoint.endLsn());
            return Logs.contents(copy);
        }
    }
}
