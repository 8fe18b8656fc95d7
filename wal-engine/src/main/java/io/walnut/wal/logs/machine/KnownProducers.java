package io.walnut.wal.logs.machine;

import io.walnut.wal.logs.AccessTable;
import io.walnut.wal.logs.BatchLocation;
import io.walnut.wal.logs.HeapUsage;
import io.walnut.wal.logs.LiveOffsets;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.LogDetails;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.NewerCommandException;
import io.walnut.wal.logs.NewerImageException;
import io.walnut.wal.logs.OpenTransaction;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.ProducerInfo;
import io.walnut.wal.logs.ProducerPosition;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.Result.Rejection;
import io.walnut.wal.logs.Rewinds;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.UnsupportedCommandException;
import io.walnut.wal.logs.archive.Extents;
import io.walnut.wal.logs.check.Violations;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.Alter;
import io.walnut.wal.logs.command.Command.Append;
import io.walnut.wal.logs.command.Command.CommitCursor;
import io.walnut.wal.logs.command.Command.Compact;
import io.walnut.wal.logs.command.Command.Configure;
import io.walnut.wal.logs.command.Command.Create;
import io.walnut.wal.logs.command.Command.Delete;
import io.walnut.wal.logs.command.Command.Expire;
import io.walnut.wal.logs.command.Command.Fence;
import io.walnut.wal.logs.command.Command.Lease;
import io.walnut.wal.logs.command.Command.OpenProducer;
import io.walnut.wal.logs.command.Command.ResolveProducer;
import io.walnut.wal.logs.command.Command.Retain;
import io.walnut.wal.logs.command.Command.Rewind;
import io.walnut.wal.logs.command.Command.Seal;
import io.walnut.wal.logs.command.Command.Transaction;
import io.walnut.wal.logs.command.Command.Trim;
import io.walnut.wal.logs.command.Command.Upgrade;
import io.walnut.wal.logs.command.FirstAppend;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.image.Image;
import io.walnut.wal.logs.image.ImageCapture;
import io.walnut.wal.logs.image.ImageReader;
import io.walnut.wal.logs.image.Images;
import io.walnut.wal.logs.image.LogIds;
import io.walnut.wal.logs.index.Chunk;
import io.walnut.wal.logs.index.FiledBatches;
import io.walnut.wal.logs.index.IndexFiles;
import io.walnut.wal.logs.index.LogBatches;
import io.walnut.wal.logs.index.RecordTimeSearch;
import io.walnut.wal.logs.index.SearchKey;
import io.walnut.wal.logs.state.CursorState;
import io.walnut.wal.logs.state.DueLogs;
import io.walnut.wal.logs.state.LogState;
import io.walnut.wal.logs.state.LogsById;
import io.walnut.wal.logs.state.LogsByName;
import io.walnut.wal.logs.state.NeededLsns;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads what the logs of a state remember about their producers. Does no I/O. Thread-safe. */
public final class KnownProducers {
    private final LogStateMachine state;

    KnownProducers(LogStateMachine state) {
        this.state = state;
    }

    /** Returns what a log expects next from a producer. Empty if the log does not exist or does not know the producer. */
    public Optional<ProducerPosition> position(long logId, long producerId) {
        LogState log = state.byId.get(logId);
        return log == null
                ? Optional.empty()
                : log.readProducers(producers -> Optional.ofNullable(producers.get(producerId))
                        .map(known -> new ProducerPosition(known.epoch, known.nextSequence)));
    }

    /** Returns the producers that a log remembers, beginning with the one that was used least recently. */
    public List<ProducerInfo> of(long logId) {
        LogState log = state.byId.get(logId);
        return log == null
                ? List.of()
                : log.readProducers(producers -> producers.all().stream()
                        .map(known -> new ProducerInfo(
                                new ProducerEpoch(known.id, known.epoch),
                                known.nextSequence,
                                known.lastAppendMs() < 0 ? -1 : state.rewinds().visible(known.lastAppendMs())))
                        .toList());
    }
}
