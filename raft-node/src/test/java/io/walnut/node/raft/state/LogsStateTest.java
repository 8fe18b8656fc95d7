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
    private final LogsState replicated = new LogsState();

    @Test
    void whileAnImageIsLoadedReadersWaitAndEveryEntryIsNeeded() throws Exception {
        LogsState source = new LogsState();
        ByteBuffer _ = source.apply(0, new Command.Create(1, "log").encode());
        var image = new ByteArrayOutputStream();
        source.save(image);
        var read = new FutureTask<>(() -> replicated.state().logs().size());
        Thread reader = Thread.ofPlatform().daemon().unstarted(read);

        replicated.load(new ByteArrayInputStream(image.toByteArray()) {
            @Override
            public synchronized int read(byte[] target, int from, int length) {
                if (pos == 0) {
                    assertThat(replicated.neededLsn()).isZero();
                    reader.start();
                    await("the reader waits", () -> reader.getState() == Thread.State.WAITING);
                }
                return super.read(target, from, length);
            }
        });

        assertThat(read.get(1, TimeUnit.MINUTES)).isEqualTo(1);
        assertThat(replicated.neededLsn()).isEqualTo(LogStateMachine.NEEDS_NONE);
    }

    @Test
    void aFailedLoadDoesNotLookLikeAnEmptyState() {
        assertThatThrownBy(() -> replicated.load(new ByteArrayInputStream(new byte[3])))
                .isInstanceOf(IOException.class);

        assertThatThrownBy(replicated::state).isInstanceOf(IllegalStateException.class);
        assertThat(replicated.neededLsn()).isZero();
    }
}
