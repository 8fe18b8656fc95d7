package io.walnut.node.raft.state;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class LogsStateTest {
    private final LogsState state = new LogsState();

    @Test
    void whileAnImageIsLoadedReadersWaitAndEveryEntryIsNeeded() throws Exception {
        LogsState source = new LogsState();
        ByteBuffer _ = source.apply(0, new Command.Create(1, "log").encode());
        var image = new ByteArrayOutputStream();
        source.save(image);
        var read = new FutureTask<>(() -> state.index().size());
        Thread reader = Thread.ofPlatform().daemon().unstarted(read);

        state.load(new ByteArrayInputStream(image.toByteArray()) {
            @Override
            public synchronized int read(byte[] target, int from, int length) {
                if (pos == 0) {
                    assertThat(state.neededLsn()).isZero();
                    reader.start();
                    await("the reader waits", () -> reader.getState() == Thread.State.WAITING);
                }
                return super.read(target, from, length);
            }
        });

        assertThat(read.get(1, TimeUnit.MINUTES)).isEqualTo(1);
        assertThat(state.neededLsn()).isEqualTo(LogStateMachine.NEEDS_NONE);
    }

    @Test
    void aFailedLoadDoesNotLookLikeAnEmptyState() {
        assertThatThrownBy(() -> state.load(new ByteArrayInputStream(new byte[3])))
                .isInstanceOf(IOException.class);

        assertThatThrownBy(state::index).isInstanceOf(IllegalStateException.class);
        assertThat(state.neededLsn()).isZero();
    }
}
