package io.walnut.node.raft.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class PendingCommandsTest {
    private static final ByteBuffer RESULT = ByteBuffer.wrap(new byte[] {7});

    private final PendingCommands pending = new PendingCommands();

    @Test
    void onlyItsOwnEntryAnswersACommand() {
        var command = pending.add(2, 10, 1);
        pending.applied(2, 9, RESULT);
        pending.applied(3, 10, RESULT);
        assertThat(command).isNotDone();

        pending.applied(2, 10, RESULT);
        assertThat(command).isCompletedWithValue(new Applied(10, RESULT));
    }

    @Test
    void theRoomOfACommandIsFreeOnceItHasEnded() {
        var _ = pending.add(2, 10, 60);
        var second = pending.add(2, 12, 40);
        assertThat(pending.hasRoom(1, 100)).isFalse();

        pending.applied(2, 10, RESULT);
        assertThat(pending.hasRoom(60, 100)).isTrue();
        assertThat(pending.hasRoom(61, 100)).isFalse();

        pending.abandon("deposed");
        assertThat(second.exceptionNow()).isInstanceOf(SubmitException.OutcomeUnknown.class);
        assertThat(pending.hasRoom(100, 100)).isTrue();
    }

    @Test
    void aCommandThatRacesWithTheCloseDoesNotWait() {
        pending.close();
        assertThat(pending.add(2, 10, 1).exceptionNow()).isInstanceOf(SubmitException.OutcomeUnknown.class);
    }
}
