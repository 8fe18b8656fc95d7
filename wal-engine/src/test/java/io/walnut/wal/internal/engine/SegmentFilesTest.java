package io.walnut.wal.internal.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.wal.Logs;
import io.walnut.wal.internal.format.SegmentHeader;
import io.walnut.wal.internal.recovery.Recovery;
import io.walnut.wal.internal.segment.FrameIndex;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.FaultyStorage;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Background work for which there is no thread. Changes of the segments wait for tasks in progress, and must not wait for these. */
class SegmentFilesTest {
    private final ExecutorService refusing = Executors.newSingleThreadExecutor();
    private final FaultyStorage storage = new FaultyStorage();
    private EngineState state;
    private SegmentFiles files;

    @BeforeEach
    void open() throws Exception {
        refusing.close();
        Recovery.Recovered found = new Recovery(storage, Logs.threads()).run();
        state = new EngineState(
                storage,
                Logs.threads(),
                found.log(),
                found.startLsn(),
                found.endLsn(),
                found.segments(),
                found.openSegments());
        files = new SegmentFiles(state, found.nextSegmentId(), refusing);
    }

    @Test
    void aSegmentWithoutAThreadToPrepareItIsNotWaitedFor() {
        locked(files::prepareAhead);

        assertThat(files.isBusy()).isFalse();
        assertThat(files.next().isPreparing()).isFalse();
        assertThat(files.next().failure()).hasMessageContaining("no thread");
    }

    @Test
    void sealingWithoutAThreadIsRetried() {
        locked(files::sealFullInBackground);

        assertThat(files.isBusy()).isFalse();
        assertThat(files.isSealingBehind()).isTrue();
    }

    /** A failed sync is reported to one caller only, which must be the group that waits for this segment. */
    @Test
    void aSegmentThatTheNextGroupMakesDurableIsLeftToIt() throws Exception {
        Segment full = segment(0, 5);
        Segment active = segment(5, 7);
        state.segments.replace(0, List.of(full, active));
        state.tail.begin(active, SegmentHeader.BYTES, 0);
        state.tail.written(7, 0);
        state.tail.synced(4);

        files.sealFull();

        assertThat(full.sealed()).isFalse();

        state.tail.synced(5);
        files.sealFull();

        assertThat(full.sealed()).isTrue();
        assertThat(active.sealed()).isFalse();
    }

    private Segment segment(long baseLsn, long endLsn) throws IOException {
        long id = files.next().newId();
        return new Segment(
                id, baseLsn, 1, storage.create(Segment.name(id)), FrameIndex.EMPTY, endLsn, SegmentHeader.BYTES);
    }

    private void locked(Runnable call) {
        state.mutex.lock();
        try {
            call.run();
        } finally {
            state.mutex.unlock();
        }
    }
}
