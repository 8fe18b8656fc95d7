package io.walnut.wal.logs.machine;

import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.image.ImageCapture;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** An index with its files in memory, which a test can restart from an image. */
final class IndexWithFiles {
    private final long heapBatches;
    private IndexMaintenance maintenance;
    private long lsn;
    FaultyStorage storage = new FaultyStorage();
    LogStateMachine state = new LogStateMachine();

    IndexWithFiles(long heapBatches) throws IOException {
        this(heapBatches, StateVersion.latest());
    }

    IndexWithFiles(long heapBatches, int version) throws IOException {
        this.heapBatches = heapBatches;
        maintenance = new IndexMaintenance(state, storage, null, heapBatches, () -> {});
        apply(new Command.Upgrade(version));
    }

    Result apply(Command command) {
        return state.apply(lsn++, command.encode());
    }

    /** Applies a command, and returns why it or its first batch was refused, or null. */
    Result.@Nullable Reason refusal(Command command) {
        return switch (apply(command)) {
            case Result.Rejected(Result.Rejection why) -> why.reason();
            case Result.Appends(var outcomes)
            when !outcomes.isEmpty() && outcomes.getFirst() instanceof Result.NotAppended(var why) -> why.reason();
            default -> null;
        };
    }

    void maintain() throws IOException {
        while (maintenance.step(Long.MAX_VALUE)) {}
    }

    /** Replaces the index with its image. The commands are applied after the capture, so the image must not have their effects. */
    void restart(Command... lost) throws IOException, MalformedException {
        var image = new ByteArrayOutputStream();
        try (ImageCapture capture = state.capture()) {
            List.of(lost).forEach(this::apply);
            capture.writeTo(image);
        }
        state = LogStateMachine.load(new ByteArrayInputStream(image.toByteArray()));
        storage = FaultyStorage.of(storage.contents());
        maintenance = new IndexMaintenance(state, storage, null, heapBatches, () -> {});
    }
}
